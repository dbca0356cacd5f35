#pragma once

#include "messages/clock.hpp"

#include <atomic>

namespace troupe::clients {

/// Records when a group of connections last received part of a response. Thread-safe.
class response_clock {
public:
  void record(time_point now) {
    last_.store(now, std::memory_order_relaxed);
  }

  time_point last() const {
    return last_.load(std::memory_order_relaxed);
  }

private:
  std::atomic<time_point> last_{};
};

} // namespace troupe::clients
