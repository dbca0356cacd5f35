#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/detail/type_traits.hpp> // The next header needs it.
#include <caf/make_type_erased_value.hpp>
#include <caf/type_nr.hpp>
#include <functional>
#include <string>
#include <string_view>
#include <troupe/lab/node.hpp>
#include <troupe/mesh/layout.hpp>
#include <type_traits>
#include <typeinfo>
#include <vector>

/// Internal: erases the types of a user's behavior function.
namespace troupe::lab::detail {

struct message_type {
  const std::type_info* type;
  caf::type_erased_value_ptr (*make)();
  std::string_view layout;
};

struct node_type {
  const std::type_info* interface = nullptr;
  const std::type_info* state = nullptr;
  /// The types in the interface that CAF does not know already.
  std::vector<message_type> messages = {};
  std::function<caf::strong_actor_ptr(caf::actor_system&, node_runtime&)> spawn = {};
  /// Returns a state as text. Empty if the type cannot be printed.
  std::string (*describe_state)(const void*) = nullptr;
};

/// Called by a node's actor before the user's function.
void attach_actor(node_runtime& node, caf::scheduled_actor& self, const void* state);

template <class T>
void add_message_type(std::vector<message_type>& types) {
  if constexpr (!std::is_void_v<T> && caf::type_nr<T>::value == 0
                && !caf::allowed_unsafe_message_type<T>::value && inspectable<T>)
    types.push_back({&typeid(T), &caf::make_type_erased_value<T>, meshes::layout_of<T>()});
}

template <class... Inputs, class... Outputs>
void add_message_types(
  std::vector<message_type>& types,
  caf::typed_mpi<caf::detail::type_list<Inputs...>, caf::output_tuple<Outputs...>>) {
  (add_message_type<Inputs>(types), ...);
  (add_message_type<Outputs>(types), ...);
}

template <class State>
std::string describe_state(const void* erased) {
  const auto& state = *static_cast<const State*>(erased);
  if constexpr (requires { state.describe_fields(); })
    return state.describe_fields();
  else if (auto text = describe(state); text != "<unprintable>")
    return text;
  else
    return {};
}

template <class Behavior, class State, class... Signatures, class Node>
node_type make_node_type(
  std::function<Behavior(caf::stateful_actor<State, caf::typed_event_based_actor<Signatures...>>*,
                         Node)>
    behavior) {
  using interface = caf::typed_actor<Signatures...>;
  using self_pointer = typename interface::template stateful_pointer<State>;
  static_assert(!std::is_aggregate_v<State> || !std::is_constructible_v<State, self_pointer>,
                "CAF would initialize the first member of this state, such as a bool, from the "
                "actor's address. Put another member first, or give the state a constructor.");
  node_type result{.interface = &typeid(interface),
                   .state = &typeid(State),
                   .describe_state = &describe_state<State>};
  (add_message_types(result.messages, Signatures{}), ...);
  result.spawn = [behavior](caf::actor_system& system, node_runtime& runtime) {
    const auto start = [behavior](self_pointer self, node_base on) -> Behavior {
      attach_actor(on.runtime(), *self, &self->state);
      return behavior(self, node<interface>{on.runtime(), self});
    };
    return caf::actor_cast<caf::strong_actor_ptr>(system.spawn(start, node_base{runtime}));
  };
  return result;
}

} // namespace troupe::lab::detail
