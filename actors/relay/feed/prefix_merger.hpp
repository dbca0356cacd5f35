#pragma once

#include "actors/relay/feed/upstream_events.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

namespace troupe::relays {

/// Merges the events of several upstream watches by revision. An event waits until every watch has
/// reached its revision. The owner bounds the buffers by pausing watches. Pure.
class prefix_merger {
public:
  /// All watches start after revision `start`.
  prefix_merger(std::size_t prefixes, std::int64_t start);

  /// Adds a watch's next events, which are complete up to `through`. Ignores skipped revisions.
  void add(std::size_t prefix, event_list events, std::int64_t through);

  /// Gives up all events up to revision `through`, on every watch.
  void skip(std::int64_t through);

  /// Removes and returns the events up to `complete()`.
  event_list take();

  /// Returns the revision that every watch has reached.
  std::int64_t complete() const;

  /// Returns the revision of the newest event so far, or 0.
  std::int64_t newest_event() const {
    return newest_event_;
  }

  /// Returns the memory of the events that wait. After `take` it is 0 for the slowest watch.
  std::size_t bytes(std::size_t prefix) const {
    return inputs_[prefix].bytes;
  }

private:
  struct input {
    std::int64_t through = 0;
    std::deque<watch::batch_event> events = {};
    std::size_t bytes = 0;
  };

  event_list take_through(std::int64_t through);

  std::vector<input> inputs_;
  std::int64_t newest_event_ = 0;
};

} // namespace troupe::relays
