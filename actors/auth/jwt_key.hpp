#pragma once

#include <filesystem>
#include <memory>
#include <openssl/types.h>
#include <string>
#include <string_view>

namespace troupe::auth {

struct signing_method;

/// A key bound to one JWS signing method (RFC 7518 section 3, RFC 8037). Thread-safe. It leaves
/// OpenSSL's per-thread error queue empty, which TLS sessions on the same thread rely on.
class jwt_key {
public:
  /// Reads the keys; one of the paths may be empty. For HS256, HS384 and HS512 the secret is the
  /// whole of `private_file`. The other methods take PEM, and `public_file` may be a certificate.
  /// @throws std::invalid_argument for an unknown method, or keys that are missing, unreadable,
  /// unsuitable for the method or not a pair.
  jwt_key(std::string_view method, const std::filesystem::path& private_file,
          const std::filesystem::path& public_file);

  /// The value of the header field `alg`.
  std::string_view method() const;

  bool can_sign() const {
    return can_sign_;
  }

  /// Returns the signature, not encoded. @throws std::runtime_error if OpenSSL fails.
  std::string sign(std::string_view text) const;

  bool verify(std::string_view text, std::string_view signature) const;

private:
  /// Returns an empty string on failure.
  std::string try_sign(std::string_view text) const;

  const signing_method* method_;
  std::shared_ptr<EVP_PKEY> key_;
  bool can_sign_;
};

} // namespace troupe::auth
