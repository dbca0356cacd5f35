#pragma once

#include "actors/lab/core/node_runtime.hpp"
#include "actors/lab/core/run_log.hpp"

#include <algorithm>
#include <exception>
#include <stdexcept>
#include <vector>

namespace troupe::lab::detail {

/// Judges one run by the experiment's `always`, `sometimes` and `eventually` properties.
class state_checker {
public:
  state_checker(const definition& experiment, run_log& log)
      : experiment_{experiment}, log_{log}, always_{experiment.always},
        sometimes_{experiment.sometimes}, eventually_{experiment.eventually},
        reached_(sometimes_.size()), recovered_(eventually_.size()) {}

  /// The time from which `eventually` properties count.
  duration recovery_check_begin() const {
    return experiment_.options.fault_period + duration{experiment_.options.recovery_period} / 2;
  }

  /// Looks at the states after a step of `node`, or after a fault if `node` is 0.
  void check(const world& states, node_id node) {
    for (const auto& each : always_)
      if (!holds(each, states))
        return log_.violate(
          {each.name, "must always hold, and is false" + after_step_of(node), log_.now()}, node);
    for (std::size_t i = 0; i < sometimes_.size(); ++i)
      reached_[i] = reached_[i] || holds(sometimes_[i], states);
    if (states.now() >= recovery_check_begin())
      for (std::size_t i = 0; i < eventually_.size(); ++i)
        recovered_[i] = recovered_[i] || holds(eventually_[i], states);
  }

  /// Called at the end of the recovery period.
  void finish(duration now) {
    for (std::size_t i = 0; i < eventually_.size(); ++i)
      if (!recovered_[i])
        log_.violate({eventually_[i].name,
                      "must hold eventually, and is still false "
                        + std::to_string(experiment_.options.recovery_period.count())
                        + " ms after the fault period",
                      now},
                     0);
  }

  /// Called in place of `finish` if no message or timer is left.
  void check_final(const world& states) {
    for (const auto& each : eventually_)
      if (!holds(each, states))
        return log_.violate({each.name,
                             "must hold eventually, and is false with no message or timer left",
                             log_.now()},
                            0);
  }

  /// Whether each property of `experiment::faults_after` has held.
  bool is_set_up() const {
    return std::ranges::all_of(experiment_.setup, [this](auto index) { return reached_[index]; });
  }

  const std::vector<bool>& reached() const {
    return reached_;
  }

private:
  using properties = std::vector<property<experiment::predicate>>;

  static bool holds(const property<experiment::predicate>& checked, const world& states) {
    try {
      return checked.check(states);
    } catch (...) {
      throw std::runtime_error{"the property \"" + checked.name + "\" threw an exception: "
                               + exception_text(std::current_exception())};
    }
  }

  std::string after_step_of(node_id node) const {
    return node != 0 ? " after a step of " + experiment_.at(node).name : "";
  }

  const definition& experiment_;
  run_log& log_;
  properties always_;
  properties sometimes_;
  properties eventually_;
  std::vector<bool> reached_;
  std::vector<bool> recovered_;
};

} // namespace troupe::lab::detail
