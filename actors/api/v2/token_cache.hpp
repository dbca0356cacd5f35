#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace troupe::v2_http {

struct basic_credentials {
  std::string user;
  std::string password;
};

/// Parses the value of an Authorization field. Returns nothing unless it has the Basic scheme and
/// UTF-8 credentials (RFC 7617).
std::optional<basic_credentials> parse_basic_credentials(std::string_view authorization);

/// A successful login.
struct login {
  std::string token;
  std::string user;
  /// The auth revision when the login succeeded.
  std::uint64_t auth_revision = 0;
};

/// Remembers the token of each user name and password that has logged in, so that bcrypt runs once
/// per token instead of once per request. The service still validates the token of every call.
class token_cache {
public:
  /// When the cache is full, an arbitrary entry is dropped, and its client logs in again.
  static constexpr std::size_t max_entries = 10'000;

  token_cache();

  /// Returns the key of these credentials, a salted hash. The cache keeps no password.
  std::string key_of(const basic_credentials& credentials) const;

  /// Returns null if there is none. The pointer is valid until the cache changes.
  const login* find(const std::string& key) const;

  void add(const std::string& key, login value);

  /// Removes the entry of `key` if it still has this token.
  void invalidate(const std::string& key, const std::string& token);

private:
  std::string salt_;
  std::map<std::string, login> logins_;
};

} // namespace troupe::v2_http
