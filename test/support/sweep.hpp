#pragma once

#include <cstdint>
#include <cstdlib>

namespace troupe::test {

/// Returns how many of `all` seeds to run: a fifth, unless TROUPE_FULL_SWEEPS is set.
inline std::uint64_t sweep(std::uint64_t all) {
  return std::getenv("TROUPE_FULL_SWEEPS") != nullptr ? all : (all + 4) / 5;
}

} // namespace troupe::test
