#pragma once

#include "messages/proto/diagnostics.pb.h"

#include <string>

namespace troupe::diagnostics {

/// Returns the member's name, or its hexadecimal id if it has none.
std::string display_name(const troupepb::MemberStatus& member);

/// Sorts the members, and derives their lag, the leader, the failures tolerated and the findings
/// from `time`, `members` and `alarms`. Pure.
void assess(troupepb::ClusterStatus& cluster);

} // namespace troupe::diagnostics
