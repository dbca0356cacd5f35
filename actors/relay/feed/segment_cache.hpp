#pragma once

#include "actors/relay/feed/event_ring.hpp"
#include "actors/watch/hub/interest_index.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace troupe::relays {

/// Keeps the events that catch-ups have fetched. A segment has all events of one key range in
/// consecutive revisions, and serves every interest within that range. Pure.
class segment_cache {
public:
  using range_id = watch::group_id;
  using segment_id = std::uint64_t;

  struct range {
    /// It has no filters.
    watch::watch_interest interest;
    std::set<segment_id> segments = {};
    std::size_t references = 0;
    /// For the pool: the highest revision that was asked for, and whether the range has proved to
    /// have too many events to share a stream.
    std::int64_t wanted = 0;
    bool is_busy = false;
  };

  struct segment {
    range_id range = 0;
    event_ring events;
    /// The number of segments on the stream that fills it; 0 if none does.
    std::size_t stream_size = 0;
    /// While it is filled: the next revision of each reader that has more to read in it.
    std::multiset<std::int64_t> readers = {};
    /// Set by each read.
    bool was_read = false;
  };

  explicit segment_cache(std::size_t block_capacity_bytes)
      : block_capacity_bytes_(block_capacity_bytes) {}

  /// A range exists while it has segments, or references that are not released.
  range_id acquire(const watch::watch_interest& interest);
  void release(range_id id);

  /// Returns the ranges that have all events of `interest`.
  std::vector<range_id> ranges_covering(const watch::watch_interest& interest) const;

  /// Returns the first events of the window, unless no segment has its first revision.
  std::optional<watch::history_find> read(const watch::watch_interest& interest,
                                          const watch::history_window& window);

  /// Returns a segment for a stream to fill from revision `first` on. May drop another.
  segment_id open(range_id id, std::int64_t first);

  /// As `event_ring::append`. Returns the added memory.
  std::size_t append(segment_id id, event_list events, std::int64_t through);

  /// Drops events, from the oldest segment on, until at most `max_bytes` remain. Each stream keeps
  /// its newest `stream_bytes`.
  void trim(std::size_t max_bytes, std::size_t stream_bytes);

  /// Frees what readers have added to the blocks that they have finished.
  void clear_unused_caches();

  range& range_at(range_id id) {
    return ranges_.at(id);
  }

  segment& at(segment_id id) {
    return segments_.at(id);
  }

  std::size_t bytes() const {
    return bytes_;
  }

private:
  std::size_t overhead_of(range_id id) const;
  void erase(segment_id id);

  std::size_t block_capacity_bytes_;
  watch::interest_index index_;
  std::map<range_id, range> ranges_;
  std::map<segment_id, segment> segments_;
  /// The segments whose blocks may have readers.
  std::set<segment_id> lent_;
  segment_id last_id_ = 0;
  std::size_t bytes_ = 0;
};

} // namespace troupe::relays
