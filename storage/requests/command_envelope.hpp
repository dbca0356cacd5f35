#pragma once

#include "messages/feature_commands.hpp"
#include "messages/stamp.hpp"
#include "storage/auth/auth_commands.hpp"

#include <optional>

namespace troupe::apply {

/// The contents of the commands that wrap another one, from the outermost.
struct command_envelope {
  /// Encoded; empty if there is none. It proves nothing about the caller.
  blob stamp;
  std::optional<caller> sender;
  std::optional<txn_read_limit> txn_limit;
};

/// Turns `what` into the innermost command.
inline command_envelope unwrap(command& what) {
  command_envelope found;
  if (what.kind == command_kind::with_stamp)
    found.stamp = unwrap_with_stamp(what);
  if (what.kind == command_kind::with_caller)
    auth::unwrap_with_caller(what, found.sender.emplace());
  if (what.kind == command_kind::limited_txn)
    found.txn_limit = unwrap_limited_txn(what);
  return found;
}

} // namespace troupe::apply
