#pragma once

#include "actors/admission/output_budget.hpp"

#include <algorithm>
#include <cstddef>

namespace troupe::test {

/// Adds `bytes` to `budget.used()` as many small responses would; a single charge may be oversized.
inline output_charge fill_budget(output_budget& budget, std::size_t bytes) {
  output_charge result;
  while (result.bytes() < bytes) {
    auto part = budget.charge(std::min(bytes - result.bytes(), budget.limit() / 8));
    result.merge(part);
  }
  return result;
}

} // namespace troupe::test
