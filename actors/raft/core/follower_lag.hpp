#pragma once

#include "messages/ids.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace troupe::raft {

/// Measures how far a follower's log or store trails the leader's, in ticks. Unlike `lag_tracker`
/// it needs constant memory, since a follower may be away for days.
class follower_lag {
public:
  /// Takes the two positions, at each tick.
  void sample(log_index leader, log_index follower) {
    // A restart makes the position unknown (0) and then lower, and neither is progress.
    const auto before = std::exchange(position_, follower);
    const bool has_moved = follower > before && before != log_index{};
    stalled_for_ = has_moved || follower >= leader ? 0 : stalled_for_ + 1;
    ++waited_;
    if (follower < target_)
      return;
    last_wait_ = follower >= leader ? 0 : waited_;
    waited_ = 0;
    target_ = leader;
  }

  /// Returns the time that the follower needs to reach a position of the leader; a very long one
  /// until that has been measured.
  std::uint64_t lag() const {
    return std::max(waited_, last_wait_);
  }

  /// Returns how long the follower has been behind without any progress.
  std::uint64_t stalled_for() const {
    return stalled_for_;
  }

private:
  log_index position_;
  log_index target_;
  std::uint64_t waited_ = std::uint64_t{1} << 32;
  std::uint64_t last_wait_ = 0;
  std::uint64_t stalled_for_ = 0;
};

} // namespace troupe::raft
