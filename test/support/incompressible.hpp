#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace troupe::test {

/// Returns pseudo-random bytes, which take their full size in the Raft log and on a peer link.
/// Values in one batch need different seeds.
inline std::string incompressible(std::size_t size, std::uint64_t seed = 0) {
  std::string result(size, '\0');
  for (auto *at = result.data(), *end = at + size; at != end; ++at) {
    seed = (seed * 6364136223846793005U) + 1442695040888963407U;
    *at = static_cast<char>(seed >> 56U);
  }
  return result;
}

} // namespace troupe::test
