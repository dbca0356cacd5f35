#pragma once

#include "actors/watch/event_batch.hpp"
#include "actors/watch/history/history_block.hpp"
#include "actors/watch/history/key_block.hpp"
#include "actors/watch/history/recent_puts.hpp"
#include "actors/watch/watch_interest.hpp"
#include "messages/errc.hpp"
#include "storage/mvcc/store.hpp"

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <vector>

namespace troupe::watch {

struct history_limits {
  /// Memory of the cached blocks, ranges and puts. The keys of one transaction can exceed it.
  std::size_t cache_bytes = std::size_t{32} << 20;
  /// A block ends when its keys take about this much.
  std::size_t block_bytes = std::size_t{256} << 10;
  /// A read begins no further block after this much `history_core::work`.
  std::uint64_t turn_work = 2048;
  /// A range is scanned for if finding its changes takes more than this many versions.
  std::size_t max_versions = 2048;
  /// Values from before that one batch or part takes up: every watcher that wants them needs
  /// several times as much memory. Where a single transaction deletes more, its further events have
  /// none, as if they were compacted.
  std::size_t max_previous_bytes = std::size_t{256} << 20;
};

struct history_query {
  watch_interest interest;
  history_window window;
  /// See `read_history::encoded_only`.
  bool encoded_only = false;
};

/// Reads past events from the store. For a small range, the versions of its keys say which
/// revisions to read. For a large one it scans the keys of all events. Either way it reads only the
/// values that it returns, and caches keys and values for other watchers.
class history_core {
public:
  /// @param store outlives it; only its functions for any thread are called.
  explicit history_core(const mvcc::store& store, history_limits limits = {});
  history_core(history_core&&) = default;

  struct part {
    watch_events events;
    /// Everything of the interest from `first` to here is in `events` or was in earlier parts.
    std::int64_t last = 0;
    /// compacted: `first` is below `floor`; nothing else counts.
    errc error = errc::none;
    std::int64_t floor = -1;
  };

  /// Returns the first events of the query. The part covers at least one revision, unless the store
  /// has none of the window yet. @throws storage_error
  part read(const history_query& query);

  /// Returns whether `read` has to scan the events of all keys. @throws storage_error
  bool needs_scan(const history_query& query);

  /// Gives the events at these positions what the key was before, if it was there and compaction
  /// has left it, and their encoding with it. Where that is too much, later transactions stay
  /// without the encoding. @throws storage_error
  void fill_previous(event_batch& batch, const std::vector<std::uint32_t>& which);

  const history_limits& limits() const {
    return limits_;
  }

  /// Blocks that are kept, and their memory.
  std::size_t blocks() const {
    return blocks_.size();
  }

  std::size_t bytes() const {
    return bytes_;
  }

  /// Events that were read from the store with their values.
  std::uint64_t events_read() const {
    return events_read_;
  }

  /// Events whose keys were read from the store.
  std::uint64_t keys_read() const {
    return keys_read_;
  }

  /// An estimate of the CPU time spent so far. Reading the key of one event counts 1.
  std::uint64_t work() const {
    return work_;
  }

private:
  struct cached_block {
    std::int64_t first = 0;
    std::int64_t last = 0;
    key_block events = {};
  };

  struct cached_range {
    mvcc::range_changes changes;
    /// Watchers at the same revision share a recent, large part while one of them holds it.
    history_query shared_query;
    std::weak_ptr<const event_batch> shared_part;
  };

  cached_range& range_of(const history_query& query, const mvcc::snapshot& snapshot);
  /// Returns the cached block of a revision, or null.
  cached_block* find_block(std::int64_t main);
  /// These three return null if a compaction has removed what they need.
  std::shared_ptr<const event_batch> collect(const history_query& query,
                                             const mvcc::range_changes& changes,
                                             const mvcc::snapshot& snapshot);
  cached_block* load_block(std::int64_t first, std::size_t max_bytes,
                           const mvcc::snapshot& snapshot);
  const batch_event* event_at(key_block& block, std::uint32_t position, bool previous,
                              std::size_t& previous_room, const mvcc::snapshot& snapshot);
  /// Reads the encodings of a new block ahead for the query.
  void prefetch(cached_block& block, const history_query& query, const mvcc::snapshot& snapshot);
  void erase(std::list<cached_block>::iterator block);
  bool is_full() const;
  void evict(std::int64_t floor);

  const mvcc::store& store_;
  const history_limits limits_;
  /// The least recently used comes first. They do not overlap.
  std::list<cached_block> blocks_;
  std::map<std::int64_t, std::list<cached_block>::iterator> blocks_by_last_;
  std::size_t bytes_ = 0;
  /// Cleared when it takes a quarter of `cache_bytes`.
  std::map<std::pair<std::string, std::optional<std::string>>, cached_range> ranges_;
  std::size_t range_bytes_ = 0;
  /// Uses the memory that blocks and ranges leave, and is cleared when that is full.
  recent_puts recent_;
  std::uint64_t events_read_ = 0;
  std::uint64_t keys_read_ = 0;
  std::uint64_t work_ = 0;
};

} // namespace troupe::watch
