#pragma once

#include "actors/client/dial/srv_records.hpp"
#include "actors/node/node_config.hpp"

#include <troupe/relay.hpp>

namespace troupe {

/// Replaces the initial cluster of `config` with the members in the SRV records, and its advertised
/// peer URL with that of its own record, from which its id is derived.
///
/// Each member, this one too, is named "host:port" until it publishes its own name. The first log
/// entry is part of the state hash, so it must be the same on all members.
/// @throws launch_error, dial::srv_error; `config` is then unchanged.
void discover_by_srv(const dial::srv_domain& where, node_config& config);

/// Replaces the endpoints of a relay with the client URLs in the SRV records. Unless `insecure` is
/// set, it skips those without TLS, and without a CA file requires certificates for the domain. If
/// all are skipped, the relay keeps its endpoints.
/// @throws dial::srv_error, or launch_error if it then has none.
void discover_endpoints(const dial::srv_domain& where, bool insecure, relay_config& config);

} // namespace troupe
