#pragma once

#include "apps/troupectl/client.hpp"

#include <atomic>
#include <functional>
#include <mutex>

namespace troupe::ctl {

/// One watch. When its connection is lost it goes on at the next revision on a new one, as Go's
/// client does, for as long as it takes.
class watching {
public:
  /// `on_waiting` is called with the reason when there is no connection for the first time, and
  /// again for each new TLS problem.
  watching(client& to, pb::WatchCreateRequest request,
           std::function<void(const std::string&)> on_waiting = {});

  /// The next events, progress notification or cancellation by the server; not that it was created.
  /// False after cancel(), and after a cancellation was returned.
  /// @throws call_failed if the server refuses the stream or a login.
  bool next(pb::WatchResponse& response);

  /// Asks the server how far this watch is. From any thread.
  void request_progress();

  /// Ends a next() that waits. From any thread.
  void cancel();

private:
  void open();
  bool handle(const pb::WatchResponse& response);
  bool retries_after_login(const pb::WatchResponse& response);
  void report(const call_failed& error);
  void wait_before_retry();

  client& client_;
  pb::WatchCreateRequest request_;
  std::function<void(const std::string&)> on_waiting_;
  std::mutex mutex_; // of stream_, where other threads use it
  std::unique_ptr<stream> stream_;
  std::atomic<bool> canceled_ = false;
  bool over_ = false;
  std::string reported_;                    // the last reason given to on_waiting_
  int refusals_ = 0;                        // for credentials, since the watch was last created
  std::optional<pb::WatchResponse> denial_; // while a new token is being tried
};

/// Why the server ended it, in etcdctl's words.
std::string cancel_reason(const pb::WatchResponse& response);

} // namespace troupe::ctl
