#pragma once

#include "actors/edge/http2/leaky_bucket.hpp"
#include "messages/clock.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

namespace troupe {

/// Detects a client that sends too many HTTP/2 pings. Each ping is counted by one of the two rules.
/// A ping after a response is free: gRPC clients ping while they receive data, to size their
/// windows.
class ping_limiter {
public:
  void on_response_frame() {
    sent_since_ping_ = true;
  }

  /// Counts a ping against a rate that no keepalive timer reaches.
  bool is_flood(time_point now) {
    constexpr std::uint64_t burst = 1'000;
    constexpr std::uint64_t per_second = 1'000;
    return !std::exchange(sent_since_ping_, false) && rate_.overflows(now, burst, per_second);
  }

  /// Counts a ping as grpc-go does, which tolerates two that come too early.
  bool breaks_grpc_rule(time_point now, bool has_calls, std::chrono::nanoseconds min_interval) {
    constexpr unsigned max_strikes = 2;
    constexpr std::chrono::nanoseconds interval_without_calls = std::chrono::hours{2};
    const auto previous = std::exchange(last_ping_, now);
    if (std::exchange(sent_since_ping_, false)) {
      strikes_ = 0;
      return false;
    }
    return previous && now - *previous < (has_calls ? min_interval : interval_without_calls)
           && ++strikes_ > max_strikes;
  }

  bool has_strikes() const {
    return strikes_ > 0;
  }

private:
  std::optional<time_point> last_ping_;
  bool sent_since_ping_ = false;
  unsigned strikes_ = 0;
  leaky_bucket rate_;
};

} // namespace troupe
