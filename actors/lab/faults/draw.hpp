#pragma once

#include <cstdint>
#include <string>
#include <troupe/lab/faults.hpp>
#include <vector>

namespace troupe::lab::detail {

struct definition;

/// Draws up to `max_faults` faults, ordered by time, from a random subset of `kinds`. The result
/// depends only on the arguments, and not on the order of `kinds`. Each fault that is not `forever`
/// ends within the fault period.
/// @throws std::invalid_argument for an unknown kind, or if a kind draws an invalid fault.
std::vector<fault> draw_faults(const definition& experiment, const std::vector<std::string>& kinds,
                               std::uint64_t seed);

} // namespace troupe::lab::detail
