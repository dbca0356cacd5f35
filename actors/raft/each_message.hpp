#pragma once

#include <caf/typed_actor.hpp>
#include <utility>
#include <variant>

namespace troupe::raft {

/// Derives an interface and its handlers from the alternatives of a variant.
template <class Variant>
struct each_message;

template <class... Messages>
struct each_message<std::variant<Messages...>> {
  /// Takes each of them as a one-way message, and has the `Further` signatures too.
  template <class... Further>
  using interface = caf::typed_actor<caf::reacts_to<Messages>..., Further...>;

  /// Returns a behavior that calls `shared` with each of them, and has the `further` handlers too.
  template <class Interface>
  static Interface::behavior_type behavior(auto shared, auto... further) {
    return {[shared](const Messages& message) { shared(message); }..., std::move(further)...};
  }
};

} // namespace troupe::raft
