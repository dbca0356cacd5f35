#pragma once

#include "actors/scheduler/run_queue.hpp"

#include <caf/fwd.hpp>

namespace troupe::inlining {

/// Enables inline execution in an actor system. Its scheduler shares one FIFO queue among its
/// workers, but first offers each job to the `run_queue` of the thread that woke it. A worker has
/// such a queue while it runs an actor that has opted in.
void use_scheduler(caf::actor_system_config& config, const limits& bounds = {});

/// Null unless `system` was configured by `use_scheduler`.
const limits* limits_of(caf::actor_system& system);

} // namespace troupe::inlining
