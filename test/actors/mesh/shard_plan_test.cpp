#include "actors/mesh/shard_plan.hpp"

#include <algorithm>
#include <gtest/gtest.h>
#include <random>

namespace troupe::meshes {
namespace {

TEST(shard_plan, balances_and_moves_only_the_shards_of_the_process_that_joins_or_leaves) {
  std::mt19937 random{1};
  for (const std::size_t shards : {1, 2, 7, 30}) {
    std::vector<lease_id> processes;
    shard_owners owners(shards);
    for (std::int64_t step = 1; step <= 100; ++step) {
      lease_id changed{1000 - step};
      if (processes.size() < 2 + random() % 8)
        processes.push_back(changed);
      else
        std::erase(processes, changed = processes[random() % processes.size()]);
      // The processes carry out the plan one shard at a time, in any order.
      const auto before = owners;
      std::size_t writes = 0;
      for (shard_owners planned; (planned = plan_shards(processes, owners)) != owners;) {
        const auto shard = random() % shards;
        writes += std::exchange(owners[shard], planned[shard]) != planned[shard] ? 1 : 0;
      }
      EXPECT_LE(writes,
                2U * (std::ranges::count(before, changed) + std::ranges::count(owners, changed)));
      for (std::size_t shard = 0; shard < shards; ++shard) {
        ASSERT_TRUE(owners[shard]);
        EXPECT_TRUE(before[shard] == owners[shard] || before[shard] == changed
                    || owners[shard] == changed);
      }
      for (const auto process : processes)
        EXPECT_LE(std::ranges::count(owners, process) - shards / processes.size(), 1U);
    }
  }
}

} // namespace
} // namespace troupe::meshes
