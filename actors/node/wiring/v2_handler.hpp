// Starts the handler of the v2 API in a node, and ends its waits.

#pragma once

#include "actors/node/wiring/core_actors.hpp"
#include "actors/node/wiring/core_settings.hpp"

#include <caf/actor_system.hpp>
#include <cstdint>
#include <memory>

namespace troupe {

/// The edge number of the v2 handler's calls.
inline constexpr std::uint32_t v2_edge = embedded_edge - 1;

/// Spawns the handler and subscribes it to the applier. `peers` may be null.
/// @pre `core.service` and `core.applier` are set.
v2_http::handler_actor spawn_v2_handler(caf::actor_system& system, const node_config& config,
                                        const data_identity& identity, const core_actors& core,
                                        std::shared_ptr<const metrics::node_counters> counters,
                                        std::shared_ptr<const peer::peer_counters> peers,
                                        const std::shared_ptr<const clock>& time);

/// Blocks until the handler has sent the end of each wait to the edges. `handler` may be null.
void end_v2_waits(const v2_http::handler_actor& handler, v2_http::wait_ending reason);

} // namespace troupe
