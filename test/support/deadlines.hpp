#pragma once

#include <chrono>
#include <cstdlib>
#include <string>

namespace troupe::test {

/// Returns how long a test waits before it calls something stuck: a minute, times TROUPE_PATIENCE.
inline std::chrono::seconds patience() {
  const char* factor = std::getenv("TROUPE_PATIENCE");
  return std::chrono::minutes{factor == nullptr || *factor == '\0' ? 1 : std::stoi(factor)};
}

} // namespace troupe::test
