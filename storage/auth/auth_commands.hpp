#pragma once

#include "messages/auth.hpp"
#include "messages/blob.hpp"
#include "messages/command.hpp"

#include <string_view>

/// The log entry payload that names the caller of a command (storage/format.md).
namespace troupe::auth {

/// Returns a `command_kind::with_caller` payload that holds the command `kind` with `body`.
blob encode_with_caller(const caller& sender, command_kind kind, std::string_view body);

/// Turns a `with_caller` command into the command that it holds, and sets `sender`.
void unwrap_with_caller(command& what, caller& sender);

} // namespace troupe::auth
