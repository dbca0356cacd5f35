#pragma once

#include "apps/troupectl/command.hpp"

namespace troupe::ctl {

/// Asks a yes-or-no question and reads the answer from standard input. The end of input means no.
/// Until there is input, `while_waiting` is called every 100 ms; it may throw.
bool confirm(context& it, const std::string& question,
             const std::function<void()>& while_waiting = {});

} // namespace troupe::ctl
