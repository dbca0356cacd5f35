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
#include <troupe/mesh/state_codec.hpp>
#include <troupe/mesh/status.hpp>
#include <type_traits>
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
  friend class durable_base;

  const caf::strong_actor_ptr& router() const;

  std::shared_ptr<meshes::hosted_actor> actor_;
};

/// The part of `durable` that does not depend on its state.
class durable_base : private ownership {
public:
  using ownership::fencing_token, ownership::id, ownership::mesh, ownership::now;

  /// Sets the wake-up of this name, in place of an earlier one. When it is due, the actor is
  /// started if necessary, and gets a `reminder` until it has responded without an error. The
  /// wake-up is saved and removed with the state. One message may set up to 90 of them.
  /// @throws kv::error as `ownership::remind`.
  void remind(const std::string& name, reminder::time due) const;
  void remind(const std::string& name, std::chrono::milliseconds delay) const;

  /// Removes a wake-up, if it exists. It does not arrive afterwards.
  void cancel_reminder(const std::string& name) const;

protected:
  durable_base(ownership owner, std::shared_ptr<void> value, meshes::state_type type);

  /// Schedules a save, in case the caller changes the state.
  void touch() const;
  void erase_key() const;

private:
  friend class troupe::mesh;

  bool is_loaded() const;
};

/// The stored state of a singleton or an entity, whose function takes this in place of `ownership`.
/// Cheap to copy. Use it only in that actor.
///
/// The state is loaded before the function runs. Responses, and the messages that the actor sends
/// through proxies, wait until the state is saved. If that fails, the actor ends, its unsaved
/// changes are discarded, and the requests that it has begun fail.
///
/// `State` needs no `inspect`. It is made of integers, enums, `float`, `double`, `std::string`,
/// durations and time points, and of containers, pairs, tuples, `std::optional`, `std::variant` and
/// structs with public fields. It may take 1 MiB with its reminders.
template <class State>
class durable : public durable_base {
public:
  /// Internal.
  explicit durable(troupe::ownership owner,
                   std::shared_ptr<State> value = std::make_shared<State>())
      : durable_base{std::move(owner), value, meshes::state_type_of<State>}, value_{value.get()} {}

  State& operator*() const {
    touch();
    return *value_;
  }

  State* operator->() const {
    return &**this;
  }

  /// Resets the state, cancels all reminders, and deletes the key.
  void erase() const {
    *value_ = State{};
    erase_key();
  }

private:
  State* value_;
};

/// Returns the state in the value of a durable actor's key, for reports and audits.
/// @throws std::runtime_error if it does not fit `State`.
template <class State>
State decode_state(std::string_view value) {
  State state{};
  meshes::unknown_fields ignored;
  meshes::read_stored(value, meshes::state_type_of<State>, &state, ignored);
  return state;
}

namespace meshes {

/// The first of `Parameters` that is a `durable`, or else `ownership`.
template <class... Parameters>
struct owner_among : std::type_identity<ownership> {};

template <class First, class... Rest>
struct owner_among<First, Rest...> : owner_among<Rest...> {};

template <class State, class... Rest>
struct owner_among<durable<State>, Rest...> : std::type_identity<durable<State>> {};

} // namespace meshes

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
  /// it does. `behavior` may take a `durable` in place of the `ownership`. The constructor of the
  /// actor's state must not block. Returns the proxy.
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
    offer(
      name, options, meshes::interface_of<spawned<Behavior>>(),
      spawner_of(std::type_identity<decltype(std::function{behavior})>{}, behavior, arguments...));
  }

  template <class Result, class... Parameters, class Behavior, class... Arguments>
  static spawner spawner_of(std::type_identity<std::function<Result(Parameters...)>>,
                            const Behavior& behavior, const Arguments&... arguments) {
    using owner_type = meshes::owner_among<std::remove_cvref_t<Parameters>...>::type;
    return [=](caf::actor_system& system, ownership owner) {
      const owner_type me{std::move(owner)};
      const auto spawn = [&](auto function) {
        return caf::actor_cast<caf::strong_actor_ptr>(
          system.spawn<caf::lazy_init>(std::move(function), me, arguments...));
      };
      if constexpr (std::is_same_v<owner_type, ownership>)
        return spawn(behavior);
      else // An exit message also starts an actor.
        return spawn([start = behavior, me](Parameters... all) mutable -> Result {
          return me.is_loaded() ? start(std::forward<Parameters>(all)...)
                                : Result::make_empty_behavior();
        });
    };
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

/// Returns a proxy to the same actor, whose messages have this `mesh_options::timeout`. A request
/// is not started after it. The timeout of CAF's `request` only ends the caller's wait.
/// @throws kv::error if `proxy` is not from a mesh, or `timeout` is not positive.
template <class Interface>
Interface with_timeout(const Interface& proxy, std::chrono::milliseconds timeout) {
  return caf::actor_cast<Interface>(
    meshes::copy_proxy(caf::actor_cast<caf::strong_actor_ptr>(proxy), timeout));
}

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
