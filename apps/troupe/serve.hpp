#pragma once

#include "apps/troupe/options/relay_options.hpp"
#include "apps/troupe/options/server_options.hpp"

namespace troupe {

/// Blocks SIGINT and SIGTERM in this thread and all that it starts from now on.
void block_end_signals();

/// Tells systemd that the start is complete, and logs that as etcd does.
void notify_ready();

/// Runs a node until SIGINT or SIGTERM, then drains it. A second signal ends the process at once.
/// @returns the exit code. @throws std::exception if the node cannot start.
/// @pre block_end_signals() was called before any other thread began.
int serve(const options::server_options& wanted);

/// The same for a relay.
int serve(const options::relay_options& wanted);

} // namespace troupe
