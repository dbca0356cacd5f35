#pragma once

#include "actors/runtime/counters/meter.hpp"
#include "actors/runtime/routing/answer_router.hpp"
#include "actors/storage/storage_actor.hpp"
#include "messages/clock.hpp"
#include "messages/type_ids.hpp"
#include "storage/engine/engine.hpp"
#include "storage/mvcc/store.hpp"
#include "storage/quota/quota_scan.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::quota::scan_result)

namespace troupe::apply {

/// From the applier: the compaction floor has risen, or room is needed.
struct floor_raised {
  /// Responses to physical compactions; sent once the history below the floor is removed.
  std::vector<rpc_answer> when_removed;
  /// The store is full: everything below the floor is removed, whatever that costs.
  bool make_room = false;
};

/// From the applier: a restart would have much of the log to replay.
struct flush_wanted {};

/// The keeper to itself: who asks for a defragmentation from now on asks for the next.
struct run_defragment {};

/// The keeper to itself: the next attempt to erase the log, after which these calls are answered.
struct continue_erasure {
  std::vector<call_id> calls;
  int attempt = 0;
};

/// To the applier: the store was flushed, so more of the log can be released.
struct store_flushed {};

/// The actors that erase the log after a defragmentation.
struct log_erasers {
  storage::storage_actor log;
  caf::typed_actor<caf::reacts_to<store_flushed>> applier;
};

/// The keeper to itself: the next slice of counting.
struct refine_counts {};

/// The keeper to itself: the next slice of `engine::migrate`.
struct continue_migration {};

/// From the applier, which sends the next one only after the result.
struct measure_quotas {
  std::shared_ptr<quota::quota_scan> scan;
  caf::typed_actor<caf::reacts_to<quota::scan_result>> reply_to;
};

/// The keeper to itself: the next slice of that scan.
struct scan_quotas {};

/// When the store is made durable though its write buffers are not full: the engine sees to those.
struct flush_policy {
  std::chrono::nanoseconds interval = std::chrono::seconds{60};
};

/// Does what the store needs beside the applier, and what would keep the applier from applying:
/// flushes, removal of history, counting. Blocks for long: outside of simulation it has a thread of
/// its own.
using store_keeper_actor = caf::typed_actor<
  caf::reacts_to<floor_raised>, caf::reacts_to<flush_wanted>, caf::reacts_to<refine_counts>,
  caf::reacts_to<measure_quotas>, caf::reacts_to<scan_quotas>, caf::reacts_to<continue_migration>,
  // From the service: clients want all of the store rewritten. Those who come
  // while that is done share the next time.
  caf::reacts_to<defragment>, caf::reacts_to<run_defragment>, caf::reacts_to<continue_erasure>,
  // Looks whether a flush is due; every second or so.
  caf::reacts_to<tick>,
  // Introduces an edge.
  caf::reacts_to<service::edge_joined>>;

struct store_keeper_host {
  /// Store and engine outlive the actor.
  store_keeper_host(mvcc::store& store, storage::engine& engine, std::shared_ptr<const clock> time,
                    flush_policy policy);

  void flush_if_due();
  void flush();
  void remove(const floor_raised& raised);
  void wait(const defragment& wanted);
  /// Returns as `compact` does.
  errc defragment_now();
  void answer(const std::vector<call_id>& calls, errc error);
  /// Runs a compaction. Returns `disk_full` or `corrupt` if it fails for lack of room or at a
  /// damaged file; the store is then unchanged and usable.
  errc compact(const std::function<void()>& work);

  mvcc::store& store;
  storage::engine& engine;
  std::shared_ptr<const clock> time;
  flush_policy policy;
  /// Its own or the engine's, and how far that went.
  time_point last_flush;
  entry_id flushed;
  time_point no_removal_until = time_point::min();
  /// A slice of counting is on its way.
  bool counting = false;
  /// The same for the migration.
  bool migrating = false;
  /// The progress that was last reported.
  int migrated_percent = 100;
  measure_quotas measuring;
  service::answer_router edges;
  metrics::meter meter;
  /// Filled in before the first call. If null, a defragmentation leaves the log alone.
  std::shared_ptr<const log_erasers> erasers;
  /// Want a defragmentation; one more is refused.
  std::vector<call_id> waiting;
  static constexpr std::size_t max_waiting = 1000;
};

struct store_keeper_state {
  store_keeper_state() = default;

  static inline const char* name = "store_keeper";

  std::shared_ptr<store_keeper_host> host;
};

store_keeper_actor::behavior_type
store_keeper_behavior(store_keeper_actor::stateful_pointer<store_keeper_state> self,
                      const std::shared_ptr<store_keeper_host>& host);

} // namespace troupe::apply

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::floor_raised)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::flush_wanted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::continue_erasure)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::store_flushed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::refine_counts)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::run_defragment)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::measure_quotas)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::scan_quotas)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::continue_migration)
