#pragma once

#include "apps/troupectl/command.hpp"

namespace troupe::ctl {

/// The `migrate` command.
std::vector<command> migrate_commands();

} // namespace troupe::ctl
