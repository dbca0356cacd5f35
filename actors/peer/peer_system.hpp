#pragma once

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/io/basp_broker.hpp>
#include <caf/io/network/default_multiplexer.hpp>

namespace troupe::peer {

/// Of an actor system that speaks CAF's protocol between members, over connections of our own.
struct peer_system_config : caf::actor_system_config {
  /// With `inline_actors`, the I/O thread runs the idle actors that a peer's message wakes.
  explicit peer_system_config(bool inline_actors = false);
};

/// CAF's broker for its protocol, without what that keeps for ever for each process it hears of: an
/// actor that asks there for a service which no member uses.
class peer_broker final : public caf::io::basp_broker {
public:
  using basp_broker::basp_broker;

  void learned_new_node_directly(const caf::node_id&, bool) override {}
  void learned_new_node_indirectly(const caf::node_id&) override {}
};

/// The I/O loop of such a system.
caf::io::network::default_multiplexer& multiplexer_of(caf::actor_system& system);

} // namespace troupe::peer
