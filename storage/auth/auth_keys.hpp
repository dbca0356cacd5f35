#pragma once

#include <string_view>

/// The keys of the engine's `auth` family (storage/format.md).
namespace troupe::auth {

// Roles sort before users, so each user's permissions can be computed as it is loaded.
inline constexpr std::string_view role_prefix = "role/";
inline constexpr std::string_view settings_key = "settings";
inline constexpr std::string_view user_prefix = "user/";

} // namespace troupe::auth
