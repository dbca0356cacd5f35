#pragma once

#include "messages/clock.hpp"

#include <functional>
#include <memory>

namespace troupe::clients {

/// A timer, call or stream in progress. Destroying it cancels the work, and none of its callbacks
/// runs afterwards. It may be destroyed from its own callback.
class operation {
public:
  virtual ~operation() = default;
};

using operation_ptr = std::unique_ptr<operation>;

/// Runs the tasks and timers of a client one at a time, and is its only source of time.
///
/// Unless a comment says otherwise, the objects in this namespace are created, used and destroyed
/// on their loop. Their callbacks run there too, never inside the function that takes them.
class event_loop {
public:
  using task = std::function<void()>;

  virtual ~event_loop() = default;

  /// Runs `work` after the tasks posted before it. Thread-safe. A loop that has stopped drops it.
  virtual void post(task work) = 0;

  /// Runs `work` once, at `when` or later.
  [[nodiscard]] virtual operation_ptr start_timer(time_point when, task work) = 0;

  /// Thread-safe.
  virtual time_point now() const = 0;

  /// Runs the tasks posted so far and then stops. Thread-safe; not to be called from a task.
  virtual void stop() = 0;
};

/// An event loop that also waits for sockets.
class io_loop : public event_loop {
public:
  /// Runs `work` whenever `socket` has input or an error, and whenever it has room if
  /// `for_writing`.
  [[nodiscard]] virtual operation_ptr watch_socket(int socket, bool for_writing, task work) = 0;
};

/// Returns a loop that has its own thread and reads the steady clock. @throws std::system_error
std::shared_ptr<io_loop> make_thread_loop();

} // namespace troupe::clients
