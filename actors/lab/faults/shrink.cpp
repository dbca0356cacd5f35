#include "actors/lab/faults/shrink.hpp"

#include "actors/lab/core/definition.hpp"
#include "actors/lab/faults/script.hpp"
#include "actors/sim/core/fault_shrinker.hpp"

#include <utility>

namespace troupe::lab::detail {

std::vector<fault> shrink_faults(const definition& experiment, std::vector<fault> faults,
                                 const script_predicate& fails, std::size_t max_attempts) {
  using shrinker = sim::fault_shrinker<fault>;
  const auto time_left = [&](const fault& x) { return experiment.options.fault_period - x.at; };
  const auto is_valid = [&](const fault& x) {
    return (x.lasts == fault::forever || x.lasts <= time_left(x))
           && fault_error(experiment, x).empty();
  };
  const auto simplify = [&](shrinker& script, std::size_t index) {
    // Only a kind's `check` can tell which nodes and amounts its `apply` accepts.
    if (require_fault_kind(experiment, script.at(index).kind).check) {
      for (auto position = std::ssize(script.at(index).nodes) - 1; position >= 0; --position)
        if (script.at(index).nodes.size() > 1)
          script.try_change(index, [=](fault& x) { x.nodes.erase(x.nodes.begin() + position); });
      script.round_field(index, script.at(index).amount,
                         [](fault& x, auto value) { x.amount = value; });
    }
    if (script.at(index).lasts == fault::forever)
      script.try_change(index, [&](fault& x) { x.lasts = time_left(x); });
  };
  return shrinker::shrink(
    std::move(faults),
    {.fails = fails, .is_valid = is_valid, .simplify = simplify, .max_attempts = max_attempts});
}

} // namespace troupe::lab::detail
