#pragma once

#include "actors/admission/fairness/recent_minimum.hpp"
#include "messages/clock.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

namespace troupe {

/// Holds the ReadIndex rounds in flight, and decides when another may begin.
///
/// On a fast network one round runs at a time, so that many reads share the next. Rounds overlap
/// only if even the fastest recent one was slow. A token bucket then spreads them over the round
/// trip. Pure: the caller passes the time.
/// @tparam Reads identifies the reads that arrived before a round began.
template <class Reads>
class round_pipeline {
public:
  static constexpr std::chrono::milliseconds min_overlap_delay{5};
  /// The bucket's rate and size.
  static constexpr int rounds_per_trip = 32;
  static constexpr int burst = 16;
  /// With this many in flight, reads wait for a response.
  static constexpr std::size_t max_rounds = 64;

  struct round {
    std::uint64_t number = 0;
    time_point started;
    Reads reads;
  };

  bool may_begin(time_point now) const {
    return rounds_.empty()
           || (delay_.value() >= min_overlap_delay && rounds_.size() < max_rounds
               && now >= next_token_);
  }

  /// @param number rises from one call to the next.
  void begin(std::uint64_t number, Reads reads, time_point now) {
    const auto interval = delay_.value() / rounds_per_trip;
    next_token_ = std::clamp(next_token_, now - (burst - 1) * interval, now) + interval;
    rounds_.push_back({number, now, std::move(reads)});
  }

  /// Ends all rounds up to `number`, and passes their reads to `serve`, oldest first. A round also
  /// confirms the reads of earlier rounds, because it began after they arrived.
  template <class Serve>
  void confirm(std::uint64_t number, time_point now, Serve serve) {
    auto next = rounds_.begin();
    for (; next != rounds_.end() && next->number <= number; ++next) {
      delay_.add(now - next->started, now);
      serve(next->reads);
    }
    rounds_.erase(rounds_.begin(), next);
  }

  bool contains(std::uint64_t number) const {
    return std::ranges::binary_search(rounds_, number, {}, &round::number);
  }

  /// Ends one round without confirming it. @pre `contains(number)`.
  Reads remove(std::uint64_t number) {
    const auto found = std::ranges::find(rounds_, number, &round::number);
    auto reads = std::move(found->reads);
    rounds_.erase(found);
    return reads;
  }

  void clear() {
    rounds_.clear();
  }

  bool empty() const {
    return rounds_.empty();
  }

  /// Whether the oldest round has had no response for `timeout`.
  bool is_overdue(time_point now, std::chrono::nanoseconds timeout) const {
    return !rounds_.empty() && now - rounds_.front().started >= timeout;
  }

  /// Oldest first.
  std::span<round> rounds() {
    return rounds_;
  }

private:
  std::vector<round> rounds_;
  recent_minimum delay_;
  time_point next_token_ = time_point::min();
};

} // namespace troupe
