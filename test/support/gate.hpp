#pragma once

#include "test/support/deadlines.hpp"

#include <chrono>
#include <condition_variable>
#include <mutex>

namespace troupe::test {

/// Blocks threads until it is opened. Unlike `std::latch` it has a deadline. Thread-safe.
class gate {
public:
  void open() {
    const std::scoped_lock lock{mutex_};
    is_open_ = true;
    opened_.notify_all();
  }

  /// Returns false if the gate is still closed after `timeout`.
  bool wait(std::chrono::milliseconds timeout = patience()) {
    std::unique_lock lock{mutex_};
    return opened_.wait_for(lock, timeout, [this] { return is_open_; });
  }

private:
  std::mutex mutex_;
  std::condition_variable opened_;
  bool is_open_ = false;
};

} // namespace troupe::test
