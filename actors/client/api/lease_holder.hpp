#pragma once

#include "actors/client/api/call_context.hpp"
#include "actors/client/recipes/wait_queue.hpp"

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <troupe/coordination.hpp>

namespace troupe::clients {

/// A lease, or a lease with the first place in a queue.
struct hold_request {
  hold_request(const kv::grant& request) : ttl{request.ttl}, margin{request.margin} {}

  hold_request(const kv::lock& request)
      : ttl{request.ttl}, queue{request.name}, max_wait{request.max_wait} {}

  hold_request(const kv::campaign& request)
      : ttl{request.ttl}, queue{request.name}, value{request.value}, max_wait{request.max_wait} {}

  std::chrono::seconds ttl;
  std::chrono::milliseconds margin{0};
  std::optional<std::string> queue;
  std::string value;
  std::chrono::milliseconds max_wait = kv::forever;
};

struct hold_handlers {
  /// `place` is empty if no queue was asked for.
  std::function<void(const kv::granted& lease, const kv::acquired& place)> on_acquired;
  /// The lease does not expire before this time. Called first, and with each renewal.
  std::function<void(time_point valid_until)> on_extended;
  /// The last callback, and the only one that may destroy the holder: the request failed, or what
  /// it acquired is lost. `contended` is set if another holder outlasted `max_wait`.
  std::function<void(const kv::error& reason, bool contended)> on_end;
};

/// Grants a lease, keeps it alive, and acquires a lock with it if asked to. Destroying the holder
/// leaves the lease to expire.
class lease_holder {
public:
  lease_holder(const call_context& on, hold_request request, hold_handlers handlers);

  lease_holder(const lease_holder&) = delete;
  lease_holder& operator=(const lease_holder&) = delete;

  /// Returns 0 until the lease is granted.
  lease_id lease() const {
    return lease_.id;
  }

  /// Calls `on_end`.
  void end(const kv::error& reason, bool contended = false);

private:
  void on_granted(const pb::LeaseGrantResponse& response, time_point sent);
  /// `renewed` is when the grant or the last renewal was sent.
  void start_holding(time_point renewed);
  void extend(time_point valid_until);
  void on_turn(const call_status& status, const queue_entry& entry);
  void on_lease_lost(const call_status& status);
  void check_for_other_holder();
  /// Revokes the lease, which leaves the queue, and then ends.
  void give_up(const kv::error& reason, bool contended = false);

  call_context on_;
  hold_request request_;
  hold_handlers handlers_;
  kv::granted lease_;
  operation_ptr renewals_;
  operation_ptr margin_timer_;
  /// The grant, its first renewal, the wait for the turn, the wait for the key's deletion, or the
  /// revocation.
  operation_ptr step_;
  /// The timer for `max_wait`, or the read that follows it.
  operation_ptr wait_limit_;
};

} // namespace troupe::clients
