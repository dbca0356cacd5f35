#pragma once

#include "actors/lab/core/simulation.hpp"

#include <chrono>
#include <functional>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

/// A general-purpose node for tests of the lab, and a way to run one plan.
namespace troupe::lab::test {

using namespace std::chrono_literals;

struct ping {
  int number = 0;
  int unlisted = 0;
  TROUPE_LAB_FIELDS(ping, number);
};

/// Its `inspect` has no type name.
struct query {
  int number = 0;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, query& x) {
    return f(x.number);
  }
};

using probe = caf::typed_actor<caf::reacts_to<ping>, caf::replies_to<query>::with<int>>;

struct probe_state {
  int value = 0;
  TROUPE_LAB_FIELDS(probe_state, value);
};

using probe_pointer = probe::stateful_pointer<probe_state>;
using probe_node = node<probe>;

/// Nodes n1 to n3, which call `start`, store the number of a ping, and double the number of a
/// query. n2 passes a negative query on to n3.
inline experiment probes(std::function<void(probe_pointer, probe_node)> start) {
  experiment result{"test", {.fault_period = 2s, .recovery_period = 2s}};
  result.add_nodes("n", 3, [start](probe_pointer self, probe_node me) -> probe::behavior_type {
    start(self, me);
    return {[=](const ping& x) {
              self->state.value = x.number + x.unlisted;
              me.note("ping from " + std::to_string(me.sender()));
            },
            [=](const query& x) -> caf::result<int> {
              if (x.number < 0 && me.id() == 2)
                return self->delegate(me.link(3), x);
              return 2 * x.number;
            }};
  });
  return result;
}

struct traced_run {
  detail::run_result result;
  std::string trace;

  std::string property() const {
    return result.violation ? result.violation->property : "";
  }

  std::string explanation() const {
    return result.violation ? result.violation->explanation : "";
  }

  /// The times in milliseconds of the lines that contain `text`.
  std::vector<int> times_of(const std::string& text) const {
    std::vector<int> times;
    std::istringstream lines{trace};
    for (std::string line; std::getline(lines, line);)
      if (line.find(text) != std::string::npos)
        times.push_back(static_cast<int>((std::stod(line) * 1000) + 0.001));
    return times;
  }
};

inline traced_run run_once(const experiment& e, std::vector<fault> faults = {},
                           std::uint64_t seed = 1) {
  std::ostringstream text;
  sim::trace trace{&text};
  auto result =
    detail::simulate(e.definition(), {.seed = seed, .faults = std::move(faults)}, trace);
  return {std::move(result), text.str()};
}

} // namespace troupe::lab::test
