#pragma once

#include "actors/client/dial/srv_records.hpp"
#include "actors/net/port/host_and_port.hpp"

#include <chrono>
#include <functional>
#include <vector>

namespace troupe {

struct tcp_gateway_config {
  host_and_port listen;
  /// Not empty. `tls` is not used: the gateway passes TLS through.
  std::vector<dial::srv_endpoint> endpoints;
  /// For this long after a failure, an endpoint is tried only after all others.
  std::chrono::nanoseconds retry_delay{};
};

/// Forwards each TCP connection to one of the endpoints, on this thread, until SIGINT or SIGTERM.
/// A connection holds one buffer per direction, so a slow receiver slows its sender down.
/// @throws std::runtime_error if it cannot listen, or if an endpoint is its own address.
void run_tcp_gateway(const tcp_gateway_config& config, const std::function<void()>& on_ready);

} // namespace troupe
