#pragma once

#include "actors/auth/jwt.hpp"
#include "messages/auth.hpp"
#include "messages/clock.hpp"
#include "messages/rpc.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace troupe::auth {

/// Returns the SHA-256 of a token, which is all of it that is stored or replicated.
std::string fingerprint_of(std::string_view token);

/// Returns a new simple token, LETTERS.INDEX-TIME: etcd's form, followed by the time of the login.
/// The fingerprint covers all of it, so a client cannot change the time.
std::string make_simple_token(std::uint64_t index, std::int64_t unix_seconds = 0);

/// Returns the index in a simple token; 0 if it has none.
std::uint64_t index_of_simple_token(std::string_view token);

struct token_settings {
  /// Null for simple tokens.
  std::shared_ptr<const jwt_codec> jwt;
  /// A simple token expires this long after its login, or after its last use on this member.
  std::chrono::seconds idle_lifetime{300};
  /// Tokens kept in memory. When the table is full, an arbitrary one is dropped: its client logs in
  /// again, or its JWT is verified again.
  std::size_t max_tokens = 200'000;
  /// JWTs that may fail verification between two ticks. A verification can take over a millisecond
  /// of the service's time, so beyond this a JWT that is not in memory is invalid unread.
  std::size_t max_failures_per_tick = 10;
};

/// Establishes the caller of a request from its token or certificate. It keeps this member's simple
/// tokens, and the JWTs that it has verified. Whether the caller's user may still use the token is
/// for `auth_state` to say. Pure: no I/O, no clock.
class authenticator {
public:
  explicit authenticator(token_settings settings) : settings_(std::move(settings)) {}

  /// Returns null for an anonymous caller. A token takes precedence over a certificate, even if it
  /// is invalid. Renews a simple token.
  caller_ptr identify(const std::shared_ptr<const call_metadata>& metadata, time_point now);

  /// Returns for how long a token that `identify` has just accepted is certain not to expire.
  std::chrono::seconds time_to_live(std::string_view token) const;

  /// @param is_replayed the login may be from before this member started.
  void add(const issued_token& token, time_point now, bool is_replayed = false);

  /// Sets the wall-clock time by which tokens are judged.
  void set_unix_seconds(std::int64_t seconds) {
    unix_seconds_ = seconds;
  }

  std::int64_t unix_seconds() const {
    return unix_seconds_;
  }

  /// Renews the budget for failed verifications, and frees expired tokens every few seconds.
  void on_tick(time_point now);

private:
  struct known_token {
    jwt_claims claims;
    time_point last_used;
    bool is_replayed = false;
    bool was_used = false;
  };

  caller identify_token(std::string_view token, time_point now);
  std::optional<jwt_claims> verify(std::string_view token, const std::string& fingerprint);
  bool is_idle(const known_token& token, time_point now) const;
  bool is_stale(const known_token& known, std::string_view token) const;
  known_token& insert(std::string fingerprint, known_token token);

  token_settings settings_;
  std::int64_t unix_seconds_ = 0;
  /// By fingerprint.
  std::map<std::string, known_token> tokens_;
  /// Fingerprints of the JWTs that failed verification since the last sweep.
  std::set<std::string> forged_;
  std::size_t failures_in_tick_ = 0;
  time_point next_sweep_;

  // The calls of one connection in one batch share their metadata, and are identified once.
  std::shared_ptr<const call_metadata> last_metadata_;
  time_point last_time_;
  caller_ptr last_caller_;
};

} // namespace troupe::auth
