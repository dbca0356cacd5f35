#pragma once

#include <caf/behavior.hpp>

namespace troupe::inlining {

/// Returns a behavior that caches which handler takes which message type. CAF tries the handlers
/// one by one and compares type names, which in a long behavior costs more than most handlers.
///
/// The result belongs to one actor.
caf::behavior indexed(const caf::behavior& handlers);

/// The same for the behavior of the typed actor `Handle`.
template <class Handle>
typename Handle::behavior_type indexed(typename Handle::behavior_type handlers) {
  handlers.unbox() = indexed(handlers.unbox());
  return handlers;
}

} // namespace troupe::inlining
