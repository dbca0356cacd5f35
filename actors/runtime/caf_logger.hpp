#pragma once

#include <caf/logger.hpp>

namespace troupe {

/// A thread that has spawned an actor holds the logger of that actor's system, and the system's
/// destructor waits for all such threads. Call this after a spawn on a thread that may outlive it.
inline void release_caf_logger() {
  caf::logger::set_current_actor_system(nullptr);
}

} // namespace troupe
