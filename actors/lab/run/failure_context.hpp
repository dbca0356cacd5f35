#pragma once

#include "actors/sim/core/timeline.hpp"

#include <string>
#include <vector>

/// Selects the parts of a traced run that a report shows.
namespace troupe::lab::detail {

/// Returns the last notes, operations, faults, crashes and pauses up to `time`, one per line.
std::vector<std::string> events_before(const sim::timeline& run, sim::sim_time time);

/// Returns "NAME: STATE" for each node that is down or has a printable state at `time`.
std::vector<std::string> states_at(const sim::timeline& run, sim::sim_time time);

} // namespace troupe::lab::detail
