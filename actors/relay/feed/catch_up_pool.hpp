#pragma once

#include "actors/relay/feed/feed_config.hpp"
#include "actors/relay/feed/history_read.hpp"
#include "actors/relay/feed/prefix_set.hpp"
#include "actors/relay/feed/segment_cache.hpp"
#include "messages/clock.hpp"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <vector>

namespace troupe::relays {

/// What the host of a `catch_up_pool` has to do.
struct history_output {
  struct new_catch_up {
    std::uint64_t id = 0;
    std::vector<upstream_range> ranges;
  };

  std::vector<history_answer> answers;
  /// Upstream streams to open.
  std::vector<new_catch_up> started;
  /// Upstream streams to close.
  std::vector<std::uint64_t> stopped;
  /// More reads can be answered: call `advance` again soon.
  bool more = false;
};

/// Serves reads of revisions that are older than the ring, from a `segment_cache` that a limited
/// number of catch-ups fill. A catch-up is an upstream stream that watches the ranges that readers
/// have asked for: many quiet ones, or one busy one. It is paused while no read waits for it. If
/// all catch-ups are in use, the read that has waited longest gets the next one. Pure.
class catch_up_pool {
public:
  explicit catch_up_pool(const feed_config& config);

  /// Answers or queues a read, or refuses it if `max_waiting_reads` are queued.
  void add(history_read read, history_output& out);

  /// Takes the next events of a catch-up's range, which are complete up to `through`. Without
  /// events, all of its ranges are.
  void on_events(std::uint64_t id, std::size_t range, event_list events, std::int64_t through);

  /// Records the size of an upstream response, or of a live event that a catch-up may replay.
  void note_response_size(std::size_t bytes);

  /// Records where the ring begins, and how much of its memory the cache may borrow.
  void note_ring(std::int64_t first, std::size_t unused_bytes);

  /// Ends a catch-up, and the reads of its ranges that begin below `compact_revision`.
  void on_compacted(std::uint64_t id, std::int64_t compact_revision, history_output& out);

  /// Handles an upstream that cannot confirm that many ranges are quiet. For a while, each catch-up
  /// then watches one whole prefix. Returns whether this one does; otherwise it has ended.
  bool require_prefixes(std::uint64_t id, time_point now, history_output& out);

  /// Answers reads, and starts and stops catch-ups. Call it after the functions above, and
  /// periodically with `is_tick`.
  void advance(time_point now, bool is_tick, history_output& out);

  bool is_paused(std::uint64_t id) const {
    return wanted_revision(id) == 0 || !due_.empty();
  }

  /// Returns a revision that a read is waiting for the catch-up to reach, or 0.
  std::int64_t wanted_revision(std::uint64_t id) const {
    return catch_ups_.at(id).wanted;
  }

  std::size_t running() const {
    return catch_ups_.size();
  }

  std::size_t waiting() const {
    return waiting_.size();
  }

  std::size_t bytes() const {
    return cache_.bytes();
  }

private:
  using range_id = segment_cache::range_id;
  using segment_id = segment_cache::segment_id;

  struct waiting_read {
    history_read read;
    /// Its own range, or one that covers it.
    range_id range = 0;
  };

  struct catch_up {
    std::vector<segment_id> segments = {};
    /// It is not preempted before it has served the read with this id.
    std::uint64_t started_for = 0;
    time_point started;
    time_point last_used;
    std::int64_t wanted = 0;
    std::size_t received_bytes = 0;
    bool is_prefix = false;
    /// Since when it waits for its slower readers, and when one of them last read.
    std::optional<time_point> held_since = {};
    time_point last_read = {};
  };

  /// Returns the waiting read with the lowest first revision in [from, to], or null.
  const history_read* first_waiting(range_id range, std::int64_t from, std::int64_t to) const;
  /// Returns the highest first revision of a read that may wait for the segment.
  std::int64_t reach_of(segment_id id);
  bool has_catch_up(const waiting_read& x);
  /// Returns whether the segment costs more to fetch again than a stream of its own.
  bool is_large(segment_id id);
  void attach(waiting_read& x, const watch::watch_interest& interest);
  void detach(const waiting_read& x);
  void answer(history_answer result, history_output& out);
  bool serve(history_output& out);
  /// Updates `wanted`, and returns false if the catch-up should end.
  bool review(catch_up& x, time_point now);
  bool waits_for_readers(catch_up& x, time_point now);
  void schedule(time_point now, history_output& out);
  void widen(waiting_read& x, time_point now);
  std::int64_t start_for(const waiting_read& x);
  bool free_slot(time_point now, history_output& out);
  void stop(std::uint64_t id, history_output& out);
  /// Returns how many catch-ups may run with responses of the recent size.
  std::size_t slots() const;
  /// Returns the size limit of the cache.
  std::size_t capacity() const;

  prefix_set prefixes_;
  std::size_t max_catch_ups_;
  std::size_t max_ranges_;
  std::size_t pool_bytes_;
  std::size_t response_bytes_;
  std::size_t max_waiting_;
  segment_cache cache_;
  /// The largest recent response. It decays while no catch-up runs.
  std::size_t largest_response_ = 0;
  std::int64_t ring_first_ = std::numeric_limits<std::int64_t>::max();
  std::size_t unused_ring_bytes_ = 0;
  time_point prefixes_until_ = time_point::min();
  std::map<std::uint64_t, catch_up> catch_ups_;
  std::uint64_t last_id_ = 0;
  /// By id, which is the order of arrival.
  std::map<std::uint64_t, waiting_read> waiting_;
  /// The range, first revision and id of each waiting read.
  std::set<std::tuple<range_id, std::int64_t, std::uint64_t>> by_revision_;
  /// The segments that have grown, until their reads are served. Nothing is trimmed meanwhile.
  std::set<segment_id> due_;
  /// Reads or events have arrived since the catch-ups were reviewed.
  bool has_changed_ = false;
  bool must_schedule_ = false;
};

} // namespace troupe::relays
