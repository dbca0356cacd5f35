#pragma once

#include "actors/peer/peer_counters.hpp"
#include "actors/raft/handles.hpp"
#include "actors/snapshot/receiver_core.hpp"
#include "messages/clock.hpp"
#include "storage/checkpoint/incoming_state.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <chrono>
#include <functional>
#include <memory>

namespace troupe::snapshot {

/// Takes in the state of a leader whose log does not reach back to where this member stands. Writes
/// to the disk: outside of simulation it runs in the `blocking_pool`. Gets ticks of its own only
/// while a transfer is under way.
///
///   idle --offer--> receiving --every file is there and right--> received (the last state: the
///    ^                 |                                         node starts anew on what came)
///    +--- failed ------+
using receiver_actor = raft::snapshot_receiver_handle::extend<caf::reacts_to<tick>>;

struct receiver_host {
  receiver_core core;
  storage::incoming_state incoming;
  /// Everything up to this entry is on disk, sealed and checked: it takes the place of the own
  /// state. @throws storage_error: then the transfer has failed.
  std::function<void(entry_id)> install;
  std::chrono::milliseconds tick;
  std::shared_ptr<const clock> time;
  std::shared_ptr<peer::peer_counters> counters;
};

struct receiver_state {
  receiver_state() = default;

  static inline const char* name = "snapshot.receiver";

  std::shared_ptr<receiver_host> host;
  raft::peer_table peers;
  /// Of the transfer under way.
  member_id from;
  time_point begun{};
  bool ticking = false;
  /// Nothing counts any more: this process has a newer state to start from.
  bool received = false;
};

receiver_actor::behavior_type
receiver_behavior(receiver_actor::stateful_pointer<receiver_state> self,
                  const std::shared_ptr<receiver_host>& host);

} // namespace troupe::snapshot
