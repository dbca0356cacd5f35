#pragma once

#include "apps/troupectl/connection/client.hpp"

#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>

namespace troupe::ctl {

/// Blocks a command while one operation of the client library runs, and lets the operation's
/// callbacks print on the command's thread.
class operation_runner {
public:
  /// Starts the operation on the loop of `through`, and runs its tasks until `finish` is called.
  /// Returns the status of `finish`. The operation is destroyed first, also if a task throws.
  clients::call_status
  run(client& through, const std::function<clients::operation_ptr(clients::connection&)>& start);

  /// Passes a task from the loop to the thread in `run`. Blocks the loop while another task is
  /// waiting, so that slow output slows the server down.
  void post(std::function<void()> task);

  /// Ends `run` after the tasks posted so far. Only the first call counts. Thread-safe.
  void finish(const clients::call_status& status);

private:
  /// Waits for a task. Returns an empty one after `finish`.
  std::function<void()> take();

  std::mutex mutex_;
  std::condition_variable changed_;
  std::function<void()> task_;
  std::optional<clients::call_status> result_;
};

} // namespace troupe::ctl
