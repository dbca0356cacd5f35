#pragma once

#include "actors/runtime/counters/meter.hpp"
#include "messages/clock.hpp"
#include "messages/type_ids.hpp"
#include "storage/raft_log/raft_log.hpp"

#include <caf/actor_system.hpp>
#include <caf/timespan.hpp>
#include <caf/typed_actor.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

namespace troupe::storage {

/// Storage to itself, behind everything that waits in its mailbox: write what has been collected.
struct write_collected {};

/// Storage to itself, after a while: close the log's last batch if nothing was written since.
struct close_if_idle {};

/// From the keeper of the log's files: this has been done.
struct chore_done {
  std::shared_ptr<log_chore> what;
};

/// Storage to the keeper of the log's files.
struct run_chore {
  std::shared_ptr<log_chore> what;
  caf::typed_actor<caf::reacts_to<chore_done>> from;
};

/// Does what the log's files need beside being written (storage/raft_log/log_chore.hpp), so that no write
/// waits for it. Blocks: outside of simulation it has a thread of its own. A failure ends it as one
/// of the log ends storage.
using log_keeper_actor = caf::typed_actor<caf::reacts_to<run_chore>>;

log_keeper_actor spawn_log_keeper(caf::actor_system& system, bool detached);

/// Storage to itself, behind everything that waits in its mailbox: release the next file of the
/// log.
struct release_next {};

/// From a member that keeps applying while it fetches a state, which may be older than its own:
/// the entries after this index stay, within `log_retention`.
struct hold_log {
  log_index after{~std::uint64_t{0}};
};

/// From the store keeper, after a defragmentation: deletes the files of the log as far as the state
/// and the other members allow. Repeated until the response is no longer busy.
struct erase_log {
  bool is_first = false;
};

struct log_erasure {
  /// The state must be flushed up to this entry.
  log_index upto;
  bool is_busy = false;
};

/// From the store actor of a lone member: replaces an entry that it has refused by an empty one.
struct void_entry {
  log_index index;
  /// Called when that is on disk.
  std::function<void()> done;
};

/// Hosts the raft log of one member.
using storage_actor = caf::typed_actor<
  // Collected; everything that waits at the same time shares one write and one sync. Then one
  // `persisted` for the newest goes to member.
  caf::reacts_to<persist>,
  // Segments of the log may be recycled up to here, one after the other between writes.
  caf::reacts_to<release_log>,
  // Answered to member with one `log_read`.
  caf::reacts_to<read_log>, caf::reacts_to<write_collected>, caf::reacts_to<close_if_idle>,
  caf::reacts_to<release_next>, caf::reacts_to<chore_done>, caf::reacts_to<hold_log>,
  caf::replies_to<erase_log>::with<log_erasure>, caf::reacts_to<void_entry>,
  // Every second: see `raft_log::keep_files`.
  caf::reacts_to<tick>>;

/// Hears what is on disk; in a node this is member.
using log_reader_handle = caf::typed_actor<caf::reacts_to<persisted>, caf::reacts_to<log_read>>;

struct storage_config {
  /// Used by nobody else from now on. Its file system outlives the actor.
  std::shared_ptr<raft_log> log;
  log_reader_handle member;
  /// The last batch is closed when nothing was written for one to two of these: not at once, since
  /// a lone client's next write would wait for that second sync.
  caf::timespan idle_after = std::chrono::milliseconds{200};
  /// A thread of its own, since it blocks on the disk; never in a simulation.
  bool detached = true;
  metrics::meter meter;
  /// What stays of the log for members that lag behind, and a segment more.
  log_retention kept;
  /// Null: storage does all by itself.
  log_keeper_actor keeper;
  /// Flushes the state before the actor ends because its files are gone. May be null, and may
  /// throw storage_error.
  std::function<void()> save_state;
};

struct storage_state {
  storage_state() = default;

  static inline const char* name = "storage";

  storage_config config;
  std::vector<persist> collected;
  bool timer_runs = false;
  bool written_since_timer = false;
  /// What may go, as member said last.
  release_log needless;
  hold_log held;
  bool releasing = false;
};

/// The actor is linked to member. A failure of the log ends it with an error that carries the
/// storage code of `errc` and the text; nothing is answered after that.
storage_actor spawn_storage(caf::actor_system& system, storage_config config);

} // namespace troupe::storage

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::storage::write_collected)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::storage::close_if_idle)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::storage::release_next)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::storage::hold_log)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::storage::erase_log)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::storage::log_erasure)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::storage::void_entry)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::storage::run_chore)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::storage::chore_done)
