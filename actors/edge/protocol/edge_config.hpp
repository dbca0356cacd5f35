#pragma once

#include "actors/admission/memory_plan.hpp"
#include "actors/admission/output_budget.hpp"
#include "actors/edge/protocol/connection_limits.hpp"
#include "actors/edge/protocol/http_rules.hpp"
#include "actors/edge/protocol/reconnect_gate.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>

namespace troupe {

namespace tls {
class tls_context;
}

/// How one edge serves its clients.
struct edge_config {
  connection_limits limits;
  http_rules http;

  /// Refuses gRPC clients, so that they use other members. Plain HTTP is still served.
  bool quarantined = false;
  /// Shared by the edges of a node. Never null.
  std::shared_ptr<reconnect_gate> reconnects = std::make_shared<reconnect_gate>();

  /// Distinguishes the edges of a node; `call_id::edge` of everything this edge hands on.
  std::uint32_t number = 0;

  /// Open connections, cut to what the process has descriptors for. At the limit the edge closes
  /// new ones at once, so that their clients try another endpoint.
  std::size_t max_connections = 65'536;

  /// At that limit, new connections wait instead, and those that have been idle longest are closed.
  bool closes_idle_connections = false;
  /// Bytes of unfinished requests and open streams over all connections, and as many of requests
  /// that are being executed; see `edge_shared`.
  std::size_t max_request_bytes_held = memory_plan::max_request_bytes_per_thread;
  /// Limits unsent responses; shared by all edges and watches of the node.
  std::shared_ptr<output_budget> output = std::make_shared<output_budget>();
  /// Edges of the process, this one included: they share the descriptors evenly. At least 1.
  std::size_t edges = 1;
  /// Connections accepted per tick, over all addresses: a crowd that comes back after a restart
  /// does not stop those who are served.
  std::size_t accepts_per_tick = 1'024;
  /// Period of the edge's own tick: deadlines are kept to this precision.
  std::chrono::milliseconds tick{50};

  /// Bytes handed to the socket at a time; the next piece follows when the last is nearly sent.
  std::size_t write_chunk_bytes = 32'768;
  /// A client that takes none of the bytes offered for so long is cut off.
  std::chrono::nanoseconds write_stall_timeout = std::chrono::seconds{30};
  /// The same while no more than this waits for it: somebody may look at what came first, and a
  /// machine may be moved.
  std::chrono::nanoseconds small_stall_timeout = std::chrono::minutes{5};
  std::size_t small_stall_bytes = 524'288;
  /// How often connections that are not read are asked whether their client has gone.
  std::chrono::nanoseconds hang_up_interval = std::chrono::seconds{2};
  /// How long a connection that we ended waits for the client to close its side.
  std::chrono::nanoseconds linger_timeout = std::chrono::seconds{2};
  /// What such a client may still send before it is cut off.
  std::size_t linger_bytes = 262'144;

  /// Required if a listener accepts TLS.
  std::shared_ptr<tls::tls_context> certificates;
  /// Passes the common name of a verified client certificate on with each call.
  bool client_cert_auth = false;
  /// A client certificate with alternative names must match the address that it comes from.
  bool checks_client_address = false;
  /// Threads that compute handshakes. At least 1.
  std::size_t tls_workers = 1;
  /// From accepting a connection to the end of its TLS handshake, without the time that it waits
  /// for a slot or a worker.
  std::chrono::nanoseconds handshake_timeout = std::chrono::seconds{10};
  /// The same with that time.
  std::chrono::nanoseconds handshake_total_timeout = std::chrono::minutes{1};
  /// Handshakes in progress. Further ones wait; see `tls_handshakes`.
  std::size_t max_handshakes = 512;
  /// While handshakes wait, one that has spent this long waiting for its client is ended.
  std::chrono::nanoseconds handshake_stall_timeout = std::chrono::seconds{2};
};

} // namespace troupe
