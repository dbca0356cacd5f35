#pragma once

#include "actors/auth/password_job.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace troupe::auth {

/// Caches keyed digests of the passwords that bcrypt has recently accepted, so that further logins
/// with them skip bcrypt. Any change of a user invalidates its entry. No I/O, no clock.
class login_cache {
public:
  /// Counted from the bcrypt run; a hit does not extend it.
  static constexpr std::chrono::minutes lifetime{5};
  /// A full cache takes no new entries.
  static constexpr std::size_t max_entries = 50'000;

  login_cache();

  /// Returns a SHA-256 of the credentials and a random key that never leaves this object.
  std::string digest_of(std::string_view name, std::string_view password) const;

  /// Sets `verified` on a hit. Also sets `token` if a JWT with the same claims was just signed.
  void look_up(password_job& login, time_point now, std::int64_t unix_seconds) const;

  /// Records a login that `run` has accepted.
  void add(const password_job& login, time_point now);

  /// Frees expired and invalidated entries every few seconds.
  void on_tick(time_point now);

private:
  struct entry {
    /// `auth_state` replaces this object whenever the user changes.
    std::weak_ptr<const user> account;
    time_point expires;
    /// The newest JWT, if any, with its auth revision and time.
    std::string jwt = {};
    std::uint64_t auth_revision = 0;
    std::int64_t signed_unix_seconds = 0;
  };

  std::string key_;
  /// By digest.
  std::map<std::string, entry> entries_;
  time_point next_sweep_;
};

} // namespace troupe::auth
