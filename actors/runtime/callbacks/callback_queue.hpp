#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string>

namespace troupe {

/// Runs the host program's callbacks for one handle, in order and one at a time, on threads that
/// queues share and that run nothing else. It implements the rules in docs/develop/library.md.
///
/// A subclass holds the callbacks, and is created with `std::make_shared`. A queue stays alive
/// while it has tasks, so they may capture `this`. Thread-safe.
class callback_queue : public std::enable_shared_from_this<callback_queue> {
public:
  /// Blocked callbacks delay other queues only once they occupy this many threads.
  static constexpr unsigned max_threads = 64;

  /// Each has its own threads, so that blocked subscribers cannot delay the report of a failure.
  enum class pool_kind : std::uint8_t { subscribers, lifecycle };

  /// @throws std::system_error if the first thread cannot be started.
  explicit callback_queue(pool_kind kind = pool_kind::subscribers);
  virtual ~callback_queue() = default;

  callback_queue(const callback_queue&) = delete;
  callback_queue& operator=(const callback_queue&) = delete;

  /// Queues a task that makes at most one callback. Never waits. A closed queue drops the task.
  /// The caller bounds the number of queued tasks.
  void post(std::function<void()> task);

  /// Waits until the queue is idle. In a callback it does nothing.
  void flush();

  /// Drops the queued tasks and all later ones, without waiting. `close` must follow.
  void cancel();

  /// Cancels, and waits for the running task and `on_closed` unless the caller is a callback. The
  /// caller must hold no lock that a callback could need. May be called twice.
  void close();

protected:
  /// A task has thrown, and `text` was logged. Runs in the task's catch block, unless the queue is
  /// canceled. It may make a callback. Later tasks run unless it calls `close`.
  virtual void on_exception(const std::string& /*text*/) {}

  /// Runs once after `close`, when no task runs: in `close`, or after the task that it did not wait
  /// for. Destroy the callbacks here, because the destructors of their captures are host code too.
  virtual void on_closed() {}

private:
  class thread_pool;

  void run(const std::function<void()>& task);

  thread_pool& pool_;
  // Guarded by the pool's mutex.
  std::list<std::function<void()>> tasks_;
  bool running_ = false;
  bool canceled_ = false;
  bool closed_ = false;
  /// The first caller of `close` has yet to return from `on_closed`.
  bool closing_ = false;
  /// The thread of the running task has to call `on_closed`.
  bool close_deferred_ = false;
};

} // namespace troupe
