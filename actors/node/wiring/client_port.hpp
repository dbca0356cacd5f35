#pragma once

#include "actors/admission/output_budget.hpp"
#include "actors/api/gateway/gateway_actor.hpp"
#include "actors/api/v2/handler_actor.hpp"
#include "actors/diagnostics/http_pages.hpp"
#include "actors/edge/edge_actor.hpp"
#include "actors/edge/sockets/listener.hpp"
#include "actors/net/port/unix_socket.hpp"
#include "actors/node/wiring/supervisor.hpp"
#include "actors/runtime/routing/answer_router.hpp"
#include "messages/clock.hpp"

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace troupe {

struct listen_address;
struct node_config;

namespace tls {
class tls_context;
}

/// The actors behind a client port, which belong to a member or to a relay.
struct client_port_backend {
  call_sink calls;
  service::http_pages_actor pages;
  /// Null: JSON is not served.
  gateway::gateway_actor gateway;
  supervisor_actor supervisor;
  std::shared_ptr<output_budget> output;
  /// Introduces an edge to every actor that answers calls.
  std::function<void(const service::edge_joined&)> introduce;
  /// The port refuses gRPC connections.
  bool quarantined = false;
  /// The share `memory_plan::requests`, for all I/O threads together.
  std::size_t request_bytes = 0;
  /// Null: the v2 API is not served.
  v2_http::handler_actor v2 = {};
  /// Why it is not served, for the 404. It must need no escapes in JSON.
  std::string v2_refusal = {};
};

/// Returns whether the TLS listeners require a client certificate.
bool verifies_clients(const node_config& config);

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

  /// @throws tls::tls_error if a self-signed certificate cannot be used.
  void serve(const node_config& config, const client_port_backend& actors,
             metrics::node_metrics& metrics, const std::shared_ptr<const clock>& time);

  /// Lets calls end for as long as `drain`; returns when no client is connected any more. An answer
  /// that comes later goes nowhere.
  void end(std::chrono::milliseconds drain);

  /// Ends its actor systems: a message to an edge that is gone still needs the edge's.
  /// @pre whoever was introduced to an edge has ended.
  void release();

private:
  struct edge_system;

  /// Gives each element of `edges` a listener for each of `addresses`. Of those, only the ones that
  /// `config` selects get `mode.serves_console`.
  void bind(const node_config& config, std::vector<listen_address>& addresses, listener_mode mode,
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
