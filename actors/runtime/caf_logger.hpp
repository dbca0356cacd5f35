#pragma once

namespace caf {

class actor_system;

} // namespace caf

namespace troupe {

/// `caf::logger::set_current_actor_system` of CAF 0.17. It is null in a program without that CAF.
[[gnu::weak]] void set_current_caf_system(caf::actor_system* system) __asm__(
  "_ZN3caf6logger24set_current_actor_systemEPNS_12actor_systemE");

/// A thread that has spawned an actor holds the logger of that actor's system, and the system's
/// destructor waits for all such threads. Call this after a spawn on a thread that may outlive it.
inline void release_caf_logger() {
  if (set_current_caf_system != nullptr)
    set_current_caf_system(nullptr);
}

} // namespace troupe
