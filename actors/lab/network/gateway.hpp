#pragma once

#include "actors/lab/core/node_host.hpp"

#include <caf/actor.hpp>
#include <caf/atom.hpp>
#include <caf/message.hpp>
#include <functional>
#include <string>

namespace troupe::lab::detail {

struct definition;

/// Asks a gateway for its identity, a string.
using identify_atom = caf::atom_constant<caf::atom("identify")>;

/// Names a node and its experiment, such as "node2 of paxos (node1, node2, node3)".
std::string identity_of(const definition& experiment, node_id node);

/// The same with a hash of the fields of all messages, on which connected processes must agree.
std::string network_identity_of(const definition& experiment, node_id node);

/// Returns the message that carries a packet to a gateway.
caf::message to_message(packet outgoing);

/// Spawns the hidden actor that a process publishes. It answers `identify_atom`, and passes packets
/// to `receive` without checking their node ids. It is dynamically typed, and its messages have
/// only CAF's own types, so that a process of any experiment can ask for its identity.
caf::actor spawn_gateway(caf::actor_system& system, std::string identity,
                         std::function<void(const packet&)> receive);

} // namespace troupe::lab::detail
