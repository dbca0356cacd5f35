#include "test/actors/raft/random_life.hpp"

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <gtest/gtest.h>
#include <set>
#include <string>
#include <vector>

namespace troupe::raft {

namespace {

/// What happened in many lives: seeds in which nothing happens prove nothing.
struct chronicle {
  void add(const random_life& life) {
    elections += life.judge.elections;
    commits += life.judge.commit().value;
    reads += life.judge.reads_served;
    overwritten += life.judge.overwritten;
    configurations += life.judge.configurations;
    joint += life.judge.joint;
    handovers += life.judge.handovers;
    questions += life.judge.questions;
    snapshots += life.snapshots;
    reads_of_log += life.reads_of_log;
  }

  std::uint64_t elections = 0;
  std::uint64_t commits = 0;
  std::uint64_t reads = 0;
  std::uint64_t overwritten = 0;
  std::uint64_t configurations = 0;
  std::uint64_t joint = 0;
  std::uint64_t handovers = 0;
  std::uint64_t questions = 0;
  std::uint64_t snapshots = 0;
  std::uint64_t reads_of_log = 0;
};

class cluster_of : public ::testing::TestWithParam<std::uint64_t> {};

std::string cluster_name(const ::testing::TestParamInfo<std::uint64_t>& info) {
  return std::to_string(info.param);
}

TEST_P(cluster_of, keeps_every_promise_under_faults_and_recovers) {
  chronicle seen;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    random_life life{GetParam(), seed, {.pre_vote = seed % 4 != 0}};
    try {
      life.run(GetParam() == 1 ? 1000 : 6000);
      ASSERT_TRUE(life.recovers(200)) << "seed " << seed << life.picture();
    } catch (const std::exception& what) {
      FAIL() << "seed " << seed << ": " << what.what();
    }
    seen.add(life);
  }
  EXPECT_GT(seen.elections, 200u);
  EXPECT_GT(seen.commits, 2000u);
  EXPECT_GT(seen.reads, 300u);
  if (GetParam() > 1) {
    EXPECT_GE(seen.handovers, 5u);
    EXPECT_GT(seen.questions, 500u);
  }
  if (GetParam() > 2) {
    // With two, both hold what either had when it was elected.
    EXPECT_GT(seen.overwritten, 30u);
  }
}

INSTANTIATE_TEST_SUITE_P(core, cluster_of, ::testing::Values(1, 2, 3, 5), cluster_name);

/// TROUPE_FIRST_SEED begins further on, for looking into one.
std::uint64_t first_seed() {
  const auto* given = std::getenv("TROUPE_FIRST_SEED");
  return given ? std::stoull(given) : 1;
}

core_config of_changing_members() {
  return {.log_tail_bytes = 4000, .max_learners = 2, .strict_reconfig_check = false};
}

TEST(cluster_that_changes, keeps_every_promise_under_faults_and_recovers) {
  chronicle seen;
  for (std::uint64_t seed = first_seed(); seed <= 150; ++seed) {
    random_life life{7, seed, of_changing_members(), 1 + seed % 4};
    try {
      life.run(6000);
      ASSERT_TRUE(life.recovers(300)) << "seed " << seed << life.picture();
    } catch (const std::exception& what) {
      FAIL() << "seed " << seed << ": " << what.what();
    }
    seen.add(life);
  }
  EXPECT_GT(seen.configurations, 150u) << seen.joint << " " << seen.snapshots;
  EXPECT_GT(seen.joint, 40u);
  EXPECT_GT(seen.snapshots, 20u);
}

TEST(cluster_with_a_short_tail, brings_everybody_up_to_date_from_disk_and_by_snapshots) {
  core_config config;
  config.log_tail_bytes = 1000;
  config.append_bytes = 300;
  config.appends_in_flight = 2;
  chronicle seen;
  for (std::uint64_t seed = 1; seed <= 120; ++seed) {
    random_life life{3, seed, config};
    try {
      life.run(4000);
      ASSERT_TRUE(life.recovers(200)) << "seed " << seed << life.picture();
    } catch (const std::exception& what) {
      FAIL() << "seed " << seed << ": " << what.what();
    }
    seen.add(life);
  }
  EXPECT_GT(seen.snapshots, 10u);
  EXPECT_GT(seen.reads_of_log, 100u);
}

TEST(cluster_that_forgets_at_once, brings_everybody_up_to_date) {
  // Checklist 43: nothing that is applied is kept.
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    random_life life{3, seed, {.log_tail_bytes = 0}};
    try {
      life.run(3000);
      ASSERT_TRUE(life.recovers(200)) << "seed " << seed << life.picture();
    } catch (const std::exception& what) {
      FAIL() << "seed " << seed << ": " << what.what();
    }
  }
}

TEST(cluster_without_faults, all_clocks_in_phase_still_elect) {
  // Checklist 12: every member ticks at the same moment.
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    random_life life{5, seed};
    EXPECT_TRUE(life.recovers(100)) << "seed " << seed;
  }
}

TEST(cluster_with_cut_ways, has_a_steady_leader_wherever_a_majority_is_connected) {
  // Checklist 13: every set of ways between three members, one-way cuts included.
  const std::vector<random_life::direction> ways = {{{1}, {2}}, {{2}, {1}}, {{1}, {3}},
                                                    {{3}, {1}}, {{2}, {3}}, {{3}, {2}}};
  for (unsigned cut = 0; cut < 64; ++cut) {
    std::set<random_life::direction> cuts;
    bool connected = false;
    for (unsigned pair = 0; pair < 3; ++pair) {
      for (unsigned way = 2 * pair; way < 2 * pair + 2; ++way)
        if (cut >> way & 1)
          cuts.insert(ways[way]);
      connected = connected || (cut >> (2 * pair) & 3) == 0;
    }
    for (std::uint64_t seed = 1; seed <= 3; ++seed) {
      random_life life{3, seed};
      EXPECT_EQ(life.is_led_without(cuts, 60), connected)
        << "cuts " << cut << " seed " << seed << life.picture();
    }
  }
}

// --- what the oracle is worth: each of these bugs must be found

/// How many of the seeds show the bug.
int lives_that_fail(const std::function<void(cluster_member&)>& sabotage) {
  int found = 0;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    random_life life{6, seed, of_changing_members(), 2 + seed % 3, sabotage};
    try {
      life.run(6000);
    } catch (const std::exception&) {
      ++found;
    }
  }
  return found;
}

electorate& voters_of(cluster_member& member) {
  return const_cast<electorate&>(member.state().voters());
}

TEST(the_oracle, finds_a_joint_configuration_that_is_decided_by_one_half) {
  EXPECT_GT(lives_that_fail([](cluster_member& member) { voters_of(member).outgoing.clear(); }), 0);
}

TEST(the_oracle, finds_learners_that_are_counted) {
  EXPECT_GT(lives_that_fail([](cluster_member& member) {
              auto& voters = voters_of(member).incoming;
              for (auto id : member.state().membership().what.learners())
                if (!std::ranges::binary_search(voters, id))
                  voters.insert(std::ranges::upper_bound(voters, id), id);
            }),
            0);
}

TEST(the_oracle, finds_entries_of_an_older_term_that_are_committed_by_counting) {
  EXPECT_GT(lives_that_fail([](cluster_member& member) {
              if (!member.leader())
                return;
              auto& state = const_cast<replica&>(member.state());
              state.commit_to(reached_by_quorum(state.voters(), [&](member_id id) {
                const auto& followers = member.leader()->followers();
                auto found = followers.find(id);
                return found == followers.end() ? state.durable_index() : found->second.match_index;
              }));
            }),
            0);
}

TEST(the_oracle, finds_votes_that_a_crash_takes_back) {
  EXPECT_GT(lives_that_fail([](cluster_member& member) { member.disk.hard.voted_for = {}; }), 0);
}

TEST(the_oracle, finds_nothing_where_nothing_is_wrong) {
  EXPECT_EQ(lives_that_fail({}), 0);
}

} // namespace

} // namespace troupe::raft
