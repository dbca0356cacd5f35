#pragma once

#include "messages/errc.hpp"
#include "messages/proto/auth_record.pb.h"
#include "messages/rpc.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace troupe::service {

/// The command for an Auth RPC that goes through the log.
struct auth_request {
  errc error = errc::none;
  /// For the client in place of the text of `error`, if not empty.
  std::string detail;
  /// Never holds a password, nor a field that this release does not know.
  record::AuthCommand command;
  /// Set if a password must be hashed or verified before the command is proposed.
  std::optional<std::string> password;
};

/// Parses and validates the request of a call whose path is `rpc_path::auth`. Pure.
/// @param bcrypt_cost of this member; a hash that a client supplies may cost at most this or 15.
auth_request parse_auth_request(const call_event& call, std::uint32_t bcrypt_cost);

} // namespace troupe::service
