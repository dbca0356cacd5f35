#pragma once

#include "actors/node/node_config.hpp"
#include "actors/node/data/opened_data.hpp"
#include "actors/node/wiring/supervisor.hpp"
#include "actors/peer/peer_network.hpp"
#include "messages/clock.hpp"
#include "messages/peer.hpp"

#include <map>
#include <memory>
#include <string>

namespace troupe {

/// Whether a member must not go on whose hello another one refused for this: what it would promise
/// next could contradict what it, or who had its identity before, has promised.
bool ends_member(hello_refusal reason);

/// What the operator does about a member whose hello was refused.
/// @param data_dir the member's.
std::string advice_on(hello_refusal reason, const std::string& data_dir);

/// Binds the peer port. `introduced` are those that this member was told of when it joined. A
/// refusal that ends the member is reported to `ends`, as its removal or as a failure; what to do
/// about another is logged once for each peer and reason.
/// @throws std::system_error, as `peer::peer_network` does.
std::unique_ptr<peer::peer_network>
open_peer_network(const node_config& config, const opened_data& data,
                  std::shared_ptr<tls::tls_context> certificates, std::shared_ptr<const clock> time,
                  std::shared_ptr<peer::peer_counters> counters,
                  std::map<member_id, configured_member> introduced,
                  std::shared_ptr<failure_relay> ends, std::shared_ptr<peer::link_filter> filter,
                  std::vector<std::uint64_t> founded_with);

/// Serves `status` on the peer port for a process that is no member yet. It accepts no hello.
/// @throws std::system_error
std::unique_ptr<peer::peer_network>
open_waiting_port(const node_config& config, rejoin_status_v1 status,
                  std::shared_ptr<tls::tls_context> certificates,
                  std::shared_ptr<const clock> time);

} // namespace troupe
