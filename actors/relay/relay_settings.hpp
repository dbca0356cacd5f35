#pragma once

#include "actors/client/dial/address.hpp"
#include "actors/relay/cache/cache_config.hpp"
#include "actors/relay/feed/feed_config.hpp"
#include "actors/relay/forwarder.hpp"

#include <cstddef>
#include <memory>
#include <troupe/relay.hpp>
#include <vector>

/// Derives the settings of a relay's parts from a `relay_config` and the `memory_plan`.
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

/// Returns the size of the largest message that a client may send.
std::size_t max_message_bytes_of(const relay_config& config);

/// Returns the endpoints with their gRPC channels. @throws launch_error if a TLS file is unusable.
std::vector<upstream_endpoint> endpoints_of(const relay_config& config,
                                            const std::shared_ptr<clients::io_loop>& loop);

} // namespace troupe::relays
