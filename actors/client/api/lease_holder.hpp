#pragma once

#include "actors/client/api/call_context.hpp"
#include "actors/client/recipes/wait_queue.hpp"

#include <chrono>
#include <functional>
#include <string>
#include <troupe/recipes.hpp>

namespace troupe::clients {

/// A lease, and what to acquire with it.
struct hold_request {
  enum class kind : std::uint8_t { lease, lock, barrier, item };

  hold_request(const kv::grant& request)
      : ttl{request.ttl}, margin{request.margin}, may_renew{request.may_renew},
        lease{request.lease} {}

  hold_request(const kv::lock& request) : hold_request{request, kind::lock} {
    lease = request.lease;
  }

  hold_request(const kv::claim& request) : hold_request{request, kind::item} {}

  hold_request(const kv::campaign& request) : hold_request{request, kind::lock} {
    value = request.value;
    lease = request.lease;
  }

  hold_request(const kv::read_lock& request)
      : hold_request{request, kind::lock, lock_mode::reader()} {}

  hold_request(const kv::write_lock& request)
      : hold_request{request, kind::lock, lock_mode::writer()} {}

  hold_request(const kv::semaphore& request)
      : hold_request{request, kind::lock, lock_mode::semaphore(request.permits)} {}

  hold_request(const kv::enter_barrier& request)
      : hold_request{request, kind::barrier, {.holders = request.count}} {}

  kind what = kind::lease;
  std::chrono::seconds ttl;
  std::chrono::milliseconds margin{0};
  std::function<bool()> may_renew;
  /// An existing lease to use.
  lease_id lease;
  std::string name;
  std::string value;
  /// For a barrier, `holders` is its count.
  lock_mode mode;
  std::chrono::milliseconds max_wait = kv::forever;
  /// See `kv::call_options`.
  std::optional<std::chrono::milliseconds> timeout;

private:
  template <class Request>
  hold_request(const Request& request, kind what, lock_mode mode = {})
      : what{what}, ttl{request.ttl}, name{request.name}, mode{std::move(mode)},
        max_wait{request.max_wait} {}
};

/// The fields of the results of locks, barriers and claims.
struct hold_result : kv::entered {
  kv::entry item = {};
  /// See `lease_holder::release_request`.
  kv::release release = {};

  kv::claimed claim() const {
    return {*this, item};
  }
};

struct hold_handlers {
  /// `place` has only `lease` and `release` if only a lease was asked for.
  std::function<void(const kv::granted& lease, const hold_result& place)> on_acquired;
  /// The lease does not expire before this time. Called first, and with each renewal.
  std::function<void(time_point valid_until)> on_extended;
  /// The last callback, and the only one that may destroy the holder: the request failed, or what
  /// it acquired is lost. `contended` is set if it still had to wait after `max_wait`.
  std::function<void(const kv::error& reason, bool contended)> on_end;
};

/// Grants or adopts a lease, keeps it alive, and acquires what was requested with it. Destroying
/// the holder leaves the lease to expire.
class lease_holder {
public:
  lease_holder(const call_context& on, hold_request request, hold_handlers handlers);

  lease_holder(const lease_holder&) = delete;
  lease_holder& operator=(const lease_holder&) = delete;

  /// Returns 0 until the lease is granted.
  lease_id lease() const {
    return lease_.id;
  }

  const hold_request& request() const {
    return request_;
  }

  /// Returns what undoes the hold so far. It has a key for a lock on an existing lease.
  const kv::release& release_request() const {
    return release_;
  }

  std::chrono::milliseconds margin() const {
    return std::min(bounded(request_.margin), bounded(lease_.ttl) / 3);
  }

  /// Returns the grant if it is in progress. It then calls `on_granted`, with 0 after a failure,
  /// and no longer uses the holder.
  operation_ptr take_grant(std::function<void(lease_id)> on_granted);

  /// Calls `on_end`.
  void end(const kv::error& reason, bool contended = false);

private:
  void grant(std::chrono::seconds ttl);
  void on_granted(const wire::lease_response& response, time_point sent);
  /// `renewed` is when the grant or the last renewal was sent.
  void start_holding(time_point renewed);
  void keep(lease_id lease, time_point valid_until);
  void on_renewed(const wire::lease_response& response, time_point valid_until);
  void acquire();
  void extend(time_point valid_until);
  /// Ends a lock whose lease has outlived a restore. May destroy the holder.
  void check_history(const wire::response_header& renewal);
  limited_wait_ptr start_wait();
  void on_turn(const call_status& status, const queue_entry& entry, const kv::entry& item = {});
  void on_lease_lost(const call_status& status);
  /// Revokes the lease, which leaves the queue, and then ends.
  void give_up(const kv::error& reason, bool contended = false);

  call_context on_;
  hold_request request_;
  hold_handlers handlers_;
  kv::granted lease_;
  kv::release release_;
  cluster_id cluster_;
  /// The highest that the holder has seen.
  std::int64_t revision_ = 0;
  operation_ptr revision_read_;
  operation_ptr renewals_;
  operation_ptr margin_timer_;
  operation_ptr timeout_timer_;
  /// Set while the grant is in progress, and shared with it.
  std::shared_ptr<std::function<void(lease_id)>> on_abandoned_grant_;
  /// The grant, its first renewal, the wait for the turn, the wait for the key's deletion, or the
  /// revocation.
  operation_ptr step_;
};

} // namespace troupe::clients
