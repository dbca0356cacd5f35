#pragma once

#include <caf/fwd.hpp>
#include <functional>

namespace troupe::lab::detail {

struct scheduler_hooks {
  /// Called on the worker thread around each message that an actor handles, unless it is hidden.
  std::function<void(caf::scheduled_actor&)> before_step;
  std::function<void()> after_step;
  /// Called by the actor system's destructor, after the worker and clock threads have ended.
  std::function<void()> after_stop;
};

/// Gives the actor system one worker thread, which calls the hooks.
void use_node_scheduler(caf::actor_system_config& config, scheduler_hooks hooks);

} // namespace troupe::lab::detail
