#pragma once

#include "storage/auth/auth_state.hpp"

#include <string>
#include <string_view>

/// A watch ticket proves that a user once presented a valid token. With it, a relay checks the
/// permissions of that user's open watches. It grants no access.
///
/// It is an HMAC-SHA256 followed by the user's name. The key is the user's salted password hash, or
/// root's for a user without one: a secret that all members have. A ticket becomes invalid when
/// that password changes, the user is deleted, or auth is disabled.
namespace troupe::service {

/// Returns an empty string if there is no such user, or no key.
std::string make_watch_ticket(const auth::auth_state& state, std::string_view name);

/// Returns the user's name, or an empty string if the ticket is not valid.
std::string user_of_watch_ticket(const auth::auth_state& state, std::string_view ticket);

} // namespace troupe::service
