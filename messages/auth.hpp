#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace troupe {

namespace auth {

class auth_state;

} // namespace auth

/// The sender of a request, as established by the member that received it. The default value is an
/// anonymous caller, and so is a null `caller_ptr`.
struct caller {
  /// How the caller proved its name. The numbers are in the Raft log and are never reused.
  enum class proof : std::uint8_t {
    none = 0,
    /// Code in the node's own process. It passes every check.
    trusted = 1,
    /// The common name of a verified client certificate.
    certificate = 2,
    simple_token = 3,
    jwt = 4,
    /// A token that is unknown, expired or forged. It fails every check.
    invalid_token = 5,
  };

  proof proven_by = proof::none;
  std::string user;
  /// The auth revision at which the token was issued.
  std::uint64_t token_revision = 0;
  /// The client's address, for the audit log. It is not replicated.
  std::string remote;

  friend bool operator==(const caller&, const caller&) = default;
};

using caller_ptr = std::shared_ptr<const caller>;

/// Returns the caller that `pointer` stands for.
inline const caller& caller_of(const caller_ptr& pointer) {
  static const caller anonymous;
  return pointer ? *pointer : anonymous;
}

/// A simple token whose login entry has been applied.
struct issued_token {
  /// SHA-256 of the token.
  std::string fingerprint;
  std::string user;
  std::uint64_t auth_revision = 0;
};

/// From the applier: users, roles or permissions changed, or users logged in. It precedes the
/// `applied` message and the responses of the same entries.
struct auth_update {
  /// Never null. The same pointer as before if only `tokens` is new.
  std::shared_ptr<const auth::auth_state> state;
  std::vector<issued_token> tokens;
};

/// Asks the service which caller a token stands for. The response is a `caller`.
struct identify_token {
  std::string token;
};

} // namespace troupe
