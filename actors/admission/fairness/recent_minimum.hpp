#pragma once

#include "messages/clock.hpp"

#include <algorithm>
#include <chrono>

namespace troupe {

/// The shortest of the durations measured in the last 5 to 10 s before the newest one. Of round
/// trips, that is the delay of the path without its queues. Pure: the caller passes the time.
class recent_minimum {
public:
  void add(std::chrono::nanoseconds sample, time_point now) {
    constexpr std::chrono::seconds period{5};
    if (now >= period_end_) {
      previous_ = now < period_end_ + period ? current_ : sample;
      current_ = sample;
      period_end_ = now + period;
    }
    current_ = std::min(current_, sample);
  }

  /// 0 before the first sample.
  std::chrono::nanoseconds value() const {
    return std::min(previous_, current_);
  }

private:
  std::chrono::nanoseconds previous_{0};
  std::chrono::nanoseconds current_{0};
  time_point period_end_ = time_point::min();
};

} // namespace troupe
