#pragma once

#include "actors/node/data/data_directory.hpp"
#include "actors/node/node_config.hpp"
#include "messages/membership.hpp"

#include <optional>
#include <string>

namespace troupe {

/// Checks whether --initial-cluster lists more members than the directory's cluster ever had. The
/// flag has no effect then, and each listed member may be serving a cluster of its own.
/// @returns a warning if the member is alone after its peers were removed.
/// @throws storage_error `data_foreign` if the member has never had a peer, or before the first
/// start of a restored or migrated directory.
std::optional<std::string> check_initial_cluster(const node_config& config,
                                                 const data_identity& identity,
                                                 const configuration& stored, bool has_started);

} // namespace troupe
