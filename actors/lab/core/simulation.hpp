#pragma once

#include "actors/lab/core/definition.hpp"
#include "actors/lab/core/fault_strategy.hpp"
#include "actors/sim/core/trace.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace troupe::lab::detail {

struct run_plan {
  std::uint64_t seed = 1;
  /// Of known kinds and nodes, with `at` within the fault period.
  std::vector<fault> faults = {};
  std::set<std::string> switches = {};
};

struct violation {
  /// The name of the user's property, or a fixed text for each way to break the lab's rules.
  std::string property;
  std::string explanation;
  duration at{0};
};

struct run_result {
  std::optional<detail::violation> violation = {};
  /// For each of `definition::sometimes`, whether it held.
  std::vector<bool> reached = {};
  /// Of all messages, timers and final states. The same whether or not the run is traced.
  std::uint64_t hash = 0;
  std::uint64_t steps = 0;
  std::uint64_t messages = 0;
  /// The faults that started. As the faults of a plan, they give the same run.
  std::vector<fault> faults = {};
  /// The plan's faults could delay a message beyond the fault period.
  bool has_late_delays = false;
};

/// Simulates one run on the calling thread, until the first violation. Events in `trace` use
/// `definition::machine_of`. A `strategy` adds faults to those of the plan, and all of them are
/// then cut so that no message is delayed beyond the fault period.
run_result simulate(const definition& experiment, const run_plan& plan, sim::trace& trace,
                    fault_strategy* strategy = nullptr);

} // namespace troupe::lab::detail
