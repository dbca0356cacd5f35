#pragma once

#include "apps/troupectl/command.hpp"

namespace troupe::ctl {

/// Asks a yes-or-no question and reads the answer from standard input. The end of input means no.
bool confirm(context& it, const std::string& question);

} // namespace troupe::ctl
