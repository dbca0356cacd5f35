#pragma once

#include "actors/node/wiring/core_actors.hpp"
#include "actors/sim/cluster/planted_bugs.hpp"
#include "actors/sim/core/simulated_disk.hpp"
#include "messages/clock.hpp"

#include <cstdint>
#include <memory>

namespace troupe::sim {

/// What the bug does to a disk.
void plant(planted_bug bug, simulated_disk& disk);

/// What it does to data that was just opened.
void plant(planted_bug bug, opened_data& data);

/// What it puts between the actors of a core.
core_seams seams_of(planted_bug bug, caf::actor_system& system, std::uint64_t seed);

/// What a node with this bug takes for its clock.
std::shared_ptr<const clock> clock_of(planted_bug bug, std::shared_ptr<const clock> sound);

/// What it does where a message arrives. @param disk the log there.
void plant(planted_bug bug, const raft::peer_message& arriving, const core_actors& core,
           const storage::raft_log& disk);

} // namespace troupe::sim
