#include "apps/troupe/memory_budget.hpp"

#include <algorithm>

namespace troupe::options {

std::uint64_t budget_within(std::uint64_t limit, std::uint64_t preferred) {
  return std::max(std::min(limit / memory_per_budget, preferred), min_memory_budget_bytes);
}

} // namespace troupe::options
