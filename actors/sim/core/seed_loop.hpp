#pragma once

#include <cstdint>
#include <functional>

namespace troupe::sim {

/// The seeds from `first` to `last`, inclusive.
struct seed_range {
  std::uint64_t first = 1;
  std::uint64_t last = 1;

  /// Saturates for the range of all seeds.
  std::uint64_t size() const {
    const auto count = last - first + 1;
    return count == 0 ? last : count;
  }
};

/// Calls `run` for the seeds in ascending order, on `jobs` threads; 0 means one per CPU. Once a
/// call has returned false or thrown, no further seed starts, but all lower seeds run to their end.
/// So the lowest seed that stops the loop does not depend on `jobs`. If that call threw, its
/// exception is rethrown.
void for_each_seed(seed_range seeds, unsigned jobs, const std::function<bool(std::uint64_t)>& run);

} // namespace troupe::sim
