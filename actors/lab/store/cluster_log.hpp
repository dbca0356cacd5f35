#pragma once

#include "actors/sim/core/trace.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace troupe::lab::detail {

/// Writes the events of the members and their clients' calls to the trace of a run.
class cluster_log {
public:
  /// `names` has the machines' names in the order of their numbers.
  cluster_log(sim::trace& trace, std::vector<std::string> names)
      : trace_{trace}, names_{std::move(names)} {}

  bool is_traced() const {
    return trace_.is_looked_at();
  }

  const std::string& name_of(sim::node_number machine) const {
    return names_.at(machine - 1);
  }

  /// Records an event, and writes a line for it.
  void add(sim::trace_event event);

  /// Records an event for the timeline only.
  void add_without_line(sim::trace_event event) {
    trace_.event([&] { return std::move(event); });
  }

  /// Adds a fact to the hash of the run.
  void mark(std::uint64_t fact) {
    trace_.mark(fact);
  }

private:
  sim::trace& trace_;
  std::vector<std::string> names_;
};

} // namespace troupe::lab::detail
