#include "actors/node/wiring/v2_handler.hpp"

#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <chrono>
#include <utility>

namespace troupe {

v2_http::handler_actor spawn_v2_handler(caf::actor_system& system, const node_config& config,
                                        const data_identity& identity, const core_actors& core,
                                        std::shared_ptr<const metrics::node_counters> counters,
                                        std::shared_ptr<const peer::peer_counters> peers,
                                        const std::shared_ptr<const clock>& time) {
  v2_http::handler_config settings{
    .edge = v2_edge,
    .cluster = identity.cluster,
    .member = {identity.member, config.name, std::move(counters), std::move(peers)},
    .auth = core.auth};
  const auto host = std::make_shared<v2_http::handler_host>(
    v2_http::handler_host{.core = {std::move(settings), time->unix_nanoseconds()},
                          .service = core.service,
                          .time = time,
                          .output = core.output});
  // As in the JSON gateway, a large listing takes long to write.
  auto handler = config.threads.detach_gateway
                   ? system.spawn<caf::detached>(v2_http::handler_behavior, host)
                   : system.spawn(v2_http::handler_behavior, host);
  caf::anon_send(core.applier, apply::follow_v2{handler});
  caf::anon_send(core.applier, apply::follow_members{handler});
  caf::anon_send(core.applier, apply::follow_auth{handler});
  caf::anon_send(core.service, service::follow_health{handler});
  return handler;
}

void end_v2_waits(const v2_http::handler_actor& handler, v2_http::wait_ending reason) {
  if (!handler)
    return;
  const caf::scoped_actor self{handler->home_system()};
  // After an error the waits end with their connections.
  self->request(handler, std::chrono::seconds{10}, v2_http::end_waits{reason})
    .receive([](bool) {}, [](const caf::error&) {});
}

} // namespace troupe
