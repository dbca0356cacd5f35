#pragma once

#include "messages/auth.hpp"
#include "messages/errc.hpp"

#include <string_view>

namespace troupe::auth {

/// Returns whether `error` refuses a caller for its identity or its permissions.
bool is_denial(errc error);

/// Logs a refused request if `is_denial(error)`. Rate-limited and thread-safe.
/// @param request the name of the RPC, or "Subscribe".
void audit_denial(std::string_view request, const caller& sender, errc error);

/// Logs a failed login. Rate-limited and thread-safe.
void audit_failed_login(std::string_view user, std::string_view remote, std::string_view reason);

} // namespace troupe::auth
