#pragma once

#include "actors/diagnostics/console/cluster_report.hpp"
#include "messages/diagnostics_call.hpp"
#include "storage/auth/auth_state.hpp"

namespace troupe::console {

/// Returns the serialized ClusterStatus or ClusterLoad for what a call has collected.
blob diagnostics_response(const diagnostics_call& call, const cluster_report& report,
                          const local_sources& local, const auth::auth_state& auth);

} // namespace troupe::console
