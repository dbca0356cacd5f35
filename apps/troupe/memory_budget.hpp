#pragma once

#include <cstdint>

namespace troupe::options {

/// The smallest value of --memory-budget-bytes.
inline constexpr std::uint64_t min_memory_budget_bytes = std::uint64_t{64} << 20;

/// Under load the process needs up to this multiple of its budget: requests in flight, the log's
/// tail, RocksDB's compactions and allocator overhead come on top of it.
inline constexpr std::uint64_t memory_per_budget = 4;

/// Returns `preferred`, lowered so that the process fits into `limit`, but at least the minimum.
std::uint64_t budget_within(std::uint64_t limit, std::uint64_t preferred);

} // namespace troupe::options
