#pragma once

#include "actors/net/port/tcp_socket.hpp"
#include "actors/node/wiring/client_port.hpp"
#include "actors/node/wiring/ticker.hpp"
#include "actors/relay/access/upstream_authority.hpp"
#include "actors/relay/cache_link.hpp"
#include "actors/relay/endpoint_sync.hpp"
#include "actors/relay/feed/feed.hpp"
#include "actors/relay/forwarder.hpp"
#include "actors/relay/leases/keep_alive_actor.hpp"
#include "actors/relay/relay_service.hpp"
#include "actors/watch/remote/remote_port.hpp"
#include "actors/watch/watcher/subscriber_set.hpp"
#include "storage/auth/shared_auth_state.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <chrono>
#include <memory>
#include <string>
#include <troupe/relay.hpp>
#include <vector>

namespace troupe::relays {

/// The ports, actors and upstream connections of a running relay. It is created, used and destroyed
/// on the loop, except where noted.
class relay_parts {
public:
  /// `config` has passed `check_config`.
  relay_parts(relay_config config, std::shared_ptr<clients::io_loop> loop,
              std::shared_ptr<watch::subscriber_set> subscribers);

  /// Stops whatever `start` has started.
  ~relay_parts();

  relay_parts(const relay_parts&) = delete;
  relay_parts& operator=(const relay_parts&) = delete;

  /// Opens the ports and starts to connect. Returns the configuration with the chosen ports.
  /// @throws launch_error, tls::tls_error or std::system_error
  relay_config start();

  /// Closes the client port, and gives open calls at most `timeout` to end. The loop keeps serving
  /// them, so call this on another thread.
  void drain(std::chrono::milliseconds timeout);

  /// Returns whether the relay is healthy. Blocks, so call this on another thread.
  bool is_healthy();

private:
  void reserve_subscription_ports();
  void connect_upstream();
  void sync_endpoints(const synced_urls& urls);
  void spawn_keep_alives();
  void spawn_actors();
  void introduce(const service::edge_joined& edge);
  void on_ready(const feed_actors& source);
  void on_update(feed_update update);
  void on_new_stream();
  void on_reset(const std::string& reason);
  void open_subscription_port(const feed_actors& source);

  relay_config config_;
  std::shared_ptr<clients::io_loop> loop_;
  std::string id_;
  node_config port_config_;
  std::shared_ptr<const clock> time_;
  std::shared_ptr<output_budget> output_;
  std::shared_ptr<metrics::node_metrics> metrics_;
  client_port port_;
  std::unique_ptr<caf::actor_system_config> system_config_;
  std::unique_ptr<caf::actor_system> system_;

  std::unique_ptr<endpoint_monitor> endpoints_;
  /// Has the relay's user and certificate. Only the feed, the cache and `sync_` use it.
  std::unique_ptr<clients::connection> own_connection_;
  /// Has no identity. It carries every call that is made for a client.
  std::unique_ptr<clients::connection> callers_connection_;
  std::unique_ptr<endpoint_sync> sync_;
  std::unique_ptr<feed> feed_;
  bool was_following_ = false;
  std::shared_ptr<cache_link> cache_link_;
  std::unique_ptr<upstream_authority> authority_;
  /// An empty state that is replaced whenever the upstream's may have changed.
  std::shared_ptr<auth::shared_auth_state> auth_epoch_ =
    std::make_shared<auth::shared_auth_state>();
  std::shared_ptr<forwarder> forwarder_;
  std::shared_ptr<upstream_streams> renewal_streams_;
  std::shared_ptr<keep_alive_counters> keep_alive_counters_ =
    std::make_shared<keep_alive_counters>();
  service::answer_router router_;

  cache_actor cache_;
  relay_service_actor service_;
  keep_alive_actor keep_alives_;
  service::http_pages_actor pages_;
  gateway::gateway_actor gateway_;
  supervisor_actor supervisor_;
  /// These and their ticker, in the order in which they end.
  std::vector<caf::strong_actor_ptr> actors_;

  std::shared_ptr<watch::subscriber_set> subscribers_;
  /// Hold the subscription ports, which accept connections only while the feed is ready.
  std::vector<unique_socket> reserved_ports_;
  std::unique_ptr<watch::remote_port> subscription_port_;
};

} // namespace troupe::relays
