#pragma once

#include <chrono>
#include <cstdint>
#include <deque>

namespace troupe::raft {

/// Measures how long numbered work waits in one stage, such as the log's fsync, from periodic
/// samples. Work that is still in flight counts. The precision is the sampling interval.
class lag_tracker {
public:
  using duration = std::chrono::milliseconds;

  /// @param slow the wait from which work counts towards `slow_for`; above 0.
  explicit lag_tracker(duration slow) : slow_(slow) {}

  /// @param submitted, completed the numbers of the newest work; neither falls.
  void sample(duration now, std::uint64_t submitted, std::uint64_t completed);

  /// Returns the age of the oldest unfinished work.
  duration lag() const;

  /// Returns how long work has waited without any of it finishing.
  duration stalled_for() const;

  /// Returns how long all work has been slow, once that has happened several times in a row.
  duration slow_for() const;

  /// Returns the highest `lag` within the last `window`, which is capped at ten minutes.
  duration peak(duration window) const;

private:
  struct submission {
    duration at;
    std::uint64_t number;
  };

  struct past_lag {
    duration at;
    duration lag;
  };

  duration slow_;
  duration now_{0};
  duration progress_at_{0};
  std::uint64_t completed_ = 0;
  /// At most one per unfinished piece of work.
  std::deque<submission> pending_;
  /// A sliding maximum: `lag` falls from front to back.
  std::deque<past_lag> peaks_;
  std::uint64_t slow_completions_ = 0;
  duration slow_since_{0};
};

} // namespace troupe::raft
