#pragma once

#include "actors/node/node_config.hpp"
#include "apps/troupe/options/discovery_options.hpp"

namespace troupe {

/// Registers the member in a discovery service by etcd's v3 protocol, waits for the others, and
/// sets the initial cluster and the cluster token of `config`. Retries for as long as the service
/// is unavailable. The token appears in no log line and no error.
/// @throws launch_error if the registry has no valid size or no place for this member, or the
/// login fails; dial::bad_tls_file.
void discover_by_service(const options::discovery_service& service, node_config& config);

} // namespace troupe
