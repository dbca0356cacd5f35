#pragma once

#include <span>
#include <string>

namespace troupe {

/// Runs `troupe gateway` with the arguments that follow that word, until SIGINT or SIGTERM.
/// @throws options::option_error, or std::exception if the gateway cannot start.
void run_gateway_command(std::span<const std::string> arguments);

} // namespace troupe
