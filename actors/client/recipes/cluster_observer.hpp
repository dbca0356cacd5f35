#pragma once

#include "actors/client/transport/connection.hpp"

namespace troupe::clients {

/// Reads the members, sorted by id, and the leader once. If the current endpoint knows no leader,
/// it asks the others. Without a leader, the list of members may be stale.
[[nodiscard]] operation_ptr
read_cluster(connection& to, time_point deadline,
             std::function<void(const call_status&, const kv::cluster_status&)> done);

/// Polls the cluster every `interval`, and reports the first view and each one that differs from
/// the last. Terms never go back. `on_end` is called if the server refuses a call.
[[nodiscard]] operation_ptr
observe_cluster(connection& to, std::chrono::nanoseconds interval,
                std::function<void(const kv::cluster_status&)> on_change,
                std::function<void(const call_status&)> on_end);

/// Transfers leadership to `target`. Only the leader accepts that, so the code is
/// `failed_precondition` if no endpoint is the leader.
[[nodiscard]] operation_ptr move_leader(connection& to, std::uint64_t target, time_point deadline,
                                        std::function<void(const call_status&)> done);

} // namespace troupe::clients
