#pragma once

#include "actors/watch/event_batch.hpp"
#include "actors/watch/watch_interest.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

namespace troupe::watch {

/// What of a window of revisions is asked for.
struct history_window {
  std::int64_t first = 0;
  std::int64_t last = 0;
  /// Of encodings; the first transaction comes even if it is larger.
  std::size_t max_bytes = 0;
};

/// Ends a part of the history between two revisions: after `max_bytes`, or after 1000 revisions,
/// like a response of etcd.
class part_limit {
public:
  explicit part_limit(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  bool admits(std::int64_t main) const {
    return main == last_ || revisions_ == 0 || (revisions_ < 1000 && bytes_ < max_bytes_);
  }

  void add(const batch_event& event, bool with_previous) {
    revisions_ += event.change.at.main != last_ ? 1 : 0;
    last_ = event.change.at.main;
    bytes_ += (with_previous ? event.encoded_with_previous : event.encoded).size();
  }

private:
  std::size_t max_bytes_;
  std::size_t bytes_ = 0;
  std::size_t revisions_ = 0;
  std::int64_t last_ = 0;
};

/// What was found in a window.
struct history_find {
  watch_events events;
  /// Everything up to here has been looked at; below the window's end if the bounds of a part were
  /// reached.
  std::int64_t last = 0;
};

/// Every change of some consecutive revisions, decoded and encoded, for all who read there. The
/// batch is shared and never changes.
class history_block {
public:
  /// @pre batch->events are all changes with revisions in [batch->first, batch->last], encoded
  /// without what was before.
  explicit history_block(std::shared_ptr<const event_batch> batch);

  const event_batch& events() const {
    return *batch_;
  }

  /// Returns the first events of the interest, up to the `part_limit`.
  /// @pre the window begins in the block.
  history_find find(const watch_interest& interest, const history_window& window);

private:
  std::uint32_t position_of(std::int64_t revision) const;
  std::vector<std::uint32_t> matches(const watch_interest& interest, std::uint32_t begin,
                                     std::uint32_t end) const;

  std::shared_ptr<const event_batch> batch_;
  /// Positions by key, then position.
  std::vector<std::uint32_t> by_key_;
};

} // namespace troupe::watch
