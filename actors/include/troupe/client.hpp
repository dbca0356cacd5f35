#pragma once

#include <chrono>
#include <concepts>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <troupe/admin.hpp>
#include <troupe/coordination.hpp>
#include <troupe/error.hpp>
#include <troupe/future.hpp>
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
  /// With several endpoints, reads, watches and renewals leave a member that sends nothing for this
  /// long during a call. While only quiet watches are open, the client sends a health check every
  /// 1.5 timeouts. 0 turns both off, and a hung member is then left after 16 s.
  std::chrono::milliseconds silence_timeout{1000};
};

class client;

namespace kv {

/// The updates of a subscription. While they are not read, the client
/// buffers about 1 MiB and then slows the server down. Destroying the object unsubscribes.
template <class Update>
class subscription {
public:
  /// Waits for the next update. @throws error once the subscription has ended.
  Update next() {
    return *next(forever);
  }

  /// The same, but a request to stop throws `error_code::canceled`. The subscription continues.
  Update next(std::same_as<std::stop_token> auto stop) {
    return *next(forever, stop);
  }

  /// The same, but returns nothing after `timeout`.
  std::optional<Update> next(std::chrono::milliseconds timeout, const std::stop_token& stop = {});

  /// For one reader at a time. Canceling the future loses no update.
  future<Update> async_next(const std::stop_token& stop = {});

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

  /// Waits until `alive()` is false. Returns false if it is still true after `timeout` or a request
  /// to stop.
  bool wait_until_lost(std::chrono::milliseconds timeout = forever,
                       const std::stop_token& stop = {}) const;

  /// Calls `callback` once, on a callback thread, when the lease is lost, or if it has been. It is
  /// not called for this handle's `release` or `detach`, nor after the last copy is destroyed.
  void on_lost(std::function<void(const error& reason)> callback) const;

  /// Stops the renewals and revokes the lease. @throws error, and the lease then expires.
  void release(const call_options& options = {}) {
    if (state_ != nullptr)
      async_release(options).get();
  }

  future<done> async_release(const call_options& options = {});

  /// Stops the renewals. The lease then expires, unless another client adopts it.
  void detach();

protected:
  friend class troupe::client;
  explicit lease(std::shared_ptr<clients::held_lease> state);

  /// @throws error if this object has been moved from.
  clients::held_lease& state() const;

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
  void proclaim(std::string value, const call_options& options = {}) {
    async_proclaim(std::move(value), options).get();
  }

  future<done> async_proclaim(std::string value, const call_options& options = {});

protected:
  friend class troupe::client;
  explicit held_lock(std::shared_ptr<clients::held_lease> state);
};

/// A participant in a double barrier. Releasing it leaves without waiting for the others. `alive`
/// follows only its lease.
class held_barrier : public held_lock {
public:
  /// See `leave_barrier`. @throws error
  bool leave(std::chrono::milliseconds max_wait = forever, const call_options& options = {}) {
    return async_leave(max_wait, options).get();
  }

  future<bool> async_leave(std::chrono::milliseconds max_wait = forever,
                           const call_options& options = {});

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
  void acknowledge(std::vector<operation> writes = {}, const call_options& options = {}) {
    async_acknowledge(std::move(writes), options).get();
  }

  future<done> async_acknowledge(std::vector<operation> writes = {},
                                 const call_options& options = {});

private:
  friend class troupe::client;
  using held_lock::held_lock;
  using held_lock::proclaim;
};

} // namespace kv

/// A client of Troupe or etcd. Thread-safe. Copies share one connection, which lasts as long as any
/// copy, future, subscription, lease or client actor does.
///
/// `async` and the `subscribe` with callbacks return at once. The other calls wait, and throw
/// `kv::error` on failure. Do not make those from a scheduled actor, which must not block.
class client {
public:
  /// Returns a client that uses gRPC. It connects with the first call.
  /// @throws kv::error if there is no endpoint, or a TLS file cannot be used.
  static client connect(const client_options& options);

  /// Starts any request, except `leave_barrier` and `acknowledge`, which are methods of handles.
  /// Returns a `kv::future` of the request's `handle`, of a `kv::subscription` to its `update`, or
  /// else of its `result`.
  template <class Request>
  auto async(Request request, const kv::call_options& options = {}) const {
    if constexpr (requires { typename Request::handle; })
      return start_hold(request, options, nullptr);
    else if constexpr (requires { typename Request::update; })
      return start_subscription(request, options);
    else
      return start_call(std::move(request), options);
  }

  /// The same with a callback, which takes a `kv::expected`. See `kv::future::then`.
  template <class Request, class Callback>
    requires(!std::convertible_to<Callback, kv::call_options>)
  void async(Request request, Callback on_result, const kv::call_options& options = {}) const {
    async(std::move(request), options).then(std::move(on_result));
  }

  /// The same, but waits.
  ///
  ///   store.call(kv::get{.key = "mode", .revision = 7})
  template <class Request>
  auto call(Request request, const kv::call_options& options = {}) const {
    return async(std::move(request), options).get();
  }

  /// Returns the revision of the write.
  std::int64_t put(std::string key, std::string value, lease_id lease = {},
                   const kv::call_options& options = {}) const;

  std::optional<kv::entry> get(std::string key, const kv::call_options& options = {}) const;

  /// Calls `visit` for each key, in order. Reads page by page, all at one revision, and returns
  /// that revision. The timeout applies to each page.
  std::int64_t for_each(kv::key_range keys, const std::function<void(const kv::entry&)>& visit,
                        const kv::call_options& options = {}) const;

  /// Returns the number of deleted keys.
  std::int64_t erase(kv::key_range keys, const kv::call_options& options = {}) const;

  kv::txn_result commit(const kv::txn& txn, const kv::call_options& options = {}) const;

  /// These return once the subscription is established, so it sees every later change. The options
  /// apply until then.
  kv::subscription<kv::changes> watch(kv::key_range keys, std::int64_t start_revision = 0,
                                      const kv::call_options& options = {}) const;
  kv::subscription<kv::changes> follow(kv::key_range keys,
                                       const kv::call_options& options = {}) const;

  /// The same for any request that has an `update`.
  template <class Request>
  kv::subscription<typename Request::update> subscribe(const Request& request,
                                                       const kv::call_options& options = {}) const {
    return call(request, options);
  }

  /// Passes the updates to `on_update`, in order and on a callback thread, until the result is
  /// destroyed. `on_end` is called if the subscription fails, is canceled, or `on_update` throws.
  template <class Request>
  [[nodiscard]] kv::subscription<typename Request::update>
  subscribe(const Request& request, std::function<void(const typename Request::update&)> on_update,
            std::function<void(const kv::error&)> on_end) const;

  [[nodiscard]] kv::lease grant(std::chrono::seconds ttl = kv::default_ttl,
                                const kv::call_options& options = {}) const;

  /// Takes over an existing lease, as if `grant` had returned it.
  [[nodiscard]] kv::lease adopt(lease_id lease, const kv::call_options& options = {}) const;

  /// Waits for a mutex. See `kv::lock`.
  [[nodiscard]] kv::held_lock lock(std::string name, std::chrono::seconds ttl = kv::default_ttl,
                                   const kv::call_options& options = {}) const;

  /// The same, but returns nothing if the mutex has another holder after `max_wait`.
  [[nodiscard]] std::optional<kv::held_lock> try_lock(std::string name,
                                                      std::chrono::milliseconds max_wait = {},
                                                      std::chrono::seconds ttl = kv::default_ttl,
                                                      const kv::call_options& options = {}) const;

  /// Waits to lead an election. See `kv::campaign`.
  [[nodiscard]] kv::held_lock campaign(std::string name, std::string value,
                                       std::chrono::seconds ttl = kv::default_ttl,
                                       const kv::call_options& options = {}) const;

  /// Waits for any request that has a `handle`.
  ///
  ///   const auto permit = store.acquire(kv::semaphore{.name = "uploads", .permits = 3});
  template <class Request>
  [[nodiscard]] Request::handle acquire(const Request& request,
                                        const kv::call_options& options = {}) const {
    return call(request, options);
  }

  /// The same, but returns nothing if it still has to wait after `max_wait`, which replaces the
  /// request's.
  template <class Request>
  [[nodiscard]] std::optional<typename Request::handle>
  try_acquire(Request request, std::chrono::milliseconds max_wait,
              const kv::call_options& options = {}) const {
    request.max_wait = max_wait;
    bool is_contended = false;
    auto held = start_hold(request, options, &is_contended).result();
    if (!held && !is_contended)
      throw kv::error{held.error()};
    return held ? std::optional{*std::move(held)} : std::nullopt;
  }

private:
  friend class clients::client_runtime;
  explicit client(std::shared_ptr<clients::client_runtime> runtime);

  template <class Request>
  kv::future<typename Request::result> start_call(Request request,
                                                  const kv::call_options& options) const;
  template <class Request>
  kv::future<kv::subscription<typename Request::update>>
  start_subscription(const Request& request, const kv::call_options& options) const;
  /// Taking the result sets `*is_contended`, unless that is null.
  template <class Request>
  kv::future<typename Request::handle>
  start_hold(const Request& request, const kv::call_options& options, bool* is_contended) const;

  std::shared_ptr<clients::client_runtime> runtime_;
};

} // namespace troupe
