#pragma once

#include "actors/client/transport/event_loop.hpp"

#include <caf/fwd.hpp>
#include <memory>

namespace troupe::lab::detail {

/// Returns a loop whose tasks and timers are steps of a new actor, on that actor's clock. Only for
/// an actor system that runs on one thread. `stop` runs the remaining tasks in its caller.
std::shared_ptr<clients::event_loop> make_actor_loop(caf::actor_system& system);

} // namespace troupe::lab::detail
