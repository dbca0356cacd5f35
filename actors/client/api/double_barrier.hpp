#pragma once

#include "actors/client/api/call_context.hpp"
#include "actors/client/recipes/wait_queue.hpp"

#include <troupe/recipes.hpp>

/// A double barrier with the keys of etcd's Go recipe. Each participant has a leased key under
/// `<name>/waiters/`. A put of `<name>/ready` opens the barrier for those that have arrived.
namespace troupe::clients {

/// Joins the barrier, and calls `done` when it opens, which is at the entry's `held_since`. The
/// code is `resource_exhausted` if it is full, and otherwise as for `wait_for_turn`.
[[nodiscard]] limited_wait_ptr wait_to_enter(connection& to, const std::string& name, int count,
                                             lease_id lease, turn_handler done);

/// Does not release the lease, which must be renewed meanwhile.
operation_ptr start(const call_context& on, const kv::leave_barrier&, completion<bool> done);

} // namespace troupe::clients
