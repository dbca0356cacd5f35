#pragma once

#include "messages/clock.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>

namespace troupe {

/// Limits the work in flight on a FIFO path to what the path completes within a target time.
///
/// The limit is a floor plus the measured delivery rate times the target, as in BBR. It stays below
/// a multiple of the recent demand, so cheap work cannot open it wide for a burst of costly work.
/// Pure: the caller passes the time.
class pacing_window {
public:
  pacing_window(std::chrono::nanoseconds target, std::size_t floor, std::size_t max)
      : target_(target), floor_(std::min(floor, max)), max_(max), limit_(floor_) {}

  /// Whether more work may start. The last piece may exceed the limit.
  bool is_open() const {
    return added_ - completed_ < limit_;
  }

  std::size_t limit() const {
    return limit_;
  }

  /// The pieces of work in flight.
  std::size_t size() const {
    return in_flight_.size();
  }

  /// How long the newest completed work took.
  std::chrono::nanoseconds latency() const {
    return latency_;
  }

  /// @param position rises from one call to the next.
  void add(std::uint64_t position, std::size_t cost, time_point now) {
    if (in_flight_.empty()) {
      if (now - progress_at_ > target_)
        limit_ = floor_;
      progress_at_ = now;
    }
    in_flight_.push_back({position, added_ += cost, now, completed_, progress_at_});
  }

  /// Completes all work up to `position`. Returns false if none of it was in flight.
  bool complete(std::uint64_t position, time_point now) {
    constexpr double max_growth = 4;
    const auto end = std::ranges::upper_bound(in_flight_, position, {}, &work::position);
    if (end == in_flight_.begin())
      return false;
    const auto last = *(end - 1);
    in_flight_.erase(in_flight_.begin(), end);
    const auto delivered = static_cast<double>(last.added - last.completed_before);
    const auto demand = std::max(delivered, static_cast<double>(added_ - completed_));
    // The caller's clock may advance in ticks.
    const std::chrono::duration<double> took = std::max(now - last.progress_before, target_ / 10);
    const auto wanted = std::min(max_growth * demand, delivered * (target_ / took));
    limit_ = std::min(floor_ + static_cast<std::size_t>(wanted), max_);
    latency_ = now - last.added_at;
    completed_ = last.added;
    progress_at_ = now;
    return true;
  }

  /// Forgets the work in flight and the measured rate.
  void reset() {
    *this = pacing_window{target_, floor_, max_};
  }

private:
  struct work {
    std::uint64_t position;
    /// `added_`, including this work.
    std::uint64_t added;
    time_point added_at;
    /// `completed_` and `progress_at_` when it was added.
    std::uint64_t completed_before;
    time_point progress_before;
  };

  std::chrono::nanoseconds target_;
  std::size_t floor_;
  std::size_t max_;
  std::size_t limit_;
  std::deque<work> in_flight_;
  /// Summed costs.
  std::uint64_t added_ = 0;
  std::uint64_t completed_ = 0;
  time_point progress_at_;
  std::chrono::nanoseconds latency_{0};
};

} // namespace troupe
