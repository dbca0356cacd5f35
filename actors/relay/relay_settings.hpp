#pragma once

#include "actors/client/dial/address.hpp"
#include "actors/relay/cache/cache_config.hpp"
#include "actors/relay/feed/feed_config.hpp"
#include "actors/relay/forwarder.hpp"

#include <cstddef>
#include <memory>
#include <troupe/relay.hpp>
#include <vector>

/// Derives the settings of a relay's parts from a `relay_config`.
///
/// In sixteenths of the memory budget: the ring 2, the range cache 3, output to clients 3,
/// keep-alives 1, forwarded calls 2, their expected responses 1, catch-ups 1, and the feed's
/// backlog
/// 1. The rest is left for requests that are being received, connections and upstream buffers.
namespace troupe::relays {

/// Parses `config.endpoints`.
std::vector<dial::address> addresses_of(const relay_config& config);

/// @throws launch_error
void check_config(const relay_config& config);

/// Returns the settings of the client port, the gateway and the pages, which a member has too.
node_config port_config_of(const relay_config& config);

feed_config feed_config_of(const relay_config& config);
cache_config cache_config_of(const relay_config& config);
forwarder_config forwarder_config_of(const relay_config& config);

/// Returns `keep_alive_host::max_bytes`.
std::size_t keep_alive_bytes_of(const relay_config& config);

/// Returns the limit of the `output_budget`.
std::size_t output_bytes_of(const relay_config& config);

/// Returns `edge_config::max_request_bytes_held`.
std::size_t request_bytes_of(const relay_config& config);

/// Returns the size of the largest message that a client may send.
std::size_t max_message_bytes_of(const relay_config& config);

/// Returns the endpoints with their gRPC channels. @throws launch_error if a TLS file is unusable.
std::vector<upstream_endpoint> endpoints_of(const relay_config& config,
                                            const std::shared_ptr<clients::event_loop>& loop);

} // namespace troupe::relays
