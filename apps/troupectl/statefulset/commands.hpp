#pragma once

#include "apps/troupectl/command.hpp"

namespace troupe::ctl {

/// The `statefulset` group.
std::vector<command> statefulset_commands();

} // namespace troupe::ctl
