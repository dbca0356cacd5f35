#pragma once

#include "actors/raft/core/output.hpp"
#include "actors/raft/core/replica.hpp"
#include "actors/raft/handles.hpp"
#include "actors/raft/role.hpp"

#include <caf/actor_system.hpp>
#include <caf/message.hpp>
#include <cstdint>
#include <memory>
#include <vector>

namespace troupe::raft {

/// The address of this member for everything in its node and for its peers; lives as long as the
/// node, while the role behind it changes:
///
///   role                   member                      next role
///     | next_role ----------> |
///     |                       | spawn -------------------> |
///     | <-------------- retire|                            |
///     | hands back what came  |                            |
///     | before retire ------> | forwards ----------------> |
///     quits                   |                            |
using member_actor = each_message<role_input>::interface<
  // The node tells whom to talk to, once; the first role starts by it. What came before waits.
  caf::reacts_to<handles>,
  // The ways to the other members, at any time; replaces all known before.
  caf::reacts_to<peer_table>,
  // The role has ended with this; the next one starts.
  caf::reacts_to<next_role>,
  // From other members, for the sender and the receiver of snapshots.
  caf::reacts_to<snapshot_offer>, caf::reacts_to<snapshot_request>, caf::reacts_to<snapshot_chunk>,
  caf::reacts_to<snapshot_end>, caf::reacts_to<state_wanted_v1>,
  // From other members, for the lease manager; and from there for other members.
  caf::reacts_to<forward_lease>, caf::reacts_to<forward_lease_reply>, caf::reacts_to<lease_letter>,
  caf::replies_to<get_raft_status>::with<raft_status>>;

/// How one member is launched.
struct member_config {
  core_config core;
  recovered_state found;
  /// Of everything this member draws by chance.
  std::uint64_t seed = 0;
  /// Member and roles get threads of their own; never in a simulation.
  bool detached = false;
};

struct member_state {
  member_state() = default;

  static inline const char* name = "raft.member";

  bool detached = false;
  handles out;
  peer_table peers;
  /// What the first role starts from; null from then on.
  std::shared_ptr<replica> first;
  /// Null until the node has told whom to talk to.
  role_actor role;
  /// What came before the first role.
  std::vector<caf::message> early;
  /// What the own state holds: nobody offers it an older one.
  log_index applied;
  /// See `core_config`: what the applier says it has applied is not there.
  bool lacks_state = false;
};

/// A broken invariant ends it with an error of category `errc`; its role is linked to it. The log
/// and state in `config` fit together. @throws invariant_error otherwise.
member_actor spawn_member(caf::actor_system& system, member_config config);

} // namespace troupe::raft
