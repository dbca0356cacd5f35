#pragma once

#include "actors/client/transport/connection.hpp"

#include <algorithm>

/// When and how the recipes repeat what has failed.
namespace troupe::clients {

/// Returns whether a failure may pass by itself. gRPC reports some broken streams as `internal`,
/// and etcd reports overload as `unknown`.
inline bool is_retryable(const call_status& status) {
  return status.is_transient() || status.code == grpc_code::internal
         || cause_of(status.message) == errc::too_many_requests;
}

/// A timer whose delay doubles with each use, from 50 ms to 1 s.
class backoff_timer {
public:
  explicit backoff_timer(event_loop& loop) : loop_{loop} {}

  /// Runs `work` after the current delay, in place of any earlier work.
  void start(event_loop::task work) {
    timer_ = loop_.start_timer(loop_.now() + delay_, std::move(work));
    delay_ = std::min(2 * delay_, max_delay);
  }

  void cancel() {
    timer_.reset();
  }

  /// Returns to the shortest delay.
  void reset_delay() {
    delay_ = min_delay;
  }

private:
  static constexpr std::chrono::milliseconds min_delay{50};
  static constexpr std::chrono::milliseconds max_delay{1000};

  event_loop& loop_;
  std::chrono::milliseconds delay_ = min_delay;
  operation_ptr timer_;
};

/// Repeats a call until it succeeds or the server refuses it. The request must be safe to repeat.
template <class Request>
class retrying_call final : public operation {
public:
  using response = typename call_of<Request>::response;
  using handler = std::function<void(const call_status&, const response&)>;

  retrying_call(connection& to, Request request, handler done)
      : to_{to}, request_{std::move(request)}, done_{std::move(done)}, backoff_{to.loop()} {
    attempt();
  }

private:
  /// Longer than a server's own request timeout, so that only a silent member reaches it.
  static constexpr std::chrono::seconds attempt_timeout{15};

  void attempt() {
    call_ =
      to_.call(request_, {.deadline = to_.loop().now() + attempt_timeout, .require_leader = true},
               [this](const call_status& status, const response& result) {
                 if (is_retryable(status))
                   backoff_.start([this] { attempt(); });
                 else
                   std::exchange(done_, {})(status, result);
               });
  }

  connection& to_;
  Request request_;
  handler done_;
  backoff_timer backoff_;
  operation_ptr call_;
};

template <class Request>
[[nodiscard]] operation_ptr call_with_retries(connection& to, Request request,
                                              typename retrying_call<Request>::handler done) {
  return std::make_unique<retrying_call<Request>>(to, std::move(request), std::move(done));
}

} // namespace troupe::clients
