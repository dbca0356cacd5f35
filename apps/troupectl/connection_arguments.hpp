#pragma once

#include "apps/troupectl/command.hpp"

namespace troupe::ctl {

/// Returns the global flags of the command line for a printed command, each shell-quoted and after
/// a space. Omits passwords, tokens, and the flags that the environment sets.
std::string connection_arguments(context& it);

} // namespace troupe::ctl
