#pragma once

#include "actors/peer/peer_counters.hpp"
#include "actors/raft/handles.hpp"
#include "actors/snapshot/receiver_core.hpp"
#include "actors/snapshot/source_picker.hpp"
#include "messages/clock.hpp"
#include "storage/checkpoint/incoming_state.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::snapshot {

/// From the comparer, once a second while this member's state is damaged or quarantined.
struct state_needed {
  /// The state must be newer than this. Empty: the need has ended.
  std::optional<log_index> behind;
  /// The members that have a state, the best first.
  std::vector<member_id> sources;
};

/// Takes in the state of a leader whose log does not reach back to where this member stands. Writes
/// to the disk: outside of simulation it runs in the `blocking_pool`. Gets ticks of its own only
/// while a transfer is under way.
///
///   idle --offer--> receiving --every file is there and right--> received (the last state: the
///    ^                 |                                         node starts anew on what came)
///    +--- failed ------+
using receiver_actor =
  raft::snapshot_receiver_handle::extend<caf::reacts_to<tick>, caf::reacts_to<state_needed>>;

struct receiver_host {
  receiver_core core;
  storage::incoming_state incoming;
  /// Everything up to this entry is on disk, sealed and checked: it takes the place of the own
  /// state. @throws storage_error: then the transfer has failed.
  std::function<void(entry_id)> install;
  std::chrono::milliseconds tick;
  std::shared_ptr<const clock> time;
  std::shared_ptr<peer::peer_counters> counters;
  /// Verifies the blocks of the received files, whose checksums match the offer. May be null.
  /// @throws storage_error
  std::function<void(const snapshot_offer&)> verify = nullptr;
  /// Replaces a damaged state that was received by an intact one, merged from it and this member's
  /// own, and returns its last entry. May be null. @throws storage_error
  std::function<entry_id()> merge = nullptr;
  /// Throws storage_error unless a repair may use so many bytes of the disk. May be null.
  std::function<void(std::uint64_t)> check_room = nullptr;
};

struct receiver_state {
  receiver_state() = default;

  static inline const char* name = "snapshot.receiver";

  std::shared_ptr<receiver_host> host;
  raft::peer_table peers;
  /// Of the transfer under way.
  member_id from;
  time_point begun{};
  time_point logged_at{};
  snapshot_offer offer;
  std::optional<log_index> needed_behind;
  /// The transfer began while a state was needed.
  bool is_repair = false;
  source_picker picker;
  bool ticking = false;
  /// Nothing counts any more: this process has a newer state to start from.
  bool received = false;
};

receiver_actor::behavior_type
receiver_behavior(receiver_actor::stateful_pointer<receiver_state> self,
                  const std::shared_ptr<receiver_host>& host);

} // namespace troupe::snapshot

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::snapshot::state_needed)
