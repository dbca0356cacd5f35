#pragma once

#include "actors/peer/peer_counters.hpp"
#include "actors/raft/handles.hpp"
#include "actors/runtime/counters/meter.hpp"
#include "actors/snapshot/sender_core.hpp"
#include "messages/clock.hpp"
#include "storage/checkpoint/state_files.hpp"
#include "storage/checkpoint/state_listing.hpp"
#include "storage/mvcc/store.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

namespace troupe::snapshot {

/// Sends the state of this member, when it leads, to those who lag too far behind: a checkpoint of
/// the store, piece by piece as they ask for it. Reads the disk: outside of simulation it runs
/// in the `blocking_pool`, so that nothing else waits for it. Its thread has the priority of all
/// others: while it makes a checkpoint it holds locks of the store that writes need. Gets ticks of
/// its own only while there is something to do.
using sender_actor = raft::snapshot_sender_handle::extend<caf::reacts_to<tick>>;

/// Member, as the sender sees it.
using result_sink = caf::typed_actor<caf::reacts_to<snapshot_result>>;

struct sender_host {
  sender_core core;
  /// Outlives the actor.
  const mvcc::store& store;
  std::shared_ptr<storage::state_files> files;
  /// Where the checkpoint is made; beside the store, so that they may share files.
  std::string directory;
  result_sink member;
  std::chrono::milliseconds tick;
  std::shared_ptr<const clock> time;
  std::shared_ptr<peer::peer_counters> counters;
  /// Has the log's last index and the applied one.
  metrics::meter meter = {};
  /// Returns the checksums for `state_listing`. Null for a store without files.
  std::function<std::vector<storage::stored_file>()> stored_files = nullptr;
  /// Reports a sign that the store is damaged. May be null.
  std::function<void(const storage::storage_error&)> suspect = nullptr;
};

struct sender_state {
  sender_state() = default;

  static inline const char* name = "snapshot.sender";

  std::shared_ptr<sender_host> host;
  raft::peer_table peers;
  /// The checkpoint that is being made, while its files are read for their checksums.
  struct preparation {
    entry_id at;
    storage::state_listing files;
  };

  std::optional<preparation> preparing;
  /// When the first offer to each receiver left.
  std::map<member_id, time_point> begun;
  /// The entry whose latency is being measured, and since when it has been in the log.
  std::int64_t probe_index = 0;
  time_point probe_since;
  bool ticking = false;
};

/// A checkpoint that an earlier process left behind goes. @throws storage_error.
sender_actor::behavior_type sender_behavior(sender_actor::stateful_pointer<sender_state> self,
                                            const std::shared_ptr<sender_host>& host);

} // namespace troupe::snapshot
