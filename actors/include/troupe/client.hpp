#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <troupe/coordination.hpp>
#include <troupe/error.hpp>
#include <troupe/kv.hpp>
#include <troupe/recipes.hpp>
#include <troupe/txn.hpp>
#include <vector>

namespace troupe {

namespace clients {

class client_runtime;
class held_lease;

template <class Update>
class update_slot;

} // namespace clients

struct client_options {
  /// Members of one Troupe or etcd cluster, or relays: "host:port", or an http, https, unix or
  /// unixs URL. Clients spread over them. Each uses one at a time and fails over to the others.
  std::vector<std::string> endpoints = {};
  /// Limit for one request, including the time to connect, log in and fail over.
  std::chrono::milliseconds timeout{10'000};
  /// If set, the client logs in, and does so again when its token expires.
  std::string user = {};
  std::string password = {};
  /// PEM files; a new connection uses their current content. Without `ca_file`, the system's CAs
  /// apply. If one is set, endpoints without a scheme use TLS.
  std::filesystem::path ca_file = {};
  std::filesystem::path cert_file = {};
  std::filesystem::path key_file = {};
};

class client;

namespace kv {

/// The updates of a subscription, for a thread to wait on. While they are not read, the client
/// buffers about 1 MiB and then slows the server down. Destroying the object unsubscribes.
template <class Update>
class subscription {
public:
  /// Waits for the next update. @throws error once the subscription has ended.
  Update next();

  /// The same, but returns nothing after `timeout`.
  std::optional<Update> next(std::chrono::milliseconds timeout);

  /// Ends the subscription, and with it a `next` in another thread.
  void cancel();

private:
  friend class troupe::client;
  explicit subscription(std::shared_ptr<clients::update_slot<Update>> slot);

  std::shared_ptr<clients::update_slot<Update>> slot_;
};

/// A lease that the client keeps alive. Thread-safe. Destroying the last copy releases it, but
/// waits at most a second and ignores a failure.
class lease {
public:
  lease_id id() const;

  /// Returns false once the lease is released or gone, or might have expired because no renewal
  /// succeeded within its TTL. It never becomes true again.
  bool alive() const;

  /// Waits until `alive()` is false. Returns false if it is still true after `timeout`.
  bool wait_until_lost(std::chrono::milliseconds timeout = forever) const;

  /// Stops the renewals and revokes the lease. @throws error, and the lease then expires.
  void release();

protected:
  friend class troupe::client;
  explicit lease(std::shared_ptr<clients::held_lease> state);

  clients::held_lease& state() const {
    return *state_;
  }

private:
  std::shared_ptr<clients::held_lease> state_;
};

/// A lock that is held, or an election that is won. `release` unlocks or resigns. `alive` also
/// becomes false if the lock's key is deleted.
class held_lock : public lease {
public:
  /// See `acquired`.
  const std::string& key() const;
  std::int64_t fencing_token() const;
  condition guard() const;

  /// Changes the value that an election's observers see. @throws error
  void proclaim(std::string value);

protected:
  friend class troupe::client;
  explicit held_lock(std::shared_ptr<clients::held_lease> state);
};

/// A participant in a double barrier. Releasing it leaves without waiting for the others. `alive`
/// follows only its lease.
class held_barrier : public held_lock {
public:
  /// See `leave_barrier`. @throws error
  bool leave(std::chrono::milliseconds max_wait = forever);

private:
  friend class troupe::client;
  using held_lock::held_lock;
  using held_lock::proclaim;
};

/// A claim on an item of a work queue. Releasing it returns the item to the queue.
class held_item : public held_lock {
public:
  const entry& item() const;

  /// See `kv::acknowledge`. @throws error
  void acknowledge(std::vector<operation> writes = {});

private:
  friend class troupe::client;
  using held_lock::held_lock;
  using held_lock::proclaim;
};

} // namespace kv

/// The blocking face of the client API. Thread-safe. Copies share one connection, which lasts as
/// long as any copy, subscription, lease or client actor does.
///
/// Every call throws `kv::error` on failure. Do not call it from a scheduled actor, which must not
/// block: use <troupe/client_actor.hpp> there.
class client {
public:
  /// Returns a client that uses gRPC. It connects with the first call.
  /// @throws kv::error if there is no endpoint, or a TLS file cannot be used.
  static client connect(const client_options& options);

  /// Runs any request that has a `result`, except those with a `ttl`, which return handles, and
  /// `leave_barrier` and `acknowledge`, which are methods of those.
  ///
  ///   store.call(kv::get{.key = "mode", .revision = 7})
  template <class Request>
  typename Request::result call(const Request& request) const;

  /// Returns the revision of the write.
  std::int64_t put(std::string key, std::string value, lease_id lease = {}) const;

  std::optional<kv::entry> get(std::string key) const;

  /// Calls `visit` for each key, in order. Reads page by page, all at one revision, and returns
  /// that revision.
  std::int64_t for_each(kv::key_range keys,
                        const std::function<void(const kv::entry&)>& visit) const;

  /// Returns the number of deleted keys.
  std::int64_t erase(kv::key_range keys) const;

  kv::txn_result commit(const kv::txn& txn) const;

  /// These return once the subscription is established, so it sees every later change.
  kv::subscription<kv::changes> watch(kv::key_range keys, std::int64_t start_revision = 0) const;
  kv::subscription<kv::changes> follow(kv::key_range keys) const;

  /// Starts any request that has an `update`.
  template <class Request>
  kv::subscription<typename Request::update> subscribe(const Request& request) const;

  [[nodiscard]] kv::lease grant(std::chrono::seconds ttl = kv::default_ttl) const;

  /// Waits for a mutex. See `kv::lock`.
  [[nodiscard]] kv::held_lock lock(std::string name,
                                   std::chrono::seconds ttl = kv::default_ttl) const;

  /// The same, but returns nothing if the mutex has another holder after `max_wait`.
  [[nodiscard]] std::optional<kv::held_lock>
  try_lock(std::string name, std::chrono::milliseconds max_wait = {},
           std::chrono::seconds ttl = kv::default_ttl) const;

  /// Waits to lead an election. See `kv::campaign`.
  [[nodiscard]] kv::held_lock campaign(std::string name, std::string value,
                                       std::chrono::seconds ttl = kv::default_ttl) const;

  /// Waits for any request of <troupe/recipes.hpp> that has a `handle`.
  ///
  ///   const auto permit = store.acquire(kv::semaphore{.name = "uploads", .permits = 3});
  template <class Request>
  [[nodiscard]] typename Request::handle acquire(const Request& request) const {
    return hold(request, false).value();
  }

  /// The same, but returns nothing if it still has to wait after `max_wait`, which replaces the
  /// request's.
  template <class Request>
  [[nodiscard]] std::optional<typename Request::handle>
  try_acquire(Request request, std::chrono::milliseconds max_wait) const {
    request.max_wait = max_wait;
    return hold(request, true);
  }

private:
  friend class clients::client_runtime;
  explicit client(std::shared_ptr<clients::client_runtime> runtime);

  template <class Request>
  std::optional<typename Request::handle> hold(const Request& request, bool is_try) const;

  std::shared_ptr<clients::client_runtime> runtime_;
};

} // namespace troupe
