#pragma once

#include "actors/scheduler/run_queue.hpp"

#include <caf/fwd.hpp>

namespace troupe::inlining {

/// Loads CAF's middleman with a `default_multiplexer` that runs the actors that its brokers wake,
/// and calls `use_scheduler`.
///
/// After each poll of the sockets, the multiplexer runs brokers and posted functions one step at a
/// time, and after each step the actors that were woken. All of this shares one budget, so a thread
/// that is busy with its own connections leaves the actors to the scheduler. Socket registrations
/// take effect after every step.
void use_multiplexer(caf::actor_system_config& config, thread_kind kind, const limits& bounds = {});

} // namespace troupe::inlining
