#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::auth {

class jwt_key;

/// A longer token is refused unread.
inline constexpr std::size_t max_jwt_bytes = 64 * 1024;

/// The claims of a JSON Web Token that etcd reads.
struct jwt_claims {
  std::string user;
  /// The auth revision at which the token was issued.
  std::uint64_t revision = 0;
  /// `exp` and `nbf`, in Unix seconds.
  std::optional<std::int64_t> expires;
  std::optional<std::int64_t> not_before;

  bool valid_at(std::int64_t unix_seconds) const {
    return (!expires || unix_seconds < *expires) && (!not_before || unix_seconds >= *not_before);
  }
};

/// Signs and verifies JSON Web Tokens in etcd's format, with one fixed method and key. Thread-safe.
class jwt_codec {
public:
  /// Issues and accepts no token.
  jwt_codec() = default;

  jwt_codec(std::shared_ptr<const jwt_key> key, std::chrono::seconds ttl);

  /// Returns false if there is no private key.
  bool can_sign() const;

  /// Returns a token that expires one TTL after `now_unix_seconds`. Requires `can_sign()`, and
  /// `user` in UTF-8.
  std::string sign(std::string_view user, std::uint64_t revision,
                   std::int64_t now_unix_seconds) const;

  /// Returns the claims if the token's signature and form are valid. The caller must still check
  /// `valid_at`, so that it can cache the result.
  std::optional<jwt_claims> verify(std::string_view token) const;

private:
  std::shared_ptr<const jwt_key> key_;
  std::chrono::seconds ttl_{0};
};

/// Parses the value of --auth-token and reads the key files that it names. Logs a warning for
/// unknown option names.
/// @returns null for "simple". An empty value disables tokens, as in etcd, which leaves client
/// certificates: the codec then issues and accepts none.
/// @throws std::invalid_argument with a text for the operator.
std::shared_ptr<const jwt_codec> make_jwt_codec(std::string_view auth_token_option);

} // namespace troupe::auth
