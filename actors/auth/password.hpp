#pragma once

#include <cstdint>
#include <string>
#include <string_view>

/// bcrypt password hashes that are interchangeable with etcd's. Thread-safe. Hashing and verifying
/// block for tens of milliseconds at cost 10, and each step of the cost doubles that.
namespace troupe::auth {

/// Returns the error text for the client if `password` cannot be set, else an empty string.
std::string password_problem(std::string_view password);

/// Hashes `password` with a random salt.
/// @throws std::invalid_argument if it has a `password_problem` or `cost` is outside 4..31.
std::string hash_password(std::string_view password, std::uint32_t cost);

/// Compares in constant time. Bytes after the 72nd are ignored, as in etcd. Returns false if
/// `password` contains a zero byte or `hash` is not a bcrypt hash.
bool verify_password(std::string_view password, std::string_view hash);

/// Returns whether `hash` is a well-formed $2a$, $2b$ or $2y$ hash with a cost in 4..`max_cost`.
bool is_bcrypt_hash(std::string_view hash, std::uint32_t max_cost);

} // namespace troupe::auth
