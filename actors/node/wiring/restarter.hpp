#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>
#include <utility>

namespace troupe {

/// Runs a task on a thread of its own, once for all that asked for it before it began.
class restarter {
public:
  explicit restarter(std::function<void()> task)
      : task_(std::move(task)), thread_([this] { run(); }) {}

  ~restarter() {
    stop();
  }

  /// Any thread, the task's too. Nothing happens once it is stopped.
  void request() {
    set(wanted_);
  }

  /// Waits for the task if it runs.
  void stop() {
    set(stopped_);
    if (thread_.joinable())
      thread_.join();
  }

private:
  void set(bool& flag) {
    {
      const std::scoped_lock lock{mutex_};
      flag = true;
    }
    changed_.notify_one();
  }

  void run() {
    std::unique_lock lock{mutex_};
    for (;;) {
      changed_.wait(lock, [this] { return wanted_ || stopped_; });
      if (stopped_)
        return;
      wanted_ = false;
      lock.unlock();
      task_();
      lock.lock();
    }
  }

  std::function<void()> task_;
  std::mutex mutex_;
  std::condition_variable changed_;
  bool wanted_ = false;
  bool stopped_ = false;
  std::thread thread_;
};

} // namespace troupe
