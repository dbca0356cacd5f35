#pragma once

#include "messages/clock.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>

namespace troupe {

/// Limits the work in flight on a FIFO path to what the path completes within a target time.
///
/// The limit is a floor plus the delivery rate times the target. The rate is the mean of the last
/// one to two targets, because work completes in bursts. The limit stays below a multiple of the
/// recent demand, so cheap work cannot open it wide for a burst of costly work. Pure: the caller
/// passes the time.
class pacing_window {
public:
  pacing_window(std::chrono::nanoseconds target, std::size_t floor, std::size_t max)
      : target_(target), floor_(std::min(floor, max)), max_(max), limit_(floor_) {}

  /// Whether more work may start. The last piece may exceed the limit.
  bool is_open() const {
    return cost() < limit_;
  }

  std::size_t limit() const {
    return limit_;
  }

  /// The cost in flight.
  std::size_t cost() const {
    return added_ - completed_;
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
    if (in_flight_.empty() && now - progress_at_ > target_) {
      limit_ = floor_;
      previous_ = current_ = {.start = now};
    }
    in_flight_.push_back({position, added_ += cost, now});
    current_.demand = std::max(current_.demand, added_ - completed_);
  }

  /// Completes all work up to `position`. Returns false if none of it was in flight.
  /// @param served false: the work was refused or lost, so it does not count as delivered.
  bool complete(std::uint64_t position, time_point now, bool served = true) {
    constexpr std::uint64_t max_growth = 4;
    const auto end = std::ranges::upper_bound(in_flight_, position, {}, &work::position);
    if (end == in_flight_.begin())
      return false;
    const auto last = *(end - 1);
    in_flight_.erase(in_flight_.begin(), end);
    current_.delivered += served ? last.added - completed_ : 0;
    completed_ = last.added;
    latency_ = now - last.added_at;
    progress_at_ = now;
    // The caller's clock may advance in ticks.
    const std::chrono::duration<double> took = std::max(now - previous_.start, target_ / 10);
    const auto fits = static_cast<std::uint64_t>(
      static_cast<double>(previous_.delivered + current_.delivered) * (target_ / took));
    const auto most = max_growth * std::max(previous_.demand, current_.demand);
    limit_ = std::min<std::size_t>(floor_ + std::min(fits, most), max_);
    if (now - current_.start >= target_)
      previous_ = std::exchange(current_, {.start = now, .demand = added_ - completed_});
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
  };

  struct period {
    time_point start;
    std::uint64_t delivered = 0;
    /// The highest cost in flight.
    std::uint64_t demand = 0;
  };

  std::chrono::nanoseconds target_;
  std::size_t floor_;
  std::size_t max_;
  std::size_t limit_;
  std::deque<work> in_flight_;
  /// Summed costs.
  std::uint64_t added_ = 0;
  std::uint64_t completed_ = 0;
  period previous_;
  period current_;
  time_point progress_at_;
  std::chrono::nanoseconds latency_{0};
};

} // namespace troupe
