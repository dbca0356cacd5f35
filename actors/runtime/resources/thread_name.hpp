// Names for the threads of a node, which CAF calls "caf.actor" or "caf.multiplexer" whatever they
// do. `top -H`, perf and test/bench/serial_stages show them. Linux allows 15 characters.

#pragma once

#include <pthread.h>

namespace troupe {

inline void name_this_thread(const char* name) {
  pthread_setname_np(pthread_self(), name);
}

/// Does nothing unless the actor is detached. Only the actor itself may call this.
template <class Actor>
void name_own_thread(const Actor* self, const char* name) {
  if (self->getf(Actor::is_detached_flag))
    name_this_thread(name);
}

} // namespace troupe
