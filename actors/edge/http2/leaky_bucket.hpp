#pragma once

#include "messages/clock.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

namespace troupe {

/// Limits the rate of an event, and allows bursts.
class leaky_bucket {
public:
  /// Counts one event. Returns true if there are now more than `burst` beyond `per_second`.
  bool overflows(time_point now, std::uint64_t burst, std::uint64_t per_second) {
    const std::chrono::duration<double> passed = now - std::exchange(last_event_, now);
    level_ = std::max(level_ - passed.count() * static_cast<double>(per_second), 0.0) + 1;
    return level_ > static_cast<double>(burst);
  }

private:
  double level_ = 0;
  time_point last_event_;
};

} // namespace troupe
