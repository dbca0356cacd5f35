#include "actors/auth/audit_log.hpp"

#include "actors/runtime/log/log.hpp"

namespace troupe::auth {

namespace {

/// Clients choose the name, so its length is bounded.
std::string_view shortened(std::string_view user) {
  return user.substr(0, 256);
}

} // namespace

bool is_denial(errc error) {
  switch (error) {
  case errc::permission_denied:
  case errc::user_empty:
  case errc::user_not_found:
  case errc::invalid_auth_token:
  case errc::auth_old_revision:
    return true;
  default:
    return false;
  }
}

void audit_denial(std::string_view request, const caller& sender, errc error) {
  if (is_denial(error))
    log::warn("denied a request", {{"audit", true},
                                   {"request", request},
                                   {"user-name", shortened(sender.user)},
                                   {"remote", sender.remote},
                                   {"reason", to_string(error)}});
}

void audit_failed_login(std::string_view user, std::string_view remote, std::string_view reason) {
  log::warn(
    "failed to authenticate a user",
    {{"audit", true}, {"user-name", shortened(user)}, {"remote", remote}, {"reason", reason}});
}

} // namespace troupe::auth
