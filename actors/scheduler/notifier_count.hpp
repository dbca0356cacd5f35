#pragma once

#include <atomic>
#include <thread>

namespace troupe::inlining {

/// Counts the threads that have queued a job and are about to wake its consumer. They do that after
/// unlocking the queue, so that the consumer does not wake up to a held mutex. By then the job may
/// have run and ended the actor system, so the destructor waits for them.
///
/// Declare it after the members that these threads use.
class notifier_count {
public:
  notifier_count() = default;
  notifier_count(const notifier_count&) = delete;
  notifier_count& operator=(const notifier_count&) = delete;

  ~notifier_count() {
    while (count_.load(std::memory_order_acquire) != 0)
      std::this_thread::yield();
  }

  /// Unlocks the queue's `lock`, then calls `notify`.
  template <class Lock, class Notify>
  void unlock_and(Lock& lock, Notify notify) {
    count_.fetch_add(1, std::memory_order_relaxed);
    lock.unlock();
    notify();
    count_.fetch_sub(1, std::memory_order_release);
  }

private:
  std::atomic<unsigned> count_ = 0;
};

} // namespace troupe::inlining
