#pragma once

#include <caf/actor_system.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <troupe/client_actor.hpp>
#include <troupe/mesh/interface.hpp>
#include <troupe/mesh/options.hpp>
#include <troupe/mesh/reminder.hpp>
#include <troupe/mesh/requests.hpp>
#include <troupe/mesh/status.hpp>
#include <utility>

namespace troupe {

class mesh;
class mesh_membership;

template <class Interface>
class sharded;

/// Given to a singleton or an entity: its identity, and the fence for its writes. Cheap to copy.
class ownership {
public:
  /// Internal.
  explicit ownership(std::shared_ptr<meshes::hosted_actor> actor) : actor_{std::move(actor)} {}

  /// The entity's id; empty for a singleton.
  const std::string& id() const;

  /// Greater than the token of every earlier owner of the singleton, or of the entity's shard.
  /// It can fall in the same cases as `kv::acquired::fencing_token`.
  std::int64_t fencing_token() const;

  /// Returns a condition that holds only while this process is the owner. A restarted entity may
  /// get the same one. So finish such a write before responding, and quit with an error if its
  /// outcome is unknown.
  kv::condition guard() const;

  troupe::mesh mesh() const;

  /// Runs a transaction under the guard, and then calls `done(const kv::txn_result&)`. Meanwhile
  /// `self` handles no other message. Start the next commit from `done` at the earliest.
  /// `otherwise` may only read.
  ///
  /// If the guard or the request fails, the actor ends instead, and the requests that it has begun
  /// get the error. The transaction cannot take effect after the actor's successor has started.
  template <class Self, class Done>
  void commit(Self* self, kv::txn txn, Done done) const {
    meshes::ask<kv::txn_result>(self, router(), meshes::commit_guarded{actor_, std::move(txn)})
      .await([done = std::move(done)](const kv::txn_result& result) mutable { done(result); },
             [self](const caf::error&) { self->quit(caf::exit_reason::user_shutdown); });
  }

  /// As above, but calls `refused(const kv::error&)` and keeps the actor if the transaction was
  /// certainly not executed, for example because it is too large.
  template <class Self, class Done, class Refused>
  void commit(Self* self, kv::txn txn, Done done, Refused refused) const {
    meshes::ask<kv::txn_result>(self, router(),
                                meshes::commit_guarded{actor_, std::move(txn), true})
      .await([done = std::move(done)](const kv::txn_result& result) mutable { done(result); },
             [self, refused = std::move(refused)](const caf::error& failure) mutable {
               if (const auto reason = kv::to_error(failure); meshes::is_refusal(reason))
                 refused(reason);
               else
                 self->quit(caf::exit_reason::user_shutdown);
             });
  }

  /// Returns the time of day; in the lab, the simulated time.
  reminder::time now() const;

  /// Returns an operation for `commit` that stores a wake-up. When it is due, the actor is started
  /// if necessary, and gets a `reminder` until it has handled one and finished its commits. The
  /// name and the time together identify it, so it replaces no earlier one.
  /// @throws kv::error if the interface lacks `caf::reacts_to<reminder>`, the name has a slash or
  /// over 1,024 bytes, or the time is before 1970.
  kv::put remind(const std::string& name, reminder::time due) const;
  kv::put remind(const std::string& name, std::chrono::milliseconds delay) const;

  /// Returns an operation that removes a wake-up, if it exists. That may still arrive.
  kv::erase cancel_reminder(const std::string& name, reminder::time due) const;

private:
  const caf::strong_actor_ptr& router() const;

  std::shared_ptr<meshes::hosted_actor> actor_;
};

/// Reaches typed actors in other processes by name, and runs singletons and sharded entities.
/// Thread-safe, cheap to copy, and no call blocks. `self` is an actor's pointer or a
/// `caf::scoped_actor`.
///
/// The handles that it returns are proxies. A message through one is delivered at most once. Every
/// request gets a response or an error, for which `kv::to_error` says whether it may have run.
///
/// A name or id has 1 to 1,024 arbitrary bytes. Calls throw `kv::error` for a bad name or option,
/// and `std::invalid_argument` for an interface with a field that CAF cannot serialize unchanged.
class mesh {
public:
  mesh() = default;

  /// Internal.
  explicit mesh(std::shared_ptr<meshes::router_inbox> inbox) : inbox_{std::move(inbox)} {}

  /// The temporary would leave the mesh at once.
  mesh(mesh_membership&&) = delete;
  mesh& operator=(mesh_membership&&) = delete;

  /// Registers an actor until it exits or this process leaves, and keeps it alive meanwhile.
  /// Several actors may have the same name.
  template <class Interface>
  void publish(const std::string& name, const Interface& actor) const {
    publish(name, meshes::interface_of<Interface>(), caf::actor_cast<caf::strong_actor_ptr>(actor));
  }

  /// Requests a handle for the newest actor of a name; continue with `then` or `receive`. Fails as
  /// `actor_not_found` if there is none after `max_wait`, and as `wrong_interface` if each lacks a
  /// message of `Interface`. The handle never leads to another actor.
  template <class Interface, class Self>
  [[nodiscard]] auto resolve(const Self& self, const std::string& name,
                             std::chrono::milliseconds max_wait = std::chrono::seconds{10}) const {
    return meshes::ask<Interface>(
      self, router_for(name),
      meshes::resolve_name{name, meshes::interface_of<Interface>(), max_wait});
  }

  /// Sends `self` an `actor_listing<Interface>`, and another after each change, until it exits. A
  /// slow subscriber gets only the newest one. A singleton or entity that subscribes while it
  /// starts gets the listing before its first request.
  template <class Interface, class Self>
  void subscribe(const Self& self, const std::string& name) const {
    subscribe(name, meshes::interface_of<Interface>(), self->ctrl());
  }

  /// Offers to run `spawn(behavior, ownership, arguments...)`, which the oldest process that offers
  /// it does. The constructor of the actor's state must not block. Returns the proxy.
  template <class Behavior, class... Arguments>
  auto host_singleton(const std::string& name, Behavior behavior, Arguments... arguments) const {
    host(name, std::nullopt, behavior, arguments...);
    return singleton<spawned<Behavior>>(name);
  }

  /// Returns a proxy that follows a singleton, and buffers messages while that moves.
  template <class Interface>
  Interface singleton(const std::string& name) const {
    return caf::actor_cast<Interface>(proxy(name, {}, meshes::interface_of<Interface>()));
  }

  /// Offers to run an equal share of the shards. The first message to an entity starts it with
  /// `spawn(behavior, ownership, arguments...)`. Returns `entities(name)`.
  template <class Behavior, class... Arguments>
  auto host_entities(const std::string& name, const shard_options& options, Behavior behavior,
                     Arguments... arguments) const {
    host(name, options, behavior, arguments...);
    return entities<spawned<Behavior>>(name);
  }

  template <class Interface>
  sharded<Interface> entities(const std::string& name) const {
    return {*this, name};
  }

  /// Requests a `mesh_status`. No response comes while the process's actors cannot run.
  template <class Self>
  [[nodiscard]] auto status(const Self& self) const {
    return meshes::ask<mesh_status>(self, router(), meshes::get_status{});
  }

  /// Hands this process's singletons and shards over, and removes its names. The response, a
  /// `kv::done`, comes within `stop_timeout` and a second. Later requests through its proxies fail.
  template <class Self>
  [[nodiscard]] auto leave(const Self& self) const {
    return meshes::ask<kv::done>(self, router(), meshes::leave_mesh{});
  }

private:
  template <class Interface>
  friend class sharded;
  friend class mesh_membership;

  using spawner = std::function<caf::strong_actor_ptr(caf::actor_system&, ownership)>;

  template <class Behavior>
  using spawned = caf::infer_handle_from_fun_t<Behavior>;

  template <class Behavior, class... Arguments>
  void host(const std::string& name, const std::optional<shard_options>& options,
            const Behavior& behavior, const Arguments&... arguments) const {
    offer(name, options, meshes::interface_of<spawned<Behavior>>(),
          [=](caf::actor_system& system, ownership owner) {
            return caf::actor_cast<caf::strong_actor_ptr>(
              system.spawn<caf::lazy_init>(behavior, std::move(owner), arguments...));
          });
  }

  const caf::strong_actor_ptr& router() const;
  const caf::strong_actor_ptr& router_for(const std::string& name) const;
  void publish(const std::string& name, const meshes::interface_type* interface,
               caf::strong_actor_ptr actor) const;
  void subscribe(const std::string& name, const meshes::interface_type* interface,
                 caf::strong_actor_ptr subscriber) const;
  void offer(const std::string& name, const std::optional<shard_options>& options,
             const meshes::interface_type* interface, spawner spawn) const;
  caf::strong_actor_ptr proxy(const std::string& name, std::optional<std::string> entity,
                              const meshes::interface_type* interface) const;

  std::shared_ptr<meshes::router_inbox> inbox_;
};

/// The entities of one name.
template <class Interface>
class sharded {
public:
  sharded() = default;
  sharded(mesh within, std::string name) : mesh_{std::move(within)}, name_{std::move(name)} {}

  /// Returns a proxy that follows an entity. With a bad id, its requests fail.
  Interface operator[](std::string id) const {
    return caf::actor_cast<Interface>(
      mesh_.proxy(name_, std::move(id), meshes::interface_of<Interface>()));
  }

private:
  mesh mesh_;
  std::string name_;
};

/// A `mesh` that starts to leave when it is destroyed. The destructor of the actor system waits for
/// that. Pass actors a plain `mesh`.
class mesh_membership : public mesh {
public:
  using mesh::mesh;
  mesh_membership(mesh_membership&&) noexcept = default;
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): that one is deleted.
  mesh_membership& operator=(mesh_membership&& other) noexcept;
  ~mesh_membership();
};

/// Opens the port and joins in the background, however long the store is unavailable. `system`
/// needs no configuration, also for the message types.
/// @throws kv::error if an option is not valid, or the port or a TLS file cannot be used.
[[nodiscard]] mesh_membership join_mesh(caf::actor_system& system, const client& store,
                                        const mesh_options& options = {});

} // namespace troupe
