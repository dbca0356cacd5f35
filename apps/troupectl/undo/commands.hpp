#pragma once

#include "apps/troupectl/command.hpp"

namespace troupe::ctl {

/// The `undo` command.
std::vector<command> undo_commands();

} // namespace troupe::ctl
