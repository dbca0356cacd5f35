#include "actors/raft/core/config_change.hpp"
#include "actors/raft/core/leader_core.hpp"
#include "test/actors/raft/core_builder.hpp"

#include <gtest/gtest.h>

namespace troupe::raft::priority_tests {

/// A leader in term 2 whose followers keep up, but never campaign. The first wait is 100 ticks.
struct ranked_leader {
  explicit ranked_leader(const configuration& members, std::uint32_t setting = 100)
      : core{replica{{.id = us, .leader_priority = setting},
                     {.hard = {.term = {2}, .voted_for = us}, .membership = members},
                     1}} {
    core.start();
  }

  /// Returns the target of the first transfer within this time, or 0.
  member_id run(int ticks) {
    const auto& state = core.state();
    for (int i = 0; i < ticks; ++i) {
      const auto last = state.log().last();
      core.on(persisted{state.batch(), last});
      for (const auto id : {second, third}) {
        core.on(append_reply{last.term, id, true, last.index});
        core.on(apply_progress_v1{.from = id, .applied = last.index});
        core.on(link_probe_v1{id, {id, id == second ? third : second, id, us}, 3});
      }
      core.on(applied{.upto = last});
      if (const auto to = core.on(tick{}).preferred; to != member_id{})
        return to;
    }
    return {};
  }

  leader_core core;
};

TEST(leader_priority, transfers_to_the_highest_after_a_wait_that_doubles) {
  EXPECT_EQ(ranked_leader{ranked(1, 2, 3)}.run(100), third);
  ranked_leader leader{ranked(2, 3, 1)};
  for (const int wait : {100, 200, 400}) {
    EXPECT_EQ(leader.run(wait - 1), member_id{});
    EXPECT_EQ(leader.run(1), second);
  }
}

TEST(leader_priority, priority_0_hands_over_at_once_but_not_to_an_equal) {
  EXPECT_EQ(ranked_leader{ranked(0, 0, 1)}.run(2), third);
  EXPECT_EQ(ranked_leader{ranked(0, 0, 0)}.run(500), member_id{});
}

TEST(leader_priority, ignores_a_member_that_keeps_reconnecting_or_is_degraded) {
  ranked_leader leader{ranked(1, 2, 3)};
  for (int i = 0; i < 10; ++i) {
    leader.core.on(link_lost{second});
    leader.core.on(link_found{second});
    leader.core.on(lag_report_v1{.from = third, .healthy = false});
    EXPECT_EQ(leader.run(90), member_id{});
  }
}

TEST(leader_priority, named_transfer_pins_its_target_for_the_next_term_only) {
  ranked_leader leader{ranked(3, 2, 1)};
  leader.run(2);
  leader.core.on(transfer_leadership{1, third});
  EXPECT_TRUE(leader.core.state().membership().what.is_pinned(third, {3}));
  auto members = ranked(1, 2, 1);
  members.pinned_leader = us;
  members.pinned_term = {2};
  EXPECT_EQ(ranked_leader{members}.run(500), member_id{});
  members.pinned_term = {1};
  EXPECT_EQ(ranked_leader{members}.run(500), second);
}

TEST(leader_priority, setting_is_announced_once) {
  ranked_leader leader{ranked(100, 100, 100), 200};
  leader.run(50);
  EXPECT_EQ(leader.core.state().log().last(), at(2, 2));
  EXPECT_EQ(leader.core.state().membership().what.priority_of(us), 200U);
}

TEST(leader_priority, setting_replaces_an_operators_value_only_when_it_changes) {
  const auto after_announcing = [](std::uint32_t priority) {
    const configuration_step step{
      configuration_step::what::announce_priority, us, {}, {}, priority};
    return std::get<configuration>(judge_change(ranked(7, 1, 1), {{step}}, {})).priority_of(us);
  };
  EXPECT_EQ(after_announcing(100), 7U);
  EXPECT_EQ(after_announcing(50), 50U);
}

TEST(transfer_backoff, forgets_transfers_to_a_member_that_keeps_the_lead) {
  transfer_backoff backoff{10};
  backoff.on_transfer(second);
  for (int i = 0; i < 60; ++i)
    backoff.on_tick(second);
  EXPECT_EQ(backoff.wait_for(second, true), 20U);
  backoff.on_tick(second);
  EXPECT_EQ(backoff.wait_for(second, true), 10U);
  EXPECT_EQ(backoff.wait_for(third, true), 1U);
}

} // namespace troupe::raft::priority_tests
