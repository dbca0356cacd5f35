#include "actors/mesh/shard_plan.hpp"

#include <map>
#include <xxhash.h>

namespace troupe::meshes {

std::uint32_t shard_of(std::string_view entity, std::uint32_t shards) {
  return shards == 0 ? 0
                     : static_cast<std::uint32_t>(XXH64(entity.data(), entity.size(), 0) % shards);
}

shard_owners plan_shards(const std::vector<lease_id>& processes, const shard_owners& current) {
  std::map<lease_id, std::size_t> room;
  for (std::size_t rank = 0; rank < processes.size(); ++rank)
    room[processes[rank]] = (current.size() + processes.size() - 1 - rank) / processes.size();
  shard_owners planned(current.size());
  const auto assign = [&](std::size_t shard, lease_id process) {
    if (room[process] == 0)
      return false;
    --room[process];
    planned[shard] = process;
    return true;
  };
  for (std::size_t shard = 0; shard < current.size(); ++shard)
    if (const auto& owner = current[shard])
      assign(shard, *owner);
  auto next = processes.begin();
  for (std::size_t shard = 0; shard < current.size(); ++shard)
    while (!current[shard] && next != processes.end() && !assign(shard, *next))
      ++next;
  return planned;
}

} // namespace troupe::meshes
