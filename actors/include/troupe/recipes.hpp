#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <troupe/coordination.hpp>
#include <vector>

/// Requests for semaphores, read-write locks, double barriers and work queues.
///
/// A request with a `ttl` gets a lease of its own, as `lock` does, and `release` ends it. The
/// request fails with `error_code::timeout` if it still has to wait after `max_wait`. Its `handle`
/// is the type that `client::acquire` returns.
namespace troupe::kv {

class held_barrier;
class held_item;

/// Waits for one of `permits` permits, in the order of arrival. Contenders share a name only if
/// they ask for the same number, so no holder's limit is ever exceeded.
struct semaphore {
  using result = acquired;
  using handle = held_lock;

  std::string name = {};
  /// Must be positive.
  int permits = 0;
  std::chrono::seconds ttl = default_ttl;
  std::chrono::milliseconds max_wait = forever;
};

/// Waits until all earlier contenders for the name are readers. It is not reentrant, and cannot be
/// upgraded.
struct read_lock {
  using result = acquired;
  using handle = held_lock;

  std::string name = {};
  std::chrono::seconds ttl = default_ttl;
  std::chrono::milliseconds max_wait = forever;
};

/// Waits until there is no earlier contender for the name. Unlike `lock`, it also excludes later
/// readers of etcd's Go `RWMutex`. That orders keys by their last change, so do not `proclaim` on a
/// read or write lock.
struct write_lock {
  using result = acquired;
  using handle = held_lock;

  std::string name = {};
  std::chrono::seconds ttl = default_ttl;
  std::chrono::milliseconds max_wait = forever;
};

/// A participant in a double barrier. `guard()` holds only while the others still wait for it.
struct entered : acquired {
  std::string name = {};
  /// The revision at which the barrier opened.
  std::int64_t revision = 0;
};

/// Waits until `count` participants have arrived at a double barrier. Fails with
/// `error_code::overloaded` if it is full, or a participant of the last round has not left.
struct enter_barrier {
  using result = entered;
  using handle = held_barrier;

  std::string name = {};
  /// Must be positive.
  int count = 0;
  std::chrono::seconds ttl = default_ttl;
  std::chrono::milliseconds max_wait = forever;
};

/// Waits until every participant is leaving or has lost its lease. The result is false if that
/// takes longer than `max_wait`. Send it to the client actor that entered, which then releases the
/// lease, also after a failure.
struct leave_barrier {
  using result = bool;

  entered held = {};
  std::chrono::milliseconds max_wait = forever;
};

struct enqueued {
  /// The item's key. Erasing it withdraws the item.
  std::string key = {};
};

/// Appends an item to a work queue. Repeating it after an unknown outcome may add a second item.
struct enqueue {
  using result = enqueued;

  std::string name = {};
  std::string value = {};
};

/// A claim on an item. Its fencing token is greater than that of each earlier claim.
struct claimed : acquired {
  entry item = {};
};

/// Waits for the oldest unclaimed item of a work queue. The item keeps its place, and can be
/// claimed again if the lease ends before `acknowledge`.
struct claim {
  using result = claimed;
  using handle = held_item;

  std::string name = {};
  std::chrono::seconds ttl = default_ttl;
  std::chrono::milliseconds max_wait = forever;
};

/// Removes a claimed item and applies `writes`, in one transaction. Fails with
/// `error_code::lock_lost` if the claim is lost, or the item was changed or removed. Send it to the
/// client actor that claimed, which then releases the lease, also after a failure.
struct acknowledge {
  using result = done;

  claimed held = {};
  std::vector<operation> writes = {};
};

} // namespace troupe::kv
