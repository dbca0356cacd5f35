#pragma once

#include "actors/grpc/status_table.hpp"

#include <string_view>

namespace troupe::dial {

/// The maximum number of consecutive retries of one request after token errors.
inline constexpr int max_token_retries = 10;

/// Returns whether the server refused a request because its token is missing, expired, or older
/// than the last auth change. The request was not executed, so it is safe to retry after a login.
/// `message` is a gRPC status message or the cancel reason of a watch.
inline bool is_token_error(std::string_view message) {
  return needs_login(cause_of(message));
}

} // namespace troupe::dial
