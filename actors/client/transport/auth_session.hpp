#pragma once

#include "actors/client/transport/wait_list.hpp"

#include <cstdint>
#include <string>
#include <utility>

namespace troupe::clients {

/// A user's password and current token. The connections that share it log in one at a time.
class auth_session {
public:
  /// Callable from any thread, like `user` and `password`.
  auth_session(std::string user, std::string password)
      : user_{std::move(user)}, password_{std::move(password)} {}

  /// Sends a token that was obtained elsewhere, and never logs in.
  explicit auth_session(std::string token)
      : token_{std::move(token)}, has_token_{true}, can_log_in_{false} {}

  /// Callable from any thread.
  bool can_log_in() const {
    return can_log_in_;
  }

  const std::string& user() const {
    return user_;
  }

  const std::string& password() const {
    return password_;
  }

  /// Returns whether a login has succeeded, and no server has refused its token since.
  bool has_token() const {
    return has_token_;
  }

  /// Empty while the cluster has authentication off.
  const std::string& token() const {
    return token_;
  }

  /// Returns the number of successful logins, which identifies the token.
  std::uint64_t generation() const {
    return generation_;
  }

  /// Drops the token, unless it is newer than the one that a server refused.
  void expire(std::uint64_t refused_generation) {
    if (refused_generation == generation_)
      has_token_ = false;
  }

  bool is_logging_in() const {
    return logging_in_;
  }

  /// Calls `done` when the running login ends. If it was abandoned, the status is ok although there
  /// is no token.
  [[nodiscard]] operation_ptr wait_for_login(wait_list::callback done) {
    return waiters_.add(std::move(done));
  }

private:
  friend class login;

  const std::string user_, password_;
  std::string token_;
  std::uint64_t generation_ = 0;
  bool has_token_ = false;
  const bool can_log_in_ = true;
  bool logging_in_ = false;
  wait_list waiters_;
};

} // namespace troupe::clients
