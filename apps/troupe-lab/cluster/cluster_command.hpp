#pragma once

#include <span>
#include <string>

namespace troupe::lab_cluster {

/// Runs `troupe-lab cluster` with the arguments after that word, and returns its exit status. Call
/// it on the main thread, before any other has started.
int run_command(std::span<const std::string> arguments);

} // namespace troupe::lab_cluster
