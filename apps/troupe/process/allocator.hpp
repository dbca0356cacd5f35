#pragma once

#include <chrono>

namespace troupe {

/// Makes jemalloc return free pages to the system within `delay`, instead of its default of 10 s.
/// Does nothing with another allocator, or if MALLOC_CONF has changed the delay. Threads
/// that have allocated already may keep the old delay.
void set_allocator_decay(std::chrono::milliseconds delay);

/// Starts jemalloc's background thread. Without it, only a thread that keeps allocating returns its
/// free pages to the system. Does nothing with another allocator, or if MALLOC_CONF sets this
/// option.
void start_allocator_thread();

} // namespace troupe
