#pragma once

#include <chrono>

namespace troupe {

/// Makes jemalloc return free pages to the system within `delay`, instead of its default of 10 s.
/// Does nothing with another allocator, or if MALLOC_CONF has changed the delay. Threads
/// that have allocated already may keep the old delay.
void set_allocator_decay(std::chrono::milliseconds delay);

} // namespace troupe
