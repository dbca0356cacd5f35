#pragma once

#include "actors/raft/core/output.hpp"
#include "messages/lease.hpp"
#include "messages/snapshot.hpp"
#include "messages/state_mark.hpp"

#include <string>
#include <variant>

namespace troupe::sim {

/// What members say to each other beside Raft's messages and those about leases.
using snapshot_message = std::variant<snapshot_offer, snapshot_request, snapshot_chunk,
                                      snapshot_end, state_mark_v1, state_wanted_v1>;

/// Whatever a member says to another one.
using letter = std::variant<raft::peer_message, snapshot_message, lease_message>;

/// One line for people: "append term=3 prev=3/7 entries=2 commit=6".
std::string describe(const letter& what);

/// "3/7": term and index.
std::string show(entry_id id);

} // namespace troupe::sim
