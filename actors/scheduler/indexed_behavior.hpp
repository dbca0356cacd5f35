#pragma once

#include <caf/behavior.hpp>
#include <caf/fwd.hpp>
#include <caf/typed_behavior.hpp>

namespace troupe::inlining {

/// Returns a behavior that caches which handler takes which message type. CAF tries the handlers
/// one by one and compares type names, which in a long behavior costs more than most handlers.
///
/// The result belongs to the actor `self`. Unless that is null, the behavior also skips the
/// response promise that CAF makes for a one-way message whose handler returns nothing.
caf::behavior indexed(caf::local_actor* self, const caf::behavior& handlers);

/// The same for a typed behavior.
template <class... Signatures>
caf::typed_behavior<Signatures...> indexed(caf::local_actor* self,
                                           caf::typed_behavior<Signatures...> handlers) {
  handlers.unbox() = indexed(self, handlers.unbox());
  return handlers;
}

} // namespace troupe::inlining
