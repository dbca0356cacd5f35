#pragma once

#include "actors/node/node_config.hpp"
#include "apps/troupe/options/discovery_options.hpp"

namespace troupe {

/// Completes `config` with the initial cluster that discovery finds. Does nothing if `wanted` names
/// no method, and contacts no server if the data directory already belongs to a cluster.
/// Blocks, with a discovery service until all members have registered.
/// @throws std::runtime_error with a text for the operator.
void discover_cluster(const options::discovery_options& wanted, node_config& config);

} // namespace troupe
