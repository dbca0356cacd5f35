#pragma once

#include "actors/client/api/call_context.hpp"
#include "actors/client/recipes/wait_queue.hpp"

#include <troupe/recipes.hpp>

/// A work queue. An item is the key `<name>/<id>`, as in etcd's Go recipe, and its claim is the
/// leased key `__<name>/claims/<id>`. Go takes every key that starts with the name for an item.
namespace troupe::clients {

using claim_handler =
  std::function<void(const call_status&, const queue_entry& claim, const kv::entry& item)>;

/// Calls `done` when `lease` has claimed an item. The code is `not_found` if the lease is gone.
/// Waits through outages and compactions.
[[nodiscard]] limited_wait_ptr wait_for_item(connection& to, const std::string& name,
                                             lease_id lease, claim_handler done);

operation_ptr start(const call_context& on, const kv::enqueue&, completion<kv::enqueued> done);

} // namespace troupe::clients
