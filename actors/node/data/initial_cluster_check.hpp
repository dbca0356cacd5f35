#pragma once

#include "actors/node/data/opened_data.hpp"

namespace troupe {

/// Checks whether --initial-cluster lists more members than the directory's cluster ever had. The
/// flag has no effect then, and each listed member may be serving a cluster of its own. Call this
/// before the boot count is raised.
/// @throws storage_error `data_foreign` at the first start of a restored or migrated directory.
/// Later starts log a warning if the member is alone.
void check_initial_cluster(const opened_data& data, const node_config& config);

} // namespace troupe
