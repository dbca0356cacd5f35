#pragma once

#include "actors/relay/feed/upstream_events.hpp"
#include "actors/watch/history/history_block.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>

namespace troupe::relays {

/// Holds all events of the revisions `first()` to `last()`, in immutable blocks that are indexed by
/// key and shared with their readers. Pure.
class event_ring {
public:
  /// Starts empty, before revision `first`. `capacity_bytes` only determines the size of the
  /// blocks: the owner calls `trim`.
  event_ring(std::int64_t first, std::size_t capacity_bytes);

  /// Adds all events above `last()` and up to `through`.
  void append(event_list events, std::int64_t through);

  /// Drops the oldest blocks until at most `max_bytes` remain.
  void trim(std::size_t max_bytes);

  /// Frees what readers have added to the blocks that they have finished. Returns whether no block
  /// has a reader.
  bool clear_unused_caches();

  /// Returns the first events of `interest` in the window, and the revision up to which they are
  /// complete. The ring must contain `window.first`.
  watch::history_find read(const watch::watch_interest& interest, watch::history_window window);

  /// Returns null if the event is not in the ring. Valid until the next call that is not const.
  const watch::batch_event* find(revision at) const;

  bool contains(std::int64_t main) const {
    return first_ <= main && main <= last_;
  }

  std::int64_t first() const {
    return first_;
  }

  /// `first() - 1` if the ring is empty.
  std::int64_t last() const {
    return last_;
  }

  std::size_t bytes() const {
    return bytes_;
  }

private:
  struct block {
    watch::history_block index;
    std::size_t bytes = 0;
  };

  static std::int64_t last_of(const block& x) {
    return x.index.events().last;
  }

  /// Turns the tail into a block that ends at revision `through`.
  void seal(std::int64_t through);

  std::size_t block_bytes_;
  std::int64_t first_;
  std::int64_t last_;
  std::size_t bytes_ = 0;
  /// Consecutive, from `first_` on.
  std::deque<block> blocks_;
  /// The events after the last block.
  event_list tail_;
  std::size_t tail_bytes_ = 0;
  /// Those of `blocks_` that were handed to readers, by first revision.
  std::map<std::int64_t, std::weak_ptr<const watch::event_batch>> lent_;
};

} // namespace troupe::relays
