#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>

namespace troupe::kv {

/// Why a call failed. Later releases may add values.
enum class error_code : std::uint8_t {
  /// None of the following. The message has the server's text.
  other = 1,
  /// No member could be reached, or the cluster has no leader.
  unavailable,
  timeout,
  /// The caller ended the call or the subscription.
  canceled,
  /// The request or the client's options are not valid.
  invalid_argument,
  /// The revision has been compacted.
  compacted,
  /// The revision does not exist yet.
  future_revision,
  /// The lease has expired or was revoked.
  lease_not_found,
  /// The caller does not hold the lock, or does not lead the election, any more.
  lock_lost,
  /// The cluster has reached its quota.
  no_space,
  /// The cluster or the client has too many requests in progress.
  overloaded,
  /// The credentials are missing or wrong.
  unauthenticated,
  permission_denied,
  /// The keys of a `troupe::cache` need more memory than it may use, or a message exceeds
  /// `mesh_options::max_message_bytes`.
  too_large,
  /// No actor has the name, or the actor of a resolved handle has ended.
  actor_not_found,
  /// The actor's interface lacks a message of the caller's, or defines it differently.
  wrong_interface,
  /// The user or role does not exist, or exists already.
  not_found,
  already_exists,
};

/// What became of a failed request.
enum class outcome : std::uint8_t {
  /// It changed nothing and never will, so it is safe to repeat.
  not_executed,
  /// It may have been executed, or may be executed later. The client never repeats such a request.
  unknown,
};

/// A failed call, or the end of a subscription or lease.
class error : public std::runtime_error {
public:
  explicit error(error_code code = error_code::other, const std::string& message = {},
                 kv::outcome outcome = kv::outcome::not_executed)
      : std::runtime_error{message}, code_{code}, outcome_{outcome} {}

  error_code code() const {
    return code_;
  }

  kv::outcome outcome() const {
    return outcome_;
  }

private:
  error_code code_;
  kv::outcome outcome_;
};

} // namespace troupe::kv
