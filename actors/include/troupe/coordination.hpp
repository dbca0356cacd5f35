#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <troupe/kv.hpp>
#include <troupe/txn.hpp>
#include <vector>

/// Requests for leases, locks, elections and barriers. They use the same keys as etcd's
/// concurrency and recipes packages, so they work together with its clients.
namespace troupe::kv {

class lease;
class held_lock;

inline constexpr std::chrono::seconds default_ttl{10};

struct granted {
  lease_id id = {};
  /// The cluster may raise a short TTL.
  std::chrono::seconds ttl{0};
};

/// Creates a lease that the client does not renew, so its keys expire after the TTL.
struct create_lease {
  using result = granted;

  std::chrono::seconds ttl = default_ttl;
};

/// Restarts the TTL of a lease, once.
struct renew_lease {
  using result = granted;

  lease_id lease = {};
};

struct lease_status {
  /// Rounded down.
  std::chrono::seconds remaining{0};
  std::chrono::seconds ttl{0};
  std::vector<std::string> keys = {};
};

/// Fails with `error_code::lease_not_found` if the lease has ended.
struct get_lease {
  using result = lease_status;

  lease_id lease = {};
  bool with_keys = false;
};

struct list_leases {
  using result = std::vector<lease_id>;
};

/// Creates a lease, which the client keeps alive until it is released or lost. If the program dies,
/// the lease expires after its TTL.
struct grant {
  using result = granted;
  using handle = kv::lease;

  std::chrono::seconds ttl = default_ttl;
  /// If renewals fail, the lease is reported as lost this long before it can expire, so that its
  /// owner has time to stop. A third of the TTL applies if that is less.
  std::chrono::milliseconds margin{0};
  /// If set, each renewal waits until this returns true, so that a program that hangs loses its
  /// lease. It is called on the client's thread, and must not block.
  std::function<bool()> may_renew = {};
  /// If set, the client adopts this lease in place of creating one, and ignores `ttl`.
  lease_id lease = {};
};

/// Revokes a lease and deletes its keys. For the lease of a lock or a campaign, this unlocks or
/// resigns. It also succeeds if the lease is gone already.
struct release {
  using result = done;

  lease_id lease = {};
  /// The key of a lock or campaign on an existing lease. If it is set, no lease is revoked.
  std::string key = {};
};

/// A lock that is held, or an election that is won.
struct acquired {
  /// The lease of the key, which the client keeps alive.
  lease_id lease = {};
  std::string key = {};
  /// Greater than the token of every earlier holder that this one excludes. A holder can lose the
  /// lock without noticing in time, so other systems should refuse a token lower than the highest
  /// that they have seen. Only a cluster that has lost revisions can lower it: one that was
  /// restored without a revision bump, or forced from a member that was behind.
  std::int64_t fencing_token = 0;
  /// The cluster that granted the lease.
  cluster_id cluster = {};

  /// Returns a condition that holds only while the lock does. It fences writes to the store.
  condition guard() const {
    auto held = create_revision(key) == fencing_token;
    held.cluster = cluster;
    return held;
  }
};

/// Waits for a mutex. Contenders get it in the order of their arrival. It is not reentrant.
struct lock {
  using result = acquired;
  using handle = held_lock;

  std::string name = {};
  std::chrono::seconds ttl = default_ttl;
  /// The request fails with `error_code::timeout` if the lock has another holder after this time.
  std::chrono::milliseconds max_wait = forever;
  /// If set, the lock uses this lease in place of its own, and ends with it. The client renews the
  /// lease while the lock waits or is held. Unlocking does not revoke it. If this client holds the
  /// lease, its `margin` and `may_renew` apply.
  lease_id lease = {};
};

/// Waits to lead an election: a lock whose holder publishes a value.
struct campaign {
  using result = acquired;
  using handle = held_lock;

  std::string name = {};
  std::string value = {};
  std::chrono::seconds ttl = default_ttl;
  std::chrono::milliseconds max_wait = forever;
  /// See `lock`.
  lease_id lease = {};
};

/// Changes the leader's value. Fails with `error_code::lock_lost` if the caller does not lead.
struct proclaim {
  using result = done;

  acquired leadership = {};
  std::string value = {};
};

struct election_status {
  /// Set in an update of `observe_election`.
  subscription_id subscription = {};
  /// The leader's key and value. Its `create_revision` is the fencing token.
  std::optional<entry> leader = {};
};

struct get_election {
  using result = election_status;

  std::string name = {};
};

/// Subscribes to the leader of an election: the current one, then each change. A slow subscriber
/// gets only the newest state.
struct observe_election {
  using update = election_status;

  std::string name = {};
};

/// Closes a barrier by creating its key. The result is false if it was closed already. Erasing the
/// key, or the end of its lease, opens the barrier.
struct hold_barrier {
  using result = bool;

  std::string key = {};
  lease_id lease = {};
};

/// Waits until a barrier is open. The result is false if it is still closed after `max_wait`.
struct wait_barrier {
  using result = bool;

  std::string key = {};
  std::chrono::milliseconds max_wait = forever;
};

} // namespace troupe::kv
