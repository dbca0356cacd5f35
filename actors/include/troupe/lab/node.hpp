#pragma once

#include <caf/actor_cast.hpp>
#include <caf/actor_system.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <random>
#include <string>
#include <string_view>
#include <troupe/lab/disk.hpp>
#include <troupe/lab/history.hpp>
#include <troupe/lab/world.hpp>
#include <typeinfo>
#include <utility>
#include <vector>

namespace troupe::lab {

/// The part of `node` that does not depend on its interface.
class node_base {
public:
  explicit node_base(detail::node_runtime& runtime) : runtime_{&runtime} {}

  node_id id() const;

  /// The node that sent the message which the calling actor is handling, or 0 if it did not cross
  /// the network. Read it before `make_response_promise`, which takes the sender out of the
  /// message.
  node_id sender() const;

  /// The node's own clock. It has its own origin and may drift, so its readings cannot be compared
  /// with another node's. Timers, `delayed_send` and request timeouts follow it.
  std::chrono::steady_clock::time_point now() const;

  /// Runs `callback` in the calling actor after `delay`, unless that has ended. Replaces the node's
  /// timer with the same name.
  void set_timer(const std::string& name, duration delay, std::function<void()> callback) const;

  /// The same, but repeats until it is canceled. `interval` must be positive.
  void every(const std::string& name, duration interval, std::function<void()> callback) const;

  void cancel_timer(const std::string& name) const;

  /// The node's seeded random number generator.
  std::mt19937_64& generator() const;

  /// Returns a random value between `low` and `high`, inclusive.
  int random(int low, int high) const;
  duration random(duration low, duration high) const;

  /// The node's files, which outlive a crash as far as they were synced.
  lab::disk disk() const;

  /// Whether a switch of `experiment::add_switch` is on.
  bool enabled(std::string_view name) const;

  /// Writes a line to the trace and the timeline.
  void note(const std::string& text) const;

  /// Records the start of a client operation for `experiment::linearizable<Model>`.
  template <class Model>
  pending_operation<Model> invoke(const typename Model::input& input) const {
    operation invoked{.model = &typeid(Model), .input = input, .text = detail::describe(input)};
    return {*runtime_, detail::invoke_operation(*runtime_, std::move(invoked))};
  }

  /// Internal.
  detail::node_runtime& runtime() const {
    return *runtime_;
  }

protected:
  std::vector<node_id> nodes_with(const std::type_info& interface) const;
  caf::strong_actor_ptr link_to(node_id to, const std::type_info& interface) const;

private:
  detail::node_runtime* runtime_;
};

/// A node's access to its environment, the same in a simulation and on a real network. `Interface`
/// is the `caf::typed_actor` type of its actor. Cheap to copy. Valid in that actor and in those
/// that it spawns, until the node crashes.
template <class Interface>
class node : public node_base {
public:
  node(detail::node_runtime& runtime, typename Interface::pointer self)
      : node_base{runtime}, self_{self} {}

  /// The ids of all nodes with the interface `To`, including this one.
  /// @throws std::invalid_argument if there are none.
  template <class To = Interface>
  std::vector<node_id> all() const {
    return nodes_with(typeid(To));
  }

  /// The same without this node.
  template <class To = Interface>
  std::vector<node_id> peers() const {
    auto result = all<To>();
    std::erase(result, id());
    return result;
  }

  /// Returns a handle for `send`, `request` and `delegate`. Messages and their responses cross the
  /// network. Nothing reports a lost message or a crashed node, so requests need a timeout.
  /// @throws std::invalid_argument if the node does not have the interface `To`.
  template <class To = Interface>
  To link(node_id to) const {
    return caf::actor_cast<To>(link_to(to, typeid(To)));
  }

  /// Sends a one-way message from the node's actor, even if another of its actors calls this.
  template <class To = Interface, class... Ts>
  void send(node_id to, Ts&&... message) const {
    if constexpr (detail::inspectable<caf::detail::implicit_conversions_t<std::decay_t<Ts>>...>)
      self_->send(link<To>(to), std::forward<Ts>(message)...);
  }

  /// Sends a message to `peers<To>()`.
  template <class To = Interface, class... Ts>
  void broadcast(const Ts&... message) const {
    for (const node_id to : peers<To>())
      send<To>(to, message...);
  }

private:
  typename Interface::pointer self_;
};

} // namespace troupe::lab
