#pragma once

#include "apps/troupectl/command.hpp"

namespace troupe::ctl {

/// The rows of the command table for `auth`, `user` and `role`.
std::span<const command> auth_commands();

} // namespace troupe::ctl
