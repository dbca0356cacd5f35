#pragma once

#include "actors/node/data/restored_directory.hpp"
#include "apps/troupectl/command.hpp"
#include "apps/troupectl/migrate/fence.hpp"

namespace troupe::ctl {

/// Makes one member's data directory from an etcd that keeps serving, and leaves etcd fenced. Every
/// member of `order.initial_cluster` needs such a process at the same time. The caller has called
/// `keep_signals`.
/// @throws command_failed, whose text says whether etcd is fenced.
restored_directory migrate_live(context& it, const restore_order& order);

/// Returns etcd's alarms. Their calls are repeated during a short outage.
alarm_set alarms_of(client& cluster);

/// Returns the indented command line that lifts the fence, without a password.
std::string lift_fence_command(context& it);

} // namespace troupe::ctl
