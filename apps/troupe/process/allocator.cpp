#include "apps/troupe/process/allocator.hpp"

#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <sys/types.h>

// Weak, because sanitizer builds do not link jemalloc.
extern "C" [[gnu::weak]] int mallctl(const char* name, void* old_value, std::size_t* old_size,
                                     void* new_value, std::size_t new_size);

namespace troupe {

void set_allocator_decay(std::chrono::milliseconds delay) {
  constexpr ssize_t default_ms = 10'000;
  ssize_t ms = 0;
  std::size_t size = sizeof ms;
  if (mallctl == nullptr || mallctl("opt.dirty_decay_ms", &ms, &size, nullptr, 0) != 0
      || ms != default_ms)
    return;
  ms = delay.count();
  // The default for new arenas, and the arena that exists already.
  for (const char* name : {"arenas.dirty_decay_ms", "arena.0.dirty_decay_ms"})
    mallctl(name, nullptr, nullptr, &ms, sizeof ms);
}

void start_allocator_thread() {
  const char* options = std::getenv("MALLOC_CONF");
  if (mallctl == nullptr
      || (options != nullptr && std::strstr(options, "background_thread") != nullptr))
    return;
  std::size_t threads = 1;
  mallctl("max_background_threads", nullptr, nullptr, &threads, sizeof threads);
  bool enabled = true;
  mallctl("background_thread", nullptr, nullptr, &enabled, sizeof enabled);
}

} // namespace troupe
