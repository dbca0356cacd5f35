#pragma once

#include "apps/troupectl/command.hpp"
#include "messages/proto/diagnostics.pb.h"

namespace troupe::ctl {

/// Returns the response of Diagnostics.Status. For etcd, it assembles one from
/// each member's Status and metrics. Adds a finding if the endpoints serve separate clusters.
/// @throws command_failed, call_failed
troupepb::ClusterStatus fetch_cluster_status(context& it);

} // namespace troupe::ctl
