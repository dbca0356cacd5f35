#include "actors/runtime/log/log.hpp"
#include "actors/sim/scenario/simulation.hpp"
#include "apps/troupe-lab/campaign.hpp"

#include <gtest/gtest.h>
#include <string>

namespace troupe::sim {
namespace {

using namespace std::chrono_literals;

/// Runs the script with n1 as the leader. A member applies 100 puts per second unless it is slowed.
overload_counts run_loaded(const std::string& script) {
  log::configure({.least = log::level::fatal});
  keep_memory();
  const auto report = simulate({.faults = parse_faults("2500 transfer node=1\n" + script)});
  EXPECT_EQ(report.failure, "") << script;
  return report.overload;
}

void expect_undisturbed(const overload_counts& seen) {
  EXPECT_EQ(seen.leader_changes, 0U);
  EXPECT_EQ(seen.ended_watches, 0U);
  EXPECT_EQ(seen.refused_gets, 0U);
  EXPECT_EQ(seen.timed_out_gets, 0U);
}

void sweep_overload(unsigned nodes, std::uint64_t first, std::uint64_t last) {
  log::configure({.least = log::level::fatal});
  keep_memory();
  const lab_cli::settings chosen{.nodes = nodes,
                                 .first_seed = first,
                                 .last_seed = last,
                                 .jobs = 0,
                                 .span = 20s,
                                 .overload = true};
  const auto done = lab_cli::run_all(chosen, nullptr);
  EXPECT_TRUE(done.findings.empty()) << lab_cli::summary(chosen, done);
}

TEST(overload, throughput_follows_cpu_time_and_bandwidth) {
  const auto writes = [](const std::string& more) {
    const auto seen = run_loaded("3000 closed_load node=1 lasts=10000 amount=10 " + more);
    return static_cast<double>(seen.writes_under_load);
  };
  EXPECT_NEAR(writes(""), 1000, 100);
  EXPECT_NEAR(writes("puts=5 scans=1"), 100, 10);
  EXPECT_NEAR(writes("\n3000 slow_cpu lasts=10000 amount=20"), 500, 50);
  EXPECT_NEAR(writes("bytes=10000\n3000 bandwidth lasts=10000 amount=200"), 200, 20);
}

TEST(overload, two_slow_members_of_three_slow_the_writers_and_keep_serving) {
  for (const auto* slow : {"node=1", "node=3"}) {
    const auto seen = run_loaded("3000 closed_load lasts=30000 amount=60 puts=5\n"
                                 "3000 slow_cpu node=2 lasts=30000 amount=50\n"
                                 "3000 slow_cpu lasts=30000 amount=50 "
                                 + std::string{slow});
    expect_undisturbed(seen);
    EXPECT_GE(seen.writes_under_load, 100U) << "a quorum applies 120";
    EXPECT_EQ(seen.unknown, 0U);
  }
}

TEST(overload, a_burst_over_slow_links_ends_no_watch) {
  const auto seen = run_loaded("3000 bandwidth lasts=10000 amount=1250\n"
                               "3000 closed_load node=1 lasts=1 amount=28 bytes=250000");
  expect_undisturbed(seen);
  EXPECT_EQ(seen.writes_under_load, 28U);
}

// Its puts begin after it has fallen behind: one that it accepts on the way there may time out.
TEST(overload, a_follower_far_behind_the_commit_index_refuses_at_once) {
  for (const auto* cause : {"slow_disk node=3 amount=1200", "bandwidth peer=3 amount=400"}) {
    const auto seen = run_loaded("3000 open_load node=1 lasts=20000 amount=50 bytes=20000\n"
                                 "11000 open_load node=3 lasts=12000 amount=2\n"
                                 "3000 "
                                 + std::string{cause} + " lasts=20000");
    EXPECT_GT(seen.refused_gets, 0U) << cause;
    EXPECT_EQ(seen.timed_out_gets, 0U) << cause;
    EXPECT_EQ(seen.unknown, 0U) << cause;
    EXPECT_EQ(seen.leader_changes, 0U) << cause;
  }
}

TEST(overload, one_slow_follower_slows_no_writer) {
  const auto seen = run_loaded("3000 closed_load lasts=30000 amount=60\n"
                               "3000 slow_cpu node=3 lasts=30000 amount=50");
  EXPECT_GE(seen.writes_under_load, 2700U) << "a quorum applies 3000";
  EXPECT_EQ(seen.leader_changes, 0U);
}

TEST(overload, one_slow_leader_hands_over_once) {
  const auto seen = run_loaded("3000 closed_load lasts=30000 amount=60\n"
                               "3000 slow_cpu node=1 lasts=30000 amount=50");
  EXPECT_GE(seen.writes_under_load, 2400U) << "a quorum applies 3000";
  EXPECT_EQ(seen.leader_changes, 1U);
}

TEST(overload, ten_times_the_capacity_keeps_the_throughput_and_few_outcomes_are_unknown) {
  for (const std::string load : {"open_load", "closed_load"}) {
    const auto seen = run_loaded("3000 " + load + " lasts=20000 amount=1000");
    expect_undisturbed(seen);
    EXPECT_GE(seen.writes_under_load, 1600U) << load << ": a quorum applies 2000";
    EXPECT_GT(seen.refused, 0U) << load;
    EXPECT_LT(100 * seen.unknown, seen.acknowledged) << load;
  }
}

TEST(overload, refusals_during_a_handover_do_not_clog_slow_links) {
  log::configure({.least = log::level::fatal});
  const auto faults = parse_faults("3000 slow_cpu node=2 lasts=8262 amount=50\n"
                                   "3000 bandwidth lasts=8262 amount=500\n"
                                   "3000 open_load lasts=8262 amount=1000 bytes=20000\n");
  EXPECT_EQ(simulate({.seed = 33, .faults = faults}).failure, "");
}

TEST(overload, large_values_after_scans_do_not_clog_the_link_to_the_leader) {
  log::configure({.least = log::level::fatal});
  const auto faults = parse_faults("3000 slow_cpu node=2 lasts=9534 amount=50\n"
                                   "3000 closed_load lasts=9534 amount=33 scans=1\n"
                                   "12535 slow_cpu node=2 lasts=5005 amount=20\n"
                                   "12535 slow_cpu node=3 lasts=5005 amount=50\n"
                                   "12535 bandwidth peer=2 lasts=5005 amount=500\n"
                                   "12535 open_load node=1 lasts=5005 amount=150 bytes=20000\n"
                                   "17541 slow_cpu node=2 lasts=5458 amount=15\n"
                                   "17541 bandwidth peer=3 lasts=5458 amount=500\n"
                                   "17541 open_load node=1 lasts=5458 amount=300 bytes=20000\n");
  EXPECT_EQ(simulate({.seed = 110, .faults = faults}).failure, "");
}

TEST(overload, a_seed_and_its_printed_script_replay_the_run) {
  log::configure({.least = log::level::fatal});
  const auto first = simulate({.seed = 3, .overload = true});
  EXPECT_EQ(simulate({.seed = 3, .faults = parse_faults(print(first.faults))}).hash, first.hash);
}

TEST(overload, a_quorum_serves_and_throughput_returns) {
  sweep_overload(3, 41, 48);
  sweep_overload(5, 2, 3);
}

TEST(long_overload, a_quorum_serves_and_throughput_returns) {
  sweep_overload(3, 101, 4100);
  sweep_overload(5, 101, 1000);
  sweep_overload(1, 101, 200);
}

} // namespace
} // namespace troupe::sim
