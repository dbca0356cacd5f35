#pragma once

#include "actors/diagnostics/metrics/family_writer.hpp"
#include "actors/peer/peer_counters.hpp"
#include "messages/ids.hpp"

namespace troupe::peer {

/// Shows what was counted of the other members, by etcd's names. @param own this member.
void write_peers(const peer_counters& from, member_id own, metrics::family_writer& to);

} // namespace troupe::peer
