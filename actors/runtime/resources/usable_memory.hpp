#pragma once

#include "actors/runtime/resources/cgroup.hpp"

#include <algorithm>
#include <cstdint>
#include <unistd.h>

namespace troupe {

/// Returns the bytes of memory of this machine, or the cgroup's limit if that is lower.
inline std::uint64_t usable_memory() {
  static const auto bytes =
    std::min(static_cast<std::uint64_t>(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE)),
             cgroup::memory_limit().value_or(UINT64_MAX));
  return bytes;
}

} // namespace troupe
