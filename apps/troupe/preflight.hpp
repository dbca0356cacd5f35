#pragma once

#include "apps/troupe/options/server_options.hpp"

namespace troupe {

/// Runs `troupe --check`: examines the files that `wanted` names, and prints all problems and
/// warnings, those of the settings included. Binds no port, and writes and locks no file.
/// @returns the exit code: 1 if there is an error.
int run_preflight(const options::server_options& wanted);

} // namespace troupe
