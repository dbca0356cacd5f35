#pragma once

#include "actors/client/recipes/limited_wait.hpp"
#include "actors/client/transport/connection.hpp"

#include <limits>

/// The queue behind locks and elections, compatible with etcd's concurrency package. Each contender
/// puts the key `<name>/<lease in hex>` with its lease. The key that was created first holds.
/// See `lock_mode` for the contenders that can hold together.
namespace troupe::clients {

struct queue_entry {
  std::string key;
  std::int64_t create_revision = 0;
  /// The revision of the read that showed the entry to hold.
  std::int64_t held_since = 0;
};

using turn_handler = std::function<void(const call_status&, const queue_entry&)>;

/// How a contender shares a lock. Its key is `<name><group>/<lease in hex>`. It holds when all
/// earlier keys are in its group, and are fewer than `holders`.
struct lock_mode {
  static constexpr int unlimited = std::numeric_limits<int>::max();

  /// These two have the keys of etcd's Go `RWMutex`.
  static lock_mode reader() {
    return {"/read", unlimited};
  }

  static lock_mode writer() {
    return {"/write", 1};
  }

  static lock_mode semaphore(int permits) {
    return {"/permits/" + std::to_string(permits), permits};
  }

  std::string group = {};
  int holders = 1;
  /// If set, the key moves to this lease after it has joined. It joins with a lease of its own
  /// because only a revocation stops a delayed attempt to join, and this lease outlasts the lock.
  lease_id owner = {};
};

/// Returns the key of `lease` in the queue `name`.
std::string queue_key(const std::string& name, std::int64_t lease);

/// Joins the queue with `value`, and calls `done` when the entry holds. The code is `not_found`
/// if the entry or its lease was deleted meanwhile. Waits through outages: joining is a conditional
/// put, which is safe to repeat. An entry that exists keeps its place and its value. Canceling does
/// not leave the queue. Revoking the lease does, and also stops an attempt to join that is delayed.
[[nodiscard]] limited_wait_ptr wait_for_turn(connection& to, const std::string& name,
                                             std::int64_t lease, const std::string& value,
                                             turn_handler done, const lock_mode& mode = {});

/// Returns the transaction that deletes `entry`, unless its key has been created again.
wire::txn_request leave_queue(const queue_entry& entry);

/// Calls `done` with ok once `key` does not exist, or was deleted after the call began. If
/// `create_revision` is not 0, a key that was created at another revision counts as deleted. Waits
/// through outages and compactions, and fails only if the server refuses a call.
[[nodiscard]] operation_ptr wait_for_deletion(connection& to, const std::string& key,
                                              std::int64_t create_revision,
                                              std::function<void(const call_status&)> done);

/// Returns the request for the first entry of a queue.
wire::range_request first_in_queue(const std::string& name);

/// Reports the first entry of a queue: at the start, and whenever the entry or its value changes.
/// `first` has one pair, or none while the queue is empty. Continues through outages and
/// compactions. An entry that is first only briefly may be skipped. `on_end` is called if the
/// server refuses a call.
[[nodiscard]] operation_ptr
observe_queue(connection& to, const std::string& name,
              std::function<void(const wire::range_response& first)> on_change,
              std::function<void(const call_status&)> on_end);

} // namespace troupe::clients
