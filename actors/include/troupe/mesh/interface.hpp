#pragma once

#include <caf/actor_cast.hpp>
#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/make_message.hpp>
#include <caf/typed_actor.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <troupe/mesh/layout.hpp>
#include <type_traits>
#include <typeinfo>
#include <utility>
#include <vector>

namespace troupe {

/// To a subscriber of `mesh::subscribe`: the actors that have a name now, oldest first. An actor
/// has an equal handle in consecutive listings.
template <class Interface>
struct actor_listing {
  std::string name;
  std::vector<Interface> actors;
};

} // namespace troupe

template <class Interface>
struct caf::allowed_unsafe_message_type<troupe::actor_listing<Interface>> : std::true_type {};

/// Internal: erases the types of a typed actor's interface.
namespace troupe::meshes {

/// The element types of a request or a response.
struct tuple_type {
  bool (*matches)(const caf::message&);
  /// Returns a message of default values, to deserialize into.
  caf::message (*make)();
};

struct signature {
  const std::type_info* type;
  /// Of the type's name, which the Itanium C++ ABI fixes, and of the fields of both messages.
  std::uint64_t hash;
  std::uint64_t layout;
  tuple_type request;
  tuple_type response;
};

struct interface_type {
  /// Those that can cross processes: none of their types is an allowed unsafe message type.
  std::vector<signature> signatures;
  caf::message (*make_handle)(const caf::strong_actor_ptr&);
  caf::message (*make_listing)(const std::string&, const std::vector<caf::strong_actor_ptr>&);
};

std::uint64_t hash_of(std::string_view text);

template <class... Ts>
tuple_type tuple_of() {
  if constexpr ((std::is_void_v<Ts> && ...))
    return {[](const caf::message& content) { return content.empty(); },
            [] { return caf::message{}; }};
  else
    return {[](const caf::message& content) {
              // Unlike that of `message`, this function compares the values of atoms.
              return !content.empty() && content.cvals()->match_elements<Ts...>();
            },
            [] { return caf::make_message(Ts{}...); }};
}

template <class... Inputs, class... Outputs>
void add_signature(
  std::vector<signature>& all,
  caf::typed_mpi<caf::detail::type_list<Inputs...>, caf::output_tuple<Outputs...>> added) {
  if constexpr (!std::disjunction_v<caf::allowed_unsafe_message_type<Inputs>...,
                                    caf::allowed_unsafe_message_type<Outputs>...>)
    all.push_back({&typeid(added), hash_of(typeid(added).name()),
                   hash_of(layout_of<Inputs..., Outputs...>()), tuple_of<Inputs...>(),
                   tuple_of<Outputs...>()});
}

template <class... Signatures>
std::vector<signature> signatures_of(caf::detail::type_list<Signatures...>) {
  std::vector<signature> all;
  (add_signature(all, Signatures{}), ...);
  return all;
}

template <class Interface>
const interface_type* interface_of() {
  static const interface_type type{
    signatures_of(typename Interface::signatures{}),
    [](const caf::strong_actor_ptr& actor) {
      return caf::make_message(caf::actor_cast<Interface>(actor));
    },
    [](const std::string& name, const std::vector<caf::strong_actor_ptr>& actors) {
      actor_listing<Interface> listing{name, {}};
      for (const auto& actor : actors)
        listing.actors.push_back(caf::actor_cast<Interface>(actor));
      return caf::make_message(std::move(listing));
    }};
  return &type;
}

} // namespace troupe::meshes
