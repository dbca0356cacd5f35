#include "actors/raft/core/follower_core.hpp"
#include "test/actors/raft/leading.hpp"

#include <gtest/gtest.h>

namespace troupe::raft {
namespace {

TEST(degraded_roles, a_leader_that_shuts_down_passes_over_a_degraded_follower) {
  established leader;
  leader.core.on(lag_report_v1{.from = second, .window_ms = 1, .healthy = false});
  const auto step = leader.core.on(transfer_leadership{});
  EXPECT_EQ(sent<timeout_now>(step, third, false).size(), 1U);
}

TEST(degraded_roles, a_leader_with_a_hung_store_hands_over_to_a_healthy_voter) {
  established leader;
  leader.core.on(applied{.upto = at(1, 1)});
  leader.written(leader.proposed("x"));
  std::optional<member_id> successor;
  for (int ticks = 0; ticks < 20 && !successor; ++ticks) {
    for (const auto follower : {second, third}) {
      leader.accepted(2, follower);
      leader.core.on(apply_progress_v1{.from = follower, .applied = {2}});
    }
    leader.core.on(lag_report_v1{.from = second, .healthy = false});
    leader.core.on(store_sample{});
    successor = leader.core.on(tick{}).handover;
  }
  EXPECT_EQ(successor, third);
  const auto step = leader.core.on(link_lost{third});
  EXPECT_TRUE(sent<timeout_now>(step, second, false).empty()) << "the only other voter is degraded";
  EXPECT_EQ(step.transfers, (std::vector<transfer_reply>{{0, errc::unhealthy}}));
}

TEST(degraded_roles, appends_of_one_window_on_a_slow_link_are_no_stall) {
  follower_core core{make_replica({.term = 1})};
  for (std::uint64_t index = 1; index <= 28; ++index) {
    const entry large{.id = at(1, index), .payload = blob{std::string(250'000, 'x')}};
    const auto step = core.on(append{.term = {1},
                                     .leader = second,
                                     .prev = index == 1 ? entry_id{} : at(1, index - 1),
                                     .entries = {large},
                                     .commit = {index - 1}});
    core.on(written(step, core.state()));
    core.on(applied{.upto = at(1, index - 1)});
    for (int ticks = 0; ticks < 2; ++ticks)
      EXPECT_FALSE(core.on(store_sample{}).health) << index;
  }
}

TEST(degraded_roles, a_slow_log_delays_a_read_round_only_until_the_term_is_durable) {
  follower_core core{make_replica({.term = 1})};
  const auto first = core.on(append{.term = {2}, .leader = second, .entries = {{.id = at(2, 1)}}});
  const auto wait = [&] {
    for (int i = 0; i < 8; ++i)
      core.on(store_sample{});
    ASSERT_TRUE(core.state().health().status().has_slow_log);
  };
  const auto replies_at_once = [&](std::uint64_t round) {
    const append rpc{.term = {2},
                     .leader = second,
                     .prev = at(2, round),
                     .entries = {{.id = at(2, round + 1)}},
                     .read_round = round};
    return sent<append_reply>(core.on(rpc), second, false).size();
  };
  const auto term_is_durable = written(first, core.state());
  wait();
  EXPECT_EQ(replies_at_once(1), 0U);
  core.on(term_is_durable);
  EXPECT_EQ(replies_at_once(2), 1U);
}

TEST(degraded_roles, a_degraded_follower_votes_and_campaigns_last) {
  follower_core core{make_replica({.term = 1})};
  for (int i = 0; i < 200; ++i)
    core.on(store_sample{.flushes_begun = 1});
  const auto step = core.on(request_vote{{2}, second, at(1, 1)});
  EXPECT_TRUE(sent<request_vote_reply>(step, second, true).at(0).granted);
  const auto timeout = core.state().config().election_timeout_ticks;
  unsigned waited = 1;
  while (!core.on(tick{}).next_role)
    ASSERT_LT(++waited, 6 * timeout);
  EXPECT_GE(waited, 5 * timeout);
}

} // namespace
} // namespace troupe::raft
