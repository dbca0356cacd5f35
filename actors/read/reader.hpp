#pragma once

#include "actors/lease/renewal_checker.hpp"
#include "actors/read/read_core.hpp"
#include "actors/runtime/routing/answer_router.hpp"
#include "messages/type_ids.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>

namespace troupe::read {

/// To itself: runs the next slice of a hash, after the messages that have arrived meanwhile.
struct hash_slice {};

/// The same for the queued reads.
struct read_slice {};

/// Introduces who is told when the state turns out to be damaged.
struct tell_damage {
  caf::typed_actor<caf::reacts_to<state_damaged>> judge;
};

using delegate_reader =
  caf::typed_actor<caf::reacts_to<read_batch>, caf::reacts_to<read_stream_event>>;

/// Introduces who takes the long reads: the others are not to wait for them.
struct leave_long_reads {
  delegate_reader to;
  /// Some 20 ms, which is done for nothing where a read turns out to be longer.
  brevity longest{.keys = 20'000, .bytes = std::size_t{16} << 20};
};

/// The blocks that the calling thread has read from a disk, not from the page cache.
std::int64_t disk_reads_of_thread();

/// Introduces the readers that take the gets which miss the caches, so that several of them wait
/// for the disk at a time and cached gets wait for none.
struct leave_cold_reads {
  /// Not empty.
  std::vector<delegate_reader> to;
  std::function<std::int64_t()> disk_reads = disk_reads_of_thread;
};

/// Read all keys and compare them with what was written; see `hash_queue`.
struct check_store {};

/// Makes the reader send backups in etcd's format, which it builds in this directory.
struct use_etcd_snapshots {
  std::string data_dir;
};

/// Answers reads from snapshots; there may be several beside each other. Reads block on the disk:
/// outside of simulation a reader does not run on the scheduler.
using reader_actor = caf::typed_actor<
  // From the service: reads that may run now.
  caf::reacts_to<read_batch>,
  // From the service: the client of a stream wants more, or has gone.
  caf::reacts_to<read_stream_event>,
  // From the lease manager: checks the permissions of renewals.
  caf::replies_to<lease::renewal_check_request>::with<lease::renewal_check_reply>,
  // Time passes; every second or so.
  caf::reacts_to<tick>,
  // Introduces an edge.
  caf::reacts_to<service::edge_joined>, caf::reacts_to<hash_slice>, caf::reacts_to<tell_damage>,
  caf::reacts_to<check_store>, caf::reacts_to<leave_long_reads>, caf::reacts_to<leave_cold_reads>,
  caf::reacts_to<use_etcd_snapshots>, caf::reacts_to<read_slice>,
  // Makes the reader share its thread fairly among clients.
  caf::reacts_to<slice_limits>>;

struct reader_host {
  reader_host(read_core core, std::shared_ptr<const clock> time)
      : core(std::move(core)), time(std::move(time)) {}

  read_core core;
  std::shared_ptr<const clock> time;
  service::answer_router edges;
  /// A `hash_slice` is under way.
  bool hashing = false;
  /// A `read_slice` is under way.
  bool slicing = false;
  std::size_t hash_turns = 0;
  /// The status of the newest batch, without its calls.
  read_batch newest;
  tell_damage damage;
  /// Take the reads that the core leaves, in turn.
  std::vector<delegate_reader> delegates;
  std::size_t next_delegate = 0;
};

struct reader_state {
  reader_state() = default;

  static inline const char* name = "reader";

  std::shared_ptr<reader_host> host;
};

reader_actor::behavior_type reader_behavior(reader_actor::stateful_pointer<reader_state> self,
                                            const std::shared_ptr<reader_host>& host);

} // namespace troupe::read

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::read::use_etcd_snapshots)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::read::hash_slice)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::read::read_slice)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::read::slice_limits)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::read::tell_damage)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::read::check_store)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::read::leave_long_reads)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::read::leave_cold_reads)
