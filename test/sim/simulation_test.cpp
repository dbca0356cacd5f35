#include "actors/runtime/log/log.hpp"
#include "actors/sim/checks/linearizability.hpp"
#include "actors/sim/core/timeline.hpp"
#include "actors/sim/scenario/simulation.hpp"
#include "test/sim/handover.hpp"

#include <algorithm>
#include <filesystem>
#include <gtest/gtest.h>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

namespace troupe::sim {
namespace {

using namespace std::chrono_literals;

struct range_of_seeds {
  unsigned nodes;
  std::uint64_t first;
  std::uint64_t last;
};

/// What it takes to look into a failed run: how it is repeated, the faults it needs, and a drawing
/// of its last messages.
std::string explain(simulation_plan plan, const simulation_report& failed) {
  const auto command = "troupe-lab run --seconds " + std::to_string(plan.span / 1s) + " --nodes "
                       + std::to_string(plan.nodes) + " --seeds " + std::to_string(plan.seed)
                       + " --witness off --priorities none"
                       + (plan.leader_lease_reads ? " --leader-lease-reads" : "");
  plan.faults = shrink(plan, failed.faults, nullptr);
  const auto drawing = std::filesystem::absolute("simulation-" + std::to_string(plan.nodes) + "-"
                                                 + std::to_string(plan.seed) + ".svg");
  plan.with_timeline = true;
  write_timeline(simulate(plan).timeline, drawing.string());
  return command + "\nfails with these faults alone, as " + drawing.string() + " shows:\n"
         + print(*plan.faults);
}

class simulation : public ::testing::Test {
protected:
  simulation() {
    log::configure({.least = log::level::fatal});
    keep_memory();
  }

  /// Runs seeds until one fails.
  void run_seeds(const range_of_seeds& range,
                 const std::optional<fault_script>& faults = std::nullopt) {
    for (auto seed = range.first; seed <= range.last; ++seed) {
      const simulation_plan plan{.nodes = range.nodes,
                                 .seed = seed,
                                 .span = span,
                                 .faults = faults,
                                 .leader_lease_reads = leader_lease_reads};
      const auto report = simulate(plan);
      ASSERT_EQ(report.failure, "") << explain(plan, report);
      elections += report.elections;
      restarts += report.restarts - range.nodes;
      overwritten += report.overwritten;
      installations += report.installations;
      reread += report.reread;
      quarantines += report.quarantines;
      configurations += report.configurations;
      joint += report.joint;
      departures += report.departures;
      refused_logs += report.refused_logs;
      beyond_help += report.beyond_help ? 1 : 0;
      writes += report.writes;
      reads += report.reads;
      watch_events += report.watch_events;
      auth_changes += report.auth_changes;
      denials += report.denials;
      accepted_tokens += report.accepted_tokens;
      forbidden_entries += report.forbidden_entries;
    }
  }

  std::chrono::milliseconds span = 4s;
  bool leader_lease_reads = false;
  std::uint64_t elections = 0;
  std::uint64_t restarts = 0;
  std::uint64_t overwritten = 0;
  std::uint64_t installations = 0;
  std::uint64_t reread = 0;
  std::uint64_t quarantines = 0;
  std::uint64_t configurations = 0;
  std::uint64_t joint = 0;
  std::uint64_t departures = 0;
  std::uint64_t refused_logs = 0;
  std::uint64_t beyond_help = 0;
  std::uint64_t writes = 0;
  std::uint64_t reads = 0;
  std::uint64_t watch_events = 0;
  std::uint64_t auth_changes = 0;
  std::uint64_t denials = 0;
  std::uint64_t accepted_tokens = 0;
  std::uint64_t forbidden_entries = 0;
};

TEST_F(simulation, a_sample_of_many_seeds_passes) {
  run_seeds({3, 1, 100});
  run_seeds({5, 1, 50});
  for (const auto count : {elections, restarts, installations, quarantines, configurations, writes,
                           reads, watch_events, denials, accepted_tokens})
    EXPECT_GT(count, 0u);
}

// After a long pause of all members, the unanswered writes of about one seed in 20 have too many
// orders to search. The simulator must then take their order from the stored changes.
TEST_F(simulation, decides_a_history_with_many_unanswered_writes) {
  constexpr std::uint64_t search_limit = 100'000;
  simulation_plan plan{.faults = parse_faults("1100 pause lasts=8000"), .auth = false};
  for (; plan.seed <= 300; ++plan.seed) {
    const auto report = simulate(plan);
    ASSERT_EQ(report.failure, "") << "seed " << plan.seed;
    if (!check_linearizability(report.history.operations, search_limit).holds()) {
      EXPECT_GT(report.search_states, 0u) << "seed " << plan.seed;
      EXPECT_LT(report.search_states, search_limit) << "seed " << plan.seed;
      return;
    }
  }
  FAIL() << "the clients' history alone was enough to decide every run";
}

class many_seeds : public simulation, public ::testing::WithParamInterface<range_of_seeds> {};

TEST_P(many_seeds, keep_every_promise) {
  run_seeds(GetParam());
  // A storm that never blows shows nothing.
  EXPECT_GT(elections, 60u);
  EXPECT_GT(restarts, 60u);
  EXPECT_GT(overwritten, 0u);
  EXPECT_GT(installations, 5u);
  EXPECT_GT(reread, 0u);
  EXPECT_GT(quarantines, 5u);
  EXPECT_GT(configurations, 300u);
  EXPECT_GT(departures, 10u);
  EXPECT_GT(refused_logs, 3u);
  EXPECT_LT(beyond_help, 10u) << "nothing is asked of the members of such a run";
  EXPECT_GT(writes, 2'000u);
  EXPECT_GT(reads, 1'000u);
  EXPECT_GT(watch_events, 5'000u);
  EXPECT_GT(auth_changes, 500u);
  EXPECT_GT(denials, 100u);
  EXPECT_GT(forbidden_entries, 5u);
}

std::vector<range_of_seeds> ranges() {
  constexpr std::uint64_t each = 250;
  constexpr std::uint64_t all = 4 * each;
  std::vector<range_of_seeds> result;
  for (unsigned nodes : {3, 5})
    for (std::uint64_t first = 1; first <= all; first += each)
      result.push_back({nodes, first, first + each - 1});
  return result;
}

// In parts, so that a run of the tests takes several at a time.
INSTANTIATE_TEST_SUITE_P(clusters, many_seeds, ::testing::ValuesIn(ranges()), [](const auto& info) {
  return std::to_string(info.param.nodes) + "_members_from_" + std::to_string(info.param.first);
});

// --- members come and go

class members : public simulation {
protected:
  /// Seeds that differ in all but this script, with the weather of `seed`.
  void change(const char* script, unsigned nodes = 3) {
    run_seeds({nodes, 1, 15}, parse_faults(script));
  }
};

TEST_F(members, a_new_one_starts_empty_and_is_promoted) {
  change("1000 add_learner node=4\n1500 kill node=2 lasts=500\n2000 promote node=4\n");
  EXPECT_GE(configurations, 15u * 3);
  EXPECT_GT(installations, 0u) << "the log does not reach back to the beginning";
}

TEST_F(members, the_leader_itself_is_removed_and_comes_back_as_another) {
  change("1200 remove\n1800 add_voter node=1\n1800 add_voter node=2\n1800 add_voter node=3\n");
  EXPECT_GE(departures, 15u);
  EXPECT_GE(configurations, 15u * 3);
}

TEST_F(members, everybody_is_replaced_while_one_is_away) {
  change("1000 add_voter node=4\n1100 kill node=3 lasts=2500\n1500 add_voter node=5\n"
         "2000 remove node=1\n2500 remove node=2\n");
  EXPECT_GE(departures, 15u * 2);
}

/// Two votes change at once, and whoever leads is cut off or ends in the middle of it.
TEST_F(members, several_change_at_once_while_leaders_fail) {
  change("1000 regroup node=4 peer=5\n1003 strand lasts=700 amount=100\n"
         "1900 regroup node=2 peer=3\n1903 power_cut node=1 lasts=400\n",
         5);
  EXPECT_GE(joint, 10u);
}

TEST_F(members, one_whose_log_has_rotted_fetches_the_entries_or_is_replaced) {
  change("1500 bit_rot node=1 lasts=100 amount=7\n2500 bit_rot node=2 amount=4711\n");
  EXPECT_GT(refused_logs, 0u);
  EXPECT_LT(refused_logs, 15u) << "only damage before the newest segment keeps it from starting";
  EXPECT_GE(departures + configurations, refused_logs * 3) << "removed, and added anew";
  EXPECT_EQ(beyond_help, 0u);
}

TEST_F(members, those_that_lose_their_volumes_rejoin_without_an_operator) {
  change("1200 lost_volume node=1 lasts=100 amount=2\n1350 power_cut node=2 lasts=200\n"
         "3000 lost_volume node=3 lasts=50\n");
  EXPECT_GE(configurations, 15u * 4) << "replaced and promoted";
  EXPECT_EQ(beyond_help, 0u);
}

/// When it goes on it finds the removal of n4 in its mailbox, and has not noticed that n2 is gone,
/// which it needs without n4. The new learner comes first, so writes still succeed for a moment.
TEST_F(members, a_removal_that_a_stranded_leader_takes_up_late_can_be_beyond_help) {
  change("1142 regroup node=3 peer=5\n1391 power_cut node=4 lasts=3770 kept=50\n"
         "1564 strand lasts=2460 amount=255\n1751 add_learner node=6\n1881 remove\n"
         "1979 bit_rot node=2 lasts=385 amount=13327\n",
         5);
  EXPECT_GT(beyond_help, 0u);
}

/// A leader whose own disk is stalled applies nothing while the others commit. Whoever asks it
/// about a lease that was granted meanwhile waits until it has caught up.
TEST_F(simulation, a_leader_that_lags_behind_its_commits_knows_every_lease) {
  fault_script stalls;
  for (auto at = 1000ms; at < 6s; at += 1000ms)
    for (node_number node = 1; node <= 3; ++node)
      stalls.push_back(
        {.at = at + node * 250ms, .kind = fault_kind::stall_disk, .node = node, .lasts = 400ms});
  span = 8s;
  run_seeds({3, 1, 10}, stalls);
}

/// Clocks are wrong by up to a tenth, links break, leaders hand over.
TEST_F(simulation, reads_by_promises_are_as_good_as_those_by_rounds) {
  leader_lease_reads = true;
  run_seeds({3, 1, 60});
  run_seeds({5, 1, 20});
  EXPECT_GT(elections, 60u);
}

/// Whoever it is, the leader too: the member notices, gets the state of another, and no client sees
/// any of it.
TEST_F(simulation, a_state_that_silently_differs_is_found_and_replaced) {
  for (node_number node = 1; node <= 3; ++node) {
    const auto before = quarantines;
    run_seeds({3, 1, 10}, fault_script{{.at = 1500ms, .kind = fault_kind::spoil, .node = node}});
    EXPECT_EQ(quarantines - before, 10u) << "n" << node;
  }
  EXPECT_EQ(installations, 30u);
}

/// n1 has found its state to be wrong, n3 has missed the last entries, and then n2 is gone: n1
/// alone can win an election, and n3 alone can serve.
TEST_F(simulation, a_member_without_a_state_leads_until_another_has_its_log) {
  const fault_script script{
    {.at = 1500ms, .kind = fault_kind::spoil, .node = 1},
    {.at = 2050ms, .kind = fault_kind::cut, .node = 3, .lasts = 700ms},
    {.at = 2050ms, .kind = fault_kind::cut, .peer = 3, .lasts = 700ms},
    {.at = 2700ms, .kind = fault_kind::kill, .node = 2, .lasts = 6500ms},
  };
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    const auto report = simulate(
      {.nodes = 3, .seed = seed, .span = 10s, .faults = script, .log_tail_bytes = 16 << 20});
    EXPECT_EQ(report.failure, "") << seed;
    const auto served = std::ranges::count_if(report.history.operations, [](const auto& each) {
      return each.result && each.invoked > std::chrono::nanoseconds{6s}.count()
             && each.returned < std::chrono::nanoseconds{8s}.count();
    });
    EXPECT_GT(served, 50) << seed;
  }
}

TEST_F(simulation, one_member_keeps_every_promise) {
  run_seeds({1, 1, 40});
  EXPECT_GT(restarts, 10u);
}

TEST_F(simulation, a_cluster_without_faults_answers_everybody) {
  auto report = simulate({.nodes = 3, .seed = 1, .span = 3s, .faults = fault_script{}});
  EXPECT_EQ(report.failure, "");
  EXPECT_EQ(report.restarts, 3u);
  EXPECT_EQ(report.elections, 1u);
  EXPECT_GT(report.writes, 50u);
}

TEST_F(simulation, the_same_seed_gives_the_same_bytes) {
  auto trace_of = [](std::uint64_t seed) {
    std::ostringstream trace;
    simulate({.nodes = 3, .seed = seed, .span = 5s, .auth = seed == 3, .trace = &trace});
    return trace.str();
  };
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    auto trace = trace_of(seed);
    EXPECT_GT(trace.size(), 10'000u);
    EXPECT_EQ(trace, trace_of(seed)) << "seed " << seed;
  }
  EXPECT_NE(trace_of(1), trace_of(2));
}

TEST_F(simulation, a_run_is_the_same_whether_somebody_looks_or_not) {
  std::ostringstream trace;
  simulation_plan plan{.nodes = 3, .seed = 4, .span = 3s};
  auto unseen = simulate(plan);
  plan.trace = &trace;
  plan.with_timeline = true;
  auto seen = simulate(plan);
  EXPECT_EQ(unseen.hash, seen.hash);
  EXPECT_EQ(unseen.steps, seen.steps);
  EXPECT_TRUE(unseen.last_lines.empty());
  EXPECT_FALSE(seen.last_lines.empty());
}

/// Of all seeds; a planned handover, else the death of the leader.
class handovers : public simulation, public ::testing::WithParamInterface<unsigned> {
protected:
  std::vector<sim_time> pauses(bool planned, std::uint64_t seeds) {
    std::vector<sim_time> result;
    for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
      auto report = measure_handover({.nodes = GetParam(), .seed = seed, .planned = planned});
      EXPECT_EQ(report.failure, "") << "seed " << seed;
      EXPECT_LE(report.pause, report.bound) << "seed " << seed;
      result.push_back(report.pause);
    }
    std::ranges::sort(result);
    std::cout << "figure: " << GetParam() << " simulated members, "
              << (planned ? "leadership handed over" : "their leader killed")
              << ": the median pause is "
              << std::chrono::duration<double, std::milli>(result[result.size() / 2]).count()
              << " ms, the longest "
              << std::chrono::duration<double, std::milli>(result.back()).count() << " ms\n";
    return result;
  }
};

TEST_P(handovers, of_a_leader_that_dies_take_two_timeouts_at_most) {
  EXPECT_GT(pauses(false, 150).front(), 100ms);
}

TEST_P(handovers, that_are_planned_take_two_round_trips_at_most) {
  EXPECT_GT(pauses(true, 100).front(), 1ms);
}

INSTANTIATE_TEST_SUITE_P(clusters, handovers, ::testing::Values(3, 5));

} // namespace
} // namespace troupe::sim
