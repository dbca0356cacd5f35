#pragma once

#include "apps/troupe-bench/transport/connection.hpp"

#include <functional>

namespace troupe::bench {

/// Holds the auth token for the connections of one event loop, and renews it. Not thread-safe.
class login : private stream_listener {
public:
  /// With an empty `user`, calls carry no token.
  login(std::string user, std::string password);

  bool enabled() const {
    return !user_.empty();
  }

  /// Returns the current token. It is empty if authentication is off.
  const std::string& token() const {
    return token_;
  }

  /// For a caller that logs in by itself.
  void set_token(std::string token) {
    token_ = std::move(token);
  }

  /// Returns the number of completed logins, which identifies the current token.
  std::uint64_t generation() const {
    return generation_;
  }

  /// Calls `then` once the token is newer than the generation `refused`, and logs in on `over` if
  /// needed. Concurrent callers share one login. A failed login throws run_failed from the event
  /// loop.
  void renew(connection& over, std::uint64_t refused, std::function<void()> then);

private:
  void on_message(std::string_view message, instant at) override;
  void on_end(const stream_end& end, instant at) override;

  std::string user_, password_, token_;
  std::uint64_t generation_ = 0;
  std::vector<std::function<void()>> waiting_; // at most one per stream of the load
};

} // namespace troupe::bench
