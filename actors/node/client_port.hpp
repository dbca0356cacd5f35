#pragma once

#include "actors/api/edge/listener.hpp"
#include "actors/runtime/port/unix_socket.hpp"
#include "messages/clock.hpp"

#include <chrono>
#include <memory>
#include <span>
#include <vector>

namespace troupe {

struct core_actors;
struct listen_address;
struct node_config;

namespace tls {
class tls_context;
}

namespace metrics {
class node_metrics;
}

/// Where clients connect. Its edges have actor systems of their own, so that no client delays the
/// peers; all of them listen on the same addresses, but for one that has nothing but pages.
class client_port {
public:
  client_port();
  client_port(const client_port&) = delete;
  client_port& operator=(const client_port&) = delete;
  ~client_port();

  /// Connections wait until `serve`. Ports that were left open in `config` are filled in.
  /// @throws std::system_error where an address cannot be had; tls::tls_error.
  void listen(node_config& config);

  /// @param in_service Otherwise the member is quarantined and refuses gRPC connections.
  /// @throws tls::tls_error if a self-signed certificate cannot be used.
  void serve(const node_config& config, const core_actors& actors, metrics::node_metrics& metrics,
             const std::shared_ptr<const clock>& time, bool in_service);

  /// Lets calls end for as long as `drain`; returns when no client is connected any more. An answer
  /// that comes later goes nowhere.
  void end(std::chrono::milliseconds drain);

  /// Ends its actor systems: a message to an edge that is gone still needs the edge's.
  /// @pre whoever was introduced to an edge has ended.
  void release();

private:
  struct edge_system;

  /// Gives each element of `edges` a listener for each of `addresses`.
  void bind(std::vector<listen_address>& addresses, listener_mode mode,
            std::span<std::vector<listener>> edges);
  void load_certificates(const node_config& config);

  /// Null without TLS listeners. Outlives a restart within the process, with its last good files.
  std::shared_ptr<tls::tls_context> certificates_;
  std::vector<socket_file> socket_files_;
  std::vector<std::vector<listener>> listeners_of_edge_;
  std::vector<listener> listeners_for_metrics_;
  std::vector<std::unique_ptr<edge_system>> edges_;
};

} // namespace troupe
