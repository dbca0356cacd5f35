#pragma once

#include "actors/relay/feed/catch_up_pool.hpp"
#include "actors/relay/feed/prefix_merger.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

namespace troupe::relays {

/// What the host of a `feed_core` has to do, in this order.
struct feed_output {
  /// The fields are those of `watch::publish`.
  struct publication {
    std::int64_t first = 0;
    std::int64_t last = 0;
    std::vector<mvcc::event> events = {};
    bool lost = false;
  };

  std::vector<publication> publications;
  /// Call `on_hub_flushed` once the hub has sent all publications so far.
  bool flush_hub = false;
  history_output history;
};

/// Decides what a relay publishes of one upstream history, where each read of past events is served
/// from, and when upstream watches are paused. Pure.
class feed_core {
public:
  /// There is one upstream watch for each of `prefixes`, and they start after revision `start`.
  feed_core(const feed_config& config, std::size_t prefixes, std::int64_t start);

  /// Takes the next events of a prefix, which are complete up to `through`.
  void on_events(std::size_t prefix, event_list events, std::int64_t through, feed_output& out);

  /// Gives up the events below `compact_revision`, because one prefix has missed them. Watchers
  /// then read that gap from a catch-up, which reports the compaction.
  void on_compacted(std::int64_t compact_revision, feed_output& out);

  void on_hub_flushed(feed_output& out);

  /// Answers a read now or in a later `advance`.
  void read(history_read request, feed_output& out);

  /// Adds `prev_kv` to the events at the positions `which`, if they are still in the ring. The hub
  /// sends the watchers of the others to the history.
  void fill_previous(watch::event_batch& batch, const std::vector<std::uint32_t>& which) const;

  /// Call it after the other functions, and periodically with `is_tick`.
  void advance(time_point now, bool is_tick, feed_output& out);

  /// Returns whether the prefix's upstream watch must deliver no more events for now.
  bool is_paused(std::size_t prefix) const;

  /// Returns a revision that events or reads are waiting for all prefixes to reach.
  std::int64_t wanted_revision() const;

  std::int64_t published() const {
    return ring_.last();
  }

  const event_ring& ring() const {
    return ring_;
  }

  catch_up_pool& catch_ups() {
    return catch_ups_;
  }

private:
  void publish(feed_output& out);
  void request_flush(feed_output& out);

  std::size_t ring_bytes_;
  std::size_t max_unsent_bytes_;
  std::size_t max_merge_bytes_;
  std::size_t max_early_reads_;
  prefix_merger merger_;
  event_ring ring_;
  catch_up_pool catch_ups_;
  /// Reads of revisions that a forwarded response has named but that are not published yet, by
  /// first revision. One more than `max_early_reads_` is refused.
  std::multimap<std::int64_t, history_read> early_reads_;
  /// Events that the hub may not have sent yet, and the part of them that the running flush covers.
  std::size_t unsent_bytes_ = 0;
  std::size_t flushing_bytes_ = 0;
};

} // namespace troupe::relays
