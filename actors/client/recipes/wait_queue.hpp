#pragma once

#include "actors/client/transport/connection.hpp"

/// The queue behind locks and elections, compatible with etcd's concurrency package. Each contender
/// puts the key `<name>/<lease in hex>` with its lease. The key that was created first holds.
namespace troupe::clients {

struct queue_entry {
  std::string key;
  std::int64_t create_revision = 0;
  /// The revision of the read that showed the entry to be first.
  std::int64_t held_since = 0;
};

/// Returns the key of `lease` in the queue `name`.
std::string queue_key(const std::string& name, std::int64_t lease);

/// Joins the queue with `value`, and calls `done` when the entry is first. The code is `not_found`
/// if the entry or its lease was deleted meanwhile. Waits through outages: joining is a conditional
/// put, which is safe to repeat. An entry that exists keeps its place and its value. Canceling does
/// not leave the queue. Revoking the lease does, and also stops an attempt to join that is delayed.
[[nodiscard]] operation_ptr
wait_for_turn(connection& to, const std::string& name, std::int64_t lease, const std::string& value,
              std::function<void(const call_status&, const queue_entry&)> done);

/// Returns the transaction that deletes `entry`, unless its key has been created again.
pb::TxnRequest leave_queue(const queue_entry& entry);

/// Calls `done` with ok once `key` does not exist, or was deleted after the call began. If
/// `create_revision` is not 0, a key that was created at another revision counts as deleted. Waits
/// through outages and compactions, and fails only if the server refuses a call.
[[nodiscard]] operation_ptr wait_for_deletion(connection& to, const std::string& key,
                                              std::int64_t create_revision,
                                              std::function<void(const call_status&)> done);

/// Returns the request for the first entry of a queue.
pb::RangeRequest first_in_queue(const std::string& name);

/// Reports the first entry of a queue: at the start, and whenever the entry or its value changes.
/// `first` has one pair, or none while the queue is empty. Continues through outages and
/// compactions. An entry that is first only briefly may be skipped. `on_end` is called if the
/// server refuses a call.
[[nodiscard]] operation_ptr
observe_queue(connection& to, const std::string& name,
              std::function<void(const pb::RangeResponse& first)> on_change,
              std::function<void(const call_status&)> on_end);

} // namespace troupe::clients
