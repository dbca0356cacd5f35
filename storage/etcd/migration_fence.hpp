#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

namespace troupe::etcd {

/// Returns whether the member IDs of etcd's CORRUPT alarms are all markers with which `troupectl
/// migrate` stops writes (apps/troupectl/migrate/markers.hpp). They say nothing about the data.
inline bool is_migration_fence(const std::vector<std::uint64_t>& ids) {
  // Each process first raises a marker whose 26 low bits are fixed. Its others differ only in them.
  constexpr std::uint64_t low_bits = (1U << 26) - 1;
  constexpr std::uint64_t fenced = 0x1295c2a;
  return std::ranges::all_of(
    ids, [&](std::uint64_t id) { return std::ranges::contains(ids, (id & ~low_bits) | fenced); });
}

} // namespace troupe::etcd
