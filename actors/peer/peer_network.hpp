#pragma once

#include "actors/net/endpoint.hpp"
#include "actors/net/socket.hpp"
#include "actors/net/tls/tls_context.hpp"
#include "actors/peer/handles.hpp"
#include "actors/peer/link_core.hpp"
#include "actors/peer/link_filter.hpp"
#include "actors/peer/peer_counters.hpp"
#include "actors/peer/waiting_room.hpp"
#include "messages/clock.hpp"

#include <caf/actor_control_block.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::peer {

/// How one member takes part in the peer network.
struct peer_config {
  own_identity own;
  /// The newest run that is known of each other member, from the state; may be empty.
  std::map<member_id, member_run> known_runs;
  /// Whom this member was told of when it joined: they are reached beside those of the
  /// configuration in force, until one that names this member is committed.
  std::map<member_id, configured_member> introduced;
  /// Without TLS: loopback or a network that is trusted as the machine itself.
  std::vector<endpoint> listen;
  /// Required if a listener has TLS. Without it, only plaintext peer URLs are reached. With it,
  /// plaintext peer URLs are reached only if a listener is plaintext too.
  std::shared_ptr<tls::tls_context> tls;
  /// What a peer may announce at once; a connection with more ends. Above what any member sends,
  /// whatever requests it takes (128 MiB at most): an append holds at least one entry, and one that
  /// can never arrive would stop the cluster.
  std::size_t max_message_bytes = std::size_t{129} << 20;
  /// The same of who connects, before it has said who it is.
  std::size_t max_greeting_bytes = std::size_t{64} << 10;
  /// Bytes on their way to one peer, wherever they wait, above which messages to it are dropped.
  /// The one that reaches it may go beyond.
  std::uint64_t max_unconfirmed_bytes = std::uint64_t{16} << 20;
  waiting_room::limits newcomers;
  /// From the TCP connection to the first byte of a peer, TLS included.
  std::chrono::milliseconds newcomer_deadline{2000};
  /// How often a connection attempt begins anew while it lasts (`dialer`), and how long it lasts.
  std::chrono::milliseconds dial_interval{100};
  std::chrono::milliseconds dial_patience{1000};
  link_timing timing;
  /// Of all pauses.
  std::uint64_t seed = 0;
  std::shared_ptr<const clock> time;
  std::shared_ptr<peer_counters> counters = std::make_shared<peer_counters>();
  /// A hello was refused; from any thread, perhaps every few seconds. `by_peer`: the other end
  /// refused ours. With `removed` this member was removed from the cluster; with `older_boot` and
  /// `second_process` its data directory is not what it was.
  std::function<void(member_id peer, hello_refusal reason, bool by_peer)> refused;
  /// Null: links connect to all peers.
  std::shared_ptr<link_filter> filter = {};
  /// See `thread_config::inline_actors`.
  bool inline_actors = true;
  /// See `manager_host::status`.
  rejoin_status_v1 status = {};
  /// See `dialer::options`.
  std::string local_address = {};
};

/// The peer port of one member and its links to all others: an actor system of its own, with one
/// I/O thread for all connections, one thread for the door and one for each link's attempts to
/// connect. Several may live in one process.
class peer_network {
public:
  /// Binds; who connects waits until `start`. @throws std::system_error naming the address that
  /// cannot be bound.
  explicit peer_network(peer_config config);

  /// Ends all connections and returns when none of its actors runs any more.
  ~peer_network();

  peer_network(const peer_network&) = delete;
  peer_network& operator=(const peer_network&) = delete;

  /// As bound: with the ports that were chosen.
  const std::vector<endpoint>& addresses() const;

  /// Lets peers in, once. What they say goes to `member`. Links begin with the first
  /// `configuration_changed` that the manager gets from whoever knows it, and the listener is told
  /// of them. Both actors may end before the network, their system only after it.
  peer_manager_actor start(raft::peer_handle member, network_listener listener);

  /// What the network cannot go on without, once it has started. Nobody may hold these when it
  /// ends.
  std::vector<caf::strong_actor_ptr> vital() const;

  const peer_counters& counters() const;

  /// Of a process that has no member id yet: the peers whose links have reached its port, each with
  /// the member that it last dialed there. Thread-safe.
  std::map<member_id, member_id> dialed_by() const;

private:
  struct parts;
  std::unique_ptr<parts> parts_;
};

} // namespace troupe::peer
