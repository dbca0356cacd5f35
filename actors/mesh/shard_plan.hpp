// Assigns entities to shards, and shards to processes. Each process computes the same plan from the
// same revision, so there is no coordinator. Pure.

#pragma once

#include "messages/ids.hpp"

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace troupe::meshes {

/// Part of the format: it must never change. `shards` is 0 for a singleton.
std::uint32_t shard_of(std::string_view entity, std::uint32_t shards);

/// For each shard, the lease of a process, or nothing.
using shard_owners = std::vector<std::optional<lease_id>>;

/// Returns for each shard the process that keeps or takes it, or nothing if its owner must release
/// it first. `processes` are ordered oldest first.
///
/// Shares differ by at most one shard, and the older processes have the larger ones. So a join
/// raises no share and a loss lowers none, and no shard moves between the other processes.
shard_owners plan_shards(const std::vector<lease_id>& processes, const shard_owners& current);

} // namespace troupe::meshes
