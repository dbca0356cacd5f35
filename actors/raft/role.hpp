#pragma once

#include "actors/raft/core/output.hpp"
#include "actors/raft/handles.hpp"
#include "messages/type_ids.hpp"

#include <caf/typed_actor.hpp>

namespace troupe::raft {

/// From a role to member: it has ended and hands back whatever still reaches it.
struct next_role {
  role_change change;
};

/// The messages that the member passes on to its role. The role's core takes each as one step.
using role_input = boost::mp11::mp_push_back<
  raft_message,
  // From the services: answered towards the applier, the reader, and the client of transfers.
  propose, read_index_request, transfer_leadership,
  // From the links to the other members, the sender of snapshots, and the witness of a pair.
  link_lost, link_found, snapshot_result, witness_response,
  // From a peer's comparer. The role notes only how far that peer has applied.
  state_mark_v1,
  // From storage and the applier.
  persisted, log_read, applied,
  // From the node. A tick carries no wall-clock time.
  tick, begin_stop>;

/// The interface of every role. One that has ended hands its messages back to the member.
using role_actor = each_message<role_input>::interface<
  // The ways to the other members from now on.
  caf::reacts_to<peer_table>, caf::replies_to<get_raft_status>::with<raft_status>,
  // The last message a role gets: member has started the next one.
  caf::reacts_to<retire>>;

} // namespace troupe::raft

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::raft::next_role)
