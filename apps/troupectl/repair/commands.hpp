#pragma once

#include "apps/troupectl/command.hpp"

#include <vector>

namespace troupe::ctl {

std::vector<command> repair_commands();

int verify_directory(context& it);

} // namespace troupe::ctl
