#pragma once

#include "actors/sim/chart/sequence.hpp"
#include "actors/sim/chart/window.hpp"

#include <set>
#include <string>

namespace troupe::sim::chart {

/// Returns "47 more messages over 3.2 s" or the like.
std::string describe_fold(const sequence& run, row_range rows);

/// Returns "no messages between n1 and {n2, n3}" or the like. Empty if the fault cuts no link.
std::string describe_cut(const sequence& run, const trace_event& fault);

/// Returns the smallest side of a partition.
std::set<node_number> cut_off_nodes(const trace_event& fault);

} // namespace troupe::sim::chart
