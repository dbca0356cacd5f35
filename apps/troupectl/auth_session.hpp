#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace troupe::ctl {

/// A user's password and current token, shared by the clients of one cluster. Thread-safe.
class auth_session {
public:
  struct token {
    std::string text;             // empty while the cluster has authentication off
    std::uint64_t generation = 0; // number of the login that returned it, from 1
  };

  /// Logs in and returns the text of the token, or throws.
  using login_function =
    std::function<std::string(const std::string& user, const std::string& password)>;

  auth_session(std::string user, std::string password)
      : user_{std::move(user)}, password_{std::move(password)} {}

  /// Returns the current token, after calling `log_in` if there is none. One thread logs in at a
  /// time. The others wait for it, and get no token if `deadline` passes first.
  std::optional<token> get(std::chrono::system_clock::time_point deadline,
                           const login_function& log_in) {
    const std::unique_lock lock{mutex_, deadline};
    if (!lock.owns_lock())
      return std::nullopt;
    if (expired_ >= generation_) {
      text_ = log_in(user_, password_);
      ++generation_;
    }
    return token{text_, generation_};
  }

  /// Makes the next get() log in, unless a newer token has replaced `refused` already.
  void expire(const token& refused) {
    auto seen = expired_.load();
    while (seen < refused.generation && !expired_.compare_exchange_weak(seen, refused.generation)) {
    }
  }

  /// Returns a new session of the same user.
  std::shared_ptr<auth_session> without_token() const {
    return std::make_shared<auth_session>(user_, password_);
  }

  bool has_logged_in() const {
    return generation_ > 0;
  }

private:
  const std::string user_, password_;
  std::timed_mutex mutex_; // guards `text_`; held during a login
  std::string text_;
  std::atomic<std::uint64_t> generation_ = 0;
  std::atomic<std::uint64_t> expired_ = 0; // the highest generation that a server has refused
};

} // namespace troupe::ctl
