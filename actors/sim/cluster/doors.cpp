#include "actors/sim/cluster/doors.hpp"

#include "actors/raft/forward.hpp"

#include <caf/actor_cast.hpp>
#include <memory>
#include <utility>

namespace troupe::sim {

namespace {

using peer::peer_link_actor;

peer_link_actor::behavior_type link(peer_link_actor::pointer self,
                                    const std::function<void(letter)>& send) {
  return raft::each_message<any_peer_message>::behavior<peer_link_actor>(
    [=](const auto& message) { send(message); },
    // A simulated link has no handshake: the cluster checks the sender on delivery.
    [](const tick&) {}, [](const hello_v1&) {}, [](const hello_refused_v1&) {},
    [](const features_v1&) {}, [](const pong_v1&) {}, [](const status_request_v1&) {},
    [](const status_report_v1&) {}, [](const status_details_v1&) {}, [](const link_found&) {},
    [=](const peer::end_peers&) { self->quit(); });
}

peer_link_actor spawn_link(caf::actor_system& system, member_id to, const letter_sink& send) {
  std::function<void(letter)> to_it = [=](letter what) { send(to, std::move(what)); };
  return system.spawn(link, to_it);
}

peer::session_handle::behavior_type session(peer::session_handle::pointer self,
                                            const peer_link_actor& back) {
  return {[=](const peer::end_session&) {
            self->send(back, peer::end_peers{});
            self->quit();
          },
          [=](const peer::say_back& answer) { raft::forward(self, back, answer.what); }};
}

service::edge_face::behavior_type edge(service::edge_face::pointer,
                                       const std::function<void(const rpc_answers&)>& answer) {
  return {[=](const rpc_answers& answers) { answer(answers); }};
}

} // namespace

peer::peer_manager_actor spawn_peers(caf::actor_system& system, const opened_data& data,
                                     std::map<member_id, configured_member> introduced,
                                     const raft::member_actor& member, const letter_sink& send) {
  auto host = std::make_shared<peer::manager_host>();
  host->own = {data.identity.cluster, data.identity.member, data.hard.boot, data.incarnation,
               data.features};
  host->runs = data.runs;
  host->introduced = std::move(introduced);
  host->listener = caf::actor_cast<peer::network_listener>(member);
  host->counters = std::make_shared<peer::peer_counters>();
  host->start_link = [&system, send](const peer::peer_manager_actor&, member_id to, const hello_v1&,
                                     const std::vector<std::string>&) {
    return spawn_link(system, to, send);
  };
  auto manager =
    system.spawn(peer::manager_behavior, std::shared_ptr<const peer::manager_host>{host});
  // Whom it was introduced to it reaches at once.
  caf::anon_send(manager, tick{});
  return manager;
}

peer::session_handle spawn_session(caf::actor_system& system, member_id from,
                                   const letter_sink& send) {
  return system.spawn(session, spawn_link(system, from, send));
}

peer::manager_state* state_of(const peer::peer_manager_actor& manager) {
  auto* actor = dynamic_cast<peer::peer_manager_actor::stateful_base<peer::manager_state>*>(
    caf::actor_cast<caf::abstract_actor*>(manager));
  bool runs = actor && !actor->getf(caf::abstract_actor::is_terminated_flag) && actor->state.rules;
  return runs ? &actor->state : nullptr;
}

service::edge_face spawn_edge(caf::actor_system& system,
                              const std::function<void(const rpc_answers&)>& answer) {
  return system.spawn(edge, answer);
}

} // namespace troupe::sim
