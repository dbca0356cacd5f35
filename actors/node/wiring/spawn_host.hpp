#pragma once

#include "actors/scheduler/blocking_pool.hpp"

#include <caf/actor_system.hpp>
#include <memory>
#include <utility>

namespace troupe {

/// Spawns an actor whose behavior takes a shared pointer to `host`.
template <class Behavior, class Host>
auto spawn_host(caf::actor_system& system, bool detached, Behavior behavior, Host host) {
  auto shared = std::make_shared<Host>(std::move(host));
  return detached ? system.spawn<caf::detached>(behavior, shared) : system.spawn(behavior, shared);
}

/// As `spawn_host`, for an actor that is mostly idle.
template <class Behavior, class Host>
auto spawn_host(blocking_pool& pool, bool blocks, Behavior behavior, Host host) {
  auto shared = std::make_shared<Host>(std::move(host));
  return blocks ? pool.spawn(behavior, shared) : pool.system().spawn(behavior, shared);
}

} // namespace troupe
