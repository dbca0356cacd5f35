#include "actors/runtime/log/log.hpp"
#include "actors/sim/scenario/simulation.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

namespace troupe::sim {
namespace {

simulation_report run_script(const std::string& script, std::uint64_t seed, unsigned nodes = 3) {
  log::configure({.least = log::level::fatal});
  // With a short log tail, a stalled store soon reaches its memory limit.
  return simulate(
    {.nodes = nodes, .seed = seed, .faults = parse_faults(script), .log_tail_bytes = 600});
}

TEST(partial_faults, a_healthy_majority_commits_while_any_one_member_is_faulty) {
  for (const auto* fault : {"stall_disk node", "stall_apply node", "slow_disk amount=200 node",
                            "slow_apply amount=1200 node", "cut node", "cut peer", "pause node"}) {
    std::uint64_t elections = 0;
    for (const auto node : {1, 2, 3}) {
      const auto script = fmt::format("1500 {}={} lasts=8500", fault, node);
      const auto report = run_script(script, 1);
      EXPECT_EQ(report.failure, "") << script;
      elections += report.elections;
    }
    EXPECT_EQ(elections, 3U + 1) << fault << ": only the faulty leader is replaced, and only once";
  }
}

TEST(partial_faults, equal_slowness_moves_no_leader) {
  std::uint64_t seed = 0;
  for (const auto* fault :
       {"slow_disk amount=60", "slow_disk amount=200", "slow_disk amount=700",
        "slow_disk amount=2500", "stall_disk", "slow_apply amount=300", "slow_apply amount=1200",
        "slow_apply amount=4000", "stall_apply", "pause"})
    for (const auto nodes : {3U, 5U}) {
      const auto report = run_script(fmt::format("2000 {} lasts=7000", fault), ++seed, nodes);
      EXPECT_EQ(report.failure, "") << fault << ", seed " << seed;
      EXPECT_EQ(report.elections, 1U) << fault << ", seed " << seed;
    }
}

// The election timeout is 300 ms, so these are as slow as fsyncs of 1.1 s and 3 s with the
// defaults.
TEST(partial_faults, members_with_slow_disks_elect_a_new_leader) {
  log::configure({.least = log::level::fatal});
  std::uint64_t seed = 0;
  for (const auto* slow :
       {"1500 slow_disk amount=330 lasts=30000\n", "1500 slow_disk amount=900 lasts=30000\n",
        "1500 slow_disk amount=900 lasts=30000 node=1\n1500 slow_disk amount=900 lasts=30000 "
        "node=2\n"})
    for (const auto* event :
         {"4000 strand lasts=25000 amount=50", "4000 transfer node=1\n4500 transfer node=2",
          "4000 kill node=1 lasts=100\n4000 kill node=2 lasts=200\n4000 kill node=3 lasts=300"}) {
      const auto script = std::string{slow} + event;
      const auto report = simulate({.nodes = 3,
                                    .seed = ++seed,
                                    .span = std::chrono::seconds{26},
                                    .faults = parse_faults(script)});
      EXPECT_EQ(report.failure, "") << script;
      // A transfer times out if its target needs too long to catch up.
      EXPECT_TRUE(report.elections > 1 || script.find("transfer") != std::string::npos) << script;
    }
}

// On these links ReadIndex rounds overlap.
TEST(partial_faults, reads_on_slow_links_stay_linearizable_through_losses_and_leader_changes) {
  const auto* script = "0 delay lasts=9500 amount=80\n2500 drop lasts=1500 amount=10\n"
                       "4500 strand lasts=2500 amount=500\n8500 transfer\n";
  for (std::uint64_t seed = 1; seed <= 6; ++seed)
    EXPECT_EQ(run_script(script, seed, seed % 2 == 0 ? 3 : 5).failure, "") << "seed " << seed;
}

} // namespace
} // namespace troupe::sim
