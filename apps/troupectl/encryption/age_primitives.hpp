#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

/// OpenSSL's implementations of the algorithms that age uses. Strings hold raw bytes. All functions
/// throw command_failed if OpenSSL lacks the algorithm, as it does in FIPS mode.
namespace troupe::ctl::age {

inline constexpr std::size_t key_bytes = 32;
inline constexpr std::size_t nonce_bytes = 12;
inline constexpr std::size_t tag_bytes = 16;

std::string random_bytes(std::size_t count);

std::string x25519_public_key(std::string_view private_key);

/// Returns the shared secret, or nothing if `peer_key` has a low order. `public_key` belongs to
/// `private_key`.
std::optional<std::string> x25519(std::string_view private_key, std::string_view public_key,
                                  std::string_view peer_key);

/// Returns `key_bytes` of HKDF-SHA-256.
std::string hkdf(std::string_view key, std::string_view salt, std::string_view info);

/// HMAC-SHA-256.
std::string hmac(std::string_view key, std::string_view message);

/// Encrypts with ChaCha20-Poly1305, and appends the tag.
std::string seal(std::string_view key, std::string_view nonce, std::string_view plaintext);

/// Reverts `seal`. Returns nothing if the authentication fails.
std::optional<std::string> unseal(std::string_view key, std::string_view nonce,
                                  std::string_view sealed);

} // namespace troupe::ctl::age
