#pragma once

#include "actors/api/service/service_actor.hpp"
#include "actors/node/data/opened_data.hpp"
#include "actors/peer/peer_manager.hpp"
#include "actors/raft/member.hpp"
#include "actors/sim/cluster/letters.hpp"

#include <caf/actor_system.hpp>
#include <functional>
#include <map>

namespace troupe::sim {

/// Takes a letter that leaves a member.
using letter_sink = std::function<void(member_id to, letter what)>;

/// The peer network of a simulated member: the product's own manager, whose links are no
/// connections but hand every letter to `send`. Ends with `end_peers`.
/// @param introduced whom the member was told of when it joined.
peer::peer_manager_actor spawn_peers(caf::actor_system& system, const opened_data& data,
                                     std::map<member_id, configured_member> introduced,
                                     const raft::member_actor& member, const letter_sink& send);

/// The near end of a connection that the member `from` has opened: takes what goes back over it.
peer::session_handle spawn_session(caf::actor_system& system, member_id from,
                                   const letter_sink& send);

/// What a manager knows; null before its first step and after its last. Only between two steps.
peer::manager_state* state_of(const peer::peer_manager_actor& manager);

/// The client port: hands every answer to `answer`.
service::edge_face spawn_edge(caf::actor_system& system,
                              const std::function<void(const rpc_answers&)>& answer);

} // namespace troupe::sim
