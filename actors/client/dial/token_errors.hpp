#pragma once

#include <string_view>

namespace troupe::dial {

/// The response to Authenticate while authentication is off. Clients continue without a token.
inline constexpr std::string_view auth_not_enabled = "etcdserver: authentication is not enabled";

/// Users or roles changed after the caller was authenticated.
inline constexpr std::string_view auth_old_revision = "etcdserver: revision of auth store is old";

/// The maximum number of consecutive retries of one request after token errors.
inline constexpr int max_token_retries = 10;

/// Returns whether the server refused a request because its token is missing, expired, or older
/// than the last auth change. The request was not executed, so it is safe to retry after a login.
/// `message` is a gRPC status message or the cancel reason of a watch.
inline bool is_token_error(std::string_view message) {
  return message.ends_with("etcdserver: invalid auth token") || message.ends_with(auth_old_revision)
         || message.ends_with("etcdserver: user name is empty");
}

} // namespace troupe::dial
