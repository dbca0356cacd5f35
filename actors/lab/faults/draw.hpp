#pragma once

#include <cstdint>
#include <string>
#include <troupe/lab/faults.hpp>
#include <vector>

namespace troupe::lab::detail {

struct definition;

fault_source make_fault_source(const definition& experiment, std::mt19937_64& random);

/// Lets the kind draw the rest of a fault whose times are set. Returns false to skip the fault.
/// @throws std::invalid_argument if the result is invalid.
bool complete_fault(const definition& experiment, const fault_kind& kind, fault_source& source,
                    fault& drawn);

/// Draws up to `max_timed_faults` faults, ordered by time, from a random subset of `kinds`. The
/// result depends only on the arguments, and not on the order of `kinds`. Each fault that is not
/// `forever` ends within the fault period.
/// @throws std::invalid_argument for an unknown kind, or if a kind draws an invalid fault.
std::vector<fault> draw_faults(const definition& experiment, const std::vector<std::string>& kinds,
                               std::uint64_t seed);

} // namespace troupe::lab::detail
