#pragma once

#include "actors/node/embedded/edge.hpp"
#include "actors/node/wiring/core_actors.hpp"

#include <memory>

namespace troupe {

/// Connects an edge for clients in this process to the actors of a core. The edge closes if the
/// service terminates, and must be closed before `system` is destroyed.
std::shared_ptr<embedded::edge>
open_embedded_edge(caf::actor_system& system, const node_config& config, const core_actors& actors,
                   metrics::node_metrics& metrics, std::shared_ptr<const clock> time);

} // namespace troupe
