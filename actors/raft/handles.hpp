#pragma once

#include "actors/raft/core/health_monitor.hpp"
#include "actors/raft/each_message.hpp"
#include "messages/clock.hpp"
#include "messages/peer_messages.hpp"
#include "messages/type_ids.hpp"

#include <caf/typed_actor.hpp>
#include <functional>
#include <map>
#include <memory>

namespace troupe::raft {

/// Writes the log and the hard state, and reads it for members that lag behind; answers `persisted`
/// and `log_read` to member.
using storage_handle = caf::typed_actor<
  // Write all of this, in the order of sending; one-way.
  caf::reacts_to<persist>,
  // These entries are not needed for a restart any more.
  caf::reacts_to<release_log>,
  // These are needed for a follower.
  caf::reacts_to<read_log>>;

/// Applies committed entries and answers the clients.
using applier_handle = caf::typed_actor<
  // Consecutive entries; each exactly once, also over changes of role.
  caf::reacts_to<committed>,
  // These proposals never reached the log.
  caf::reacts_to<propose_refused>>;

/// Waits for read indexes.
using read_client_handle = caf::typed_actor<
  // Each request gets exactly one.
  caf::reacts_to<read_index_reply>>;

/// Shows the member's role and progress.
using status_listener_handle = caf::typed_actor<
  // Sent whenever it differs from the one before.
  caf::reacts_to<raft_status>>;

/// Hears how leadership transfers went.
using transfer_client_handle = caf::typed_actor<
  // Each request gets exactly one.
  caf::reacts_to<transfer_reply>>;

/// Keeps the links to the other members; answers with a new `peer_table` when it has them.
using peer_manager_handle = caf::typed_actor<
  // The configuration in force, at the start and whenever it changes.
  caf::reacts_to<configuration_changed>>;

/// Decides about leases while this member leads, and asks the leader while it follows.
using lease_handle = caf::typed_actor<
  // From other members.
  caf::reacts_to<forward_lease>, caf::reacts_to<forward_lease_reply>,
  // The answers to rounds from `first_lease_round` on.
  caf::reacts_to<read_index_reply>>;

/// The way to one other member. Messages may be lost, late or out of order, and doubled except for
/// forwarded proposals.
using peer_handle = each_message<any_peer_message>::interface<>;

/// The ways to the other members; who is missing is not reached.
struct peer_table {
  std::map<member_id, peer_handle> peers;
};

/// Sends snapshots; answers `snapshot_result` to member.
using snapshot_sender_handle = caf::typed_actor<
  // From the leader role: this follower needs entries that are not kept any more. Once per
  // transfer.
  caf::reacts_to<snapshot_wanted>,
  // From the other members.
  caf::reacts_to<snapshot_request>, caf::reacts_to<snapshot_end>,
  // From member: whatever is under way is over.
  caf::reacts_to<leadership_ended>,
  // The ways to the other members from now on.
  caf::reacts_to<peer_table>>;

/// Takes snapshots in.
using snapshot_receiver_handle = caf::typed_actor<
  // From the other members.
  caf::reacts_to<snapshot_offered>, caf::reacts_to<snapshot_chunk>,
  // The ways to them from now on.
  caf::reacts_to<peer_table>>;

/// Compares the own state with that of the other members.
using comparer_handle = caf::typed_actor<
  // From the other members.
  caf::reacts_to<state_mark_v1>,
  // The ways to them from now on.
  caf::reacts_to<peer_table>>;

/// Sends a request to the witness, and later its `witness_response` to the member. A newer request
/// supersedes an older one. Must not block.
using witness_sender = std::function<void(const witness_request&)>;

/// Stores the newest witness record for the next start.
using witness_file_handle = caf::typed_actor<
  // Sent whenever the record changes.
  caf::reacts_to<witness_memory>>;

class reporter;

/// Whom a member talks to. A null handle gets nothing.
struct handles {
  storage_handle storage;
  applier_handle applier;
  read_client_handle reader;
  status_listener_handle listener;
  transfer_client_handle transfers;
  peer_manager_handle peers;
  snapshot_sender_handle snapshots;
  snapshot_receiver_handle incoming_snapshots;
  lease_handle leases;
  comparer_handle comparer;
  /// Null: the leader serves no reads without a round.
  std::shared_ptr<const clock> time;
  /// Each role logs through a copy of it. Null: the roles log nothing.
  std::shared_ptr<const reporter> report;
  caf::typed_actor<caf::reacts_to<member_health>> health;
  /// Called at each tick; must not block. Null: the member does not judge its health.
  std::function<store_sample()> sample_store;
  witness_sender witness;
  witness_file_handle witness_file;
};

} // namespace troupe::raft

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::raft::peer_table)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::raft::handles)
