#pragma once

#include "actors/node/wiring/core_actors.hpp"
#include "actors/scheduler/blocking_pool.hpp"

/// Spawns the actors that compare members' states, and that replace a lagging or corrupt one.
namespace troupe {

bool is_on_real_disk(const state_transfer& transfer);

snapshot::sender_actor spawn_sender(blocking_pool& pool, const node_config& config,
                                    const opened_data& data, const raft::member_actor& member,
                                    const state_transfer& transfer, const metrics::meter& meter,
                                    std::shared_ptr<const clock> time);

snapshot::receiver_actor spawn_receiver(blocking_pool& pool, const node_config& config,
                                        const opened_data& data, const state_transfer& transfer,
                                        std::shared_ptr<const clock> time);

/// @pre `core.supervisor` and the actors that it watches are set.
compare::comparer_actor spawn_comparer(blocking_pool& pool, const node_config& config,
                                       const opened_data& data, const core_actors& core,
                                       const state_transfer& transfer, metrics::meter meter,
                                       std::shared_ptr<const clock> time, bool has_peers);

} // namespace troupe
