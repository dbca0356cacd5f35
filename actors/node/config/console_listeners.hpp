#pragma once

#include "actors/node/node_config.hpp"

#include <string>
#include <vector>

namespace troupe {

/// Whether a client listener at `address` serves the console, provided that it serves HTTP.
bool serves_console(const node_config& config, const listen_address& address);

/// Returns the host names of the advertised client URLs.
std::vector<std::string> advertised_hosts(const node_config& config);

} // namespace troupe
