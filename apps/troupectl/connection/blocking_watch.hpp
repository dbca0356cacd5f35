#pragma once

#include "actors/client/recipes/resumable_watch.hpp"
#include "apps/troupectl/connection/client.hpp"

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>

namespace troupe::ctl {

/// Lets a thread read a `clients::resumable_watch`.
class blocking_watch {
public:
  /// `next` calls `on_waiting` with the reason when there is no connection for the first time, and
  /// again for each new TLS problem. The watch is paused from `max_queued_bytes` until the queue is
  /// empty.
  blocking_watch(client& to, const pb::WatchCreateRequest& request,
                 std::function<void(const std::string&)> on_waiting = {},
                 std::size_t max_queued_bytes = 256 << 10);
  ~blocking_watch();

  /// Waits for events, a progress notification or the server's cancellation. Returns false after
  /// `cancel`, and after a cancellation was returned.
  /// @throws call_failed if the server refuses the stream or a login.
  bool next(pb::WatchResponse& response);

  /// Waits until `next` would not block. Returns false after `timeout`.
  bool wait(std::chrono::nanoseconds timeout);

  /// Thread-safe. As in etcdctl, the notification of an old etcd may overtake events.
  void request_progress();

  /// Ends a `next` that waits. Thread-safe.
  void cancel();

private:
  // These run on the loop.
  void on_response(const clients::wire::watch_response& response);
  void on_end(const clients::call_status& status, const clients::wire::watch_response& canceled);
  void on_interrupted(const clients::call_status& status);

  client& client_;
  std::function<void(const std::string&)> on_waiting_;
  const std::size_t max_queued_bytes_;
  std::unique_ptr<clients::resumable_watch> watch_; // loop only

  std::mutex mutex_; // guards the members below
  std::condition_variable changed_;
  std::deque<pb::WatchResponse> queue_;
  /// Counts all responses since the queue was last empty.
  std::size_t queued_bytes_ = 0;
  std::optional<clients::call_status> result_;
  bool canceled_ = false;
  std::string problem_;
  bool problem_is_new_ = false;
};

/// Returns why the server canceled a watch, in etcdctl's words.
std::string cancel_reason(const pb::WatchResponse& response);

} // namespace troupe::ctl
