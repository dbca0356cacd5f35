#include "actors/runtime/callbacks/callback_queue.hpp"

#include "actors/runtime/caf_logger.hpp"
#include "actors/runtime/callback_scope.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/resources/thread_defaults.hpp"
#include "actors/runtime/resources/thread_name.hpp"

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

namespace troupe {

/// Serves the queues round-robin. One thread is on standby: it joins the workers if they are fewer
/// than `parallelism_` or all blocked, and another thread takes its place.
class callback_queue::thread_pool {
public:
  /// Never destroyed: a handle may have static storage duration.
  template <pool_kind Kind>
  static thread_pool& instance() {
    static auto& pool = *new thread_pool;
    return pool;
  }

  /// The caller holds the mutex.
  void schedule(std::shared_ptr<callback_queue> queue) {
    ready_.push_back(std::move(queue));
    if (std::exchange(standby_sleeps_, false))
      has_work_.notify_one();
  }

  /// Never held while host code runs.
  std::mutex mutex;
  std::condition_variable task_ended;

private:
  using lock_type = std::unique_lock<std::mutex>;

  /// The workers count as blocked if they start no task for this long.
  static constexpr std::chrono::milliseconds stall_time{10};
  /// A worker waits this long for more tasks, so that a fan-out costs no wake-up per task.
  static constexpr std::chrono::microseconds linger_time{50};
  static constexpr std::chrono::seconds idle_timeout{1};

  thread_pool() {
    std::thread{&thread_pool::run_thread, this}.detach();
  }

  void run_thread() {
    name_this_thread("troupe-callback");
    const callback_scope scope;
    lock_type lock{mutex};
    while (needs_standby_.wait_for(lock, idle_timeout, [this] { return !has_standby_; })) {
      stand_by(lock);
      if (++workers_ == threads_ && threads_ < max_threads)
        add_thread(lock);
      work(lock);
      --workers_;
      has_work_.notify_one();
    }
    --threads_;
  }

  /// Returns when another worker is needed.
  void stand_by(lock_type& lock) {
    has_standby_ = true;
    for (bool stalled = false; ready_.empty() || (workers_ >= parallelism_ && !stalled);) {
      const auto before = tasks_started_;
      standby_sleeps_ = ready_.empty();
      stalled = false;
      if (standby_sleeps_)
        has_work_.wait(lock);
      else if (has_work_.wait_for(lock, stall_time) == std::cv_status::timeout)
        stalled = tasks_started_ == before;
    }
    has_standby_ = false;
    needs_standby_.notify_one();
  }

  void add_thread(lock_type& lock) {
    ++threads_;
    lock.unlock();
    try {
      std::thread{&thread_pool::run_thread, this}.detach();
      lock.lock();
    } catch (const std::system_error& failure) {
      log::warn("failed to start a thread for callbacks", {{"error", failure.what()}});
      lock.lock();
      --threads_;
    }
  }

  void work(lock_type& lock) {
    while (!ready_.empty()) {
      auto queue = std::move(ready_.front());
      ready_.pop_front();
      if (!queue->tasks_.empty())
        run_next(*queue, lock);
      if (!queue->tasks_.empty())
        schedule(std::exchange(queue, nullptr));
      const bool is_idle = ready_.empty();
      lock.unlock();
      queue.reset();
      // The callback may have spawned an actor.
      release_caf_logger();
      if (is_idle)
        std::this_thread::sleep_for(linger_time);
      lock.lock();
    }
  }

  void run_next(callback_queue& queue, lock_type& lock) {
    auto task = std::move(queue.tasks_.front());
    queue.tasks_.pop_front();
    queue.running_ = true;
    ++tasks_started_;
    lock.unlock();
    queue.run(std::exchange(task, nullptr));
    lock.lock();
    if (queue.close_deferred_) {
      lock.unlock();
      queue.on_closed();
      lock.lock();
    }
    queue.running_ = false;
    task_ended.notify_all();
  }

  const unsigned parallelism_ = default_threads().scheduler_workers;
  /// The queues that wait for a worker, each at most once.
  std::deque<std::shared_ptr<callback_queue>> ready_;
  std::condition_variable has_work_;
  std::condition_variable needs_standby_;
  std::uint64_t tasks_started_ = 0;
  unsigned threads_ = 1;
  unsigned workers_ = 0;
  bool has_standby_ = false;
  bool standby_sleeps_ = false;
};

callback_queue::callback_queue(pool_kind kind)
    : pool_{kind == pool_kind::lifecycle ? thread_pool::instance<pool_kind::lifecycle>()
                                         : thread_pool::instance<pool_kind::subscribers>()} {}

void callback_queue::post(std::function<void()> task) {
  const std::scoped_lock lock{pool_.mutex};
  if (canceled_)
    return;
  tasks_.push_back(std::move(task));
  if (tasks_.size() == 1 && !running_)
    pool_.schedule(shared_from_this());
}

void callback_queue::flush() {
  if (callback_scope::is_active())
    return;
  std::unique_lock lock{pool_.mutex};
  pool_.task_ended.wait(lock, [this] { return tasks_.empty() && !running_; });
}

void callback_queue::cancel() {
  decltype(tasks_) dropped;
  const std::scoped_lock lock{pool_.mutex};
  canceled_ = true;
  dropped.swap(tasks_);
  pool_.task_ended.notify_all();
}

void callback_queue::close() {
  // The callbacks may own the handle that owns this queue.
  const auto keep_alive = shared_from_this();
  cancel();
  std::unique_lock lock{pool_.mutex};
  const bool is_first = !std::exchange(closed_, true);
  if (running_ && callback_scope::is_active()) {
    close_deferred_ |= is_first;
    return;
  }
  // The destructor of a capture may close a queue too, and must not wait for itself.
  static thread_local unsigned nesting = 0;
  const bool awaits_first = !is_first && nesting == 0 && !callback_scope::is_active();
  closing_ |= is_first;
  pool_.task_ended.wait(lock, [&] { return !running_ && (!awaits_first || !closing_); });
  if (!is_first)
    return;
  lock.unlock();
  ++nesting;
  on_closed();
  --nesting;
  lock.lock();
  closing_ = false;
  pool_.task_ended.notify_all();
}

void callback_queue::run(const std::function<void()>& task) {
  const auto log_exception = [] {
    auto text = current_exception_text();
    log::error("a callback threw an exception", {{"error", text}});
    return text;
  };
  try {
    task();
  } catch (...) {
    const auto text = log_exception();
    if (const std::scoped_lock lock{pool_.mutex}; canceled_)
      return;
    try {
      on_exception(text);
    } catch (...) {
      log_exception();
    }
  }
}

} // namespace troupe
