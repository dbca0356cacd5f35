#pragma once

#include "actors/sim/cluster/cluster.hpp"

#include <string>

namespace troupe::sim {

/// Returns what a healed cluster still lacks, or nothing: a pair with a witness has a free lock of
/// its epoch, and the leader has the highest priority unless an operator chose it.
/// @pre `members.unsettled()` is empty.
std::string unsettled_topology(cluster& members);

} // namespace troupe::sim
