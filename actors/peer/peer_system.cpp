#include "actors/peer/peer_system.hpp"

#include "actors/scheduler/multiplexer.hpp"
#include "actors/scheduler/random_node_id.hpp"
#include "messages/type_ids.hpp"

#include <caf/io/middleman.hpp>

namespace troupe::peer {

peer_system_config::peer_system_config(bool inline_actors) {
  if (inline_actors)
    inlining::use_multiplexer(*this, inlining::thread_kind::peer_io);
  else
    load<caf::io::middleman, caf::io::network::default_multiplexer>();
  load<random_node_id>();
  register_messages(*this);
  set("scheduler.policy", caf::atom("sharing"));
  set("scheduler.max-threads", std::size_t{1});
  set("middleman.workers", std::size_t{0});
  set("middleman.attach-utility-actors", true);
  // Links and sessions judge silence themselves: these would end every connection that is in its
  // handshake at a tick, and slow ones in the middle of a message.
  set("middleman.heartbeat-interval", caf::timespan{0});
  set("middleman.connection-timeout", caf::timespan{0});
}

caf::io::network::default_multiplexer& multiplexer_of(caf::actor_system& system) {
  return static_cast<caf::io::network::default_multiplexer&>(system.middleman().backend());
}

} // namespace troupe::peer
