#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <vector>

namespace troupe::clients {

/// An event that happens once. Threads can wait for it, and callbacks of the host program can
/// follow it. Thread-safe.
class completion_signal {
public:
  /// Never blocks, and runs none of the host's code. Later calls do nothing.
  void set();

  /// Returns whether it is set, after waiting at most `timeout`.
  bool wait(std::chrono::milliseconds timeout);

  /// Runs `callback` on a callback thread once it is set.
  void notify(std::move_only_function<void()> callback);

  /// Drops the callbacks, as `callback_queue::close` does.
  void close();

private:
  class follower;

  std::mutex mutex_;
  std::condition_variable changed_;
  bool is_set_ = false;
  std::vector<std::shared_ptr<follower>> followers_;
};

} // namespace troupe::clients
