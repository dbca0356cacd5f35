#include "actors/apply/auto_compaction.hpp"

#include <gtest/gtest.h>

namespace troupe::apply {
namespace {

using namespace std::chrono_literals;
using mode = auto_compaction_policy::mode;

time_point at(std::chrono::nanoseconds t) {
  return time_point{t};
}

using targets = std::vector<std::pair<std::chrono::minutes, std::int64_t>>;

/// Runs `minutes` ticks, one a minute, with the revision equal to the minute; returns what was
/// asked for and when.
targets run(auto_compaction& policy, int minutes, bool leads = true) {
  targets result;
  for (std::chrono::minutes now{0}; now <= std::chrono::minutes{minutes}; ++now)
    if (auto target = policy.on_tick(at(now), now.count(), leads))
      result.emplace_back(now, *target);
  return result;
}

TEST(auto_compaction, off_asks_for_nothing) {
  auto_compaction off{{}, at(0min)};
  EXPECT_TRUE(run(off, 10000).empty());
}

TEST(auto_compaction, revision_mode_keeps_the_last_revisions) {
  auto_compaction policy{{.kind = mode::revision, .retention_revisions = 7}, at(0min)};
  EXPECT_EQ(run(policy, 21), (targets{{10min, 3}, {15min, 8}, {20min, 13}}));
}

TEST(auto_compaction, short_period_compacts_each_period_to_the_revision_one_period_ago) {
  auto_compaction policy{{.kind = mode::periodic, .retention_period = 10min}, at(0min)};
  EXPECT_EQ(run(policy, 41), (targets{{20min, 10}, {30min, 20}, {40min, 30}}));
}

TEST(auto_compaction, long_period_compacts_each_hour) {
  auto_compaction policy{{.kind = mode::periodic, .retention_period = 180min}, at(0min)};
  EXPECT_EQ(run(policy, 361), (targets{{240min, 60}, {300min, 120}, {360min, 180}}));
}

TEST(auto_compaction, history_from_before_the_start_counts_from_its_newest_revision) {
  const auto first_target = [](const std::vector<revision_time>& times) {
    auto_compaction policy{{.kind = mode::periodic, .retention_period = 10min}, at(0min)};
    policy.add_history(times, at(0min));
    auto now = 0min;
    std::optional<std::int64_t> target;
    while (!(target = policy.on_tick(at(now), 100, true)))
      ++now;
    return std::pair{now, *target};
  };
  constexpr std::int64_t minute = 60'000;
  EXPECT_EQ(first_target({{10, 0}, {20, 5 * minute}, {30, 9 * minute}, {40, 16 * minute}}),
            (targets::value_type{0min, 20}));
  EXPECT_EQ(first_target({{10, 0}, {20, 7 * minute}}), (targets::value_type{3min, 10}));
  EXPECT_EQ(first_target({}), (targets::value_type{10min, 100}));
}

TEST(auto_compaction, nothing_new_is_not_compacted_again) {
  auto_compaction policy{{.kind = mode::periodic, .retention_period = 10min}, at(0min)};
  int asked = 0;
  for (auto now = 0min; now <= 100min; ++now)
    asked += policy.on_tick(at(now), 5, true).has_value();
  EXPECT_EQ(asked, 1);
}

TEST(auto_compaction, only_the_leader_compacts) {
  auto_compaction policy{{.kind = mode::revision, .retention_revisions = 1}, at(0min)};
  EXPECT_TRUE(run(policy, 60, false).empty());
}

} // namespace
} // namespace troupe::apply
