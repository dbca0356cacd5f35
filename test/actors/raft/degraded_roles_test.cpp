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

TEST(degraded_roles, a_leader_with_a_blocked_store_delays_only_its_own_writes) {
  established leader;
  const auto backlog = leader.core.state().config().unapplied_entries + 1;
  leader.written(leader.core.on(propose{std::vector<proposal>(backlog)}));
  leader.accepted(backlog + 1);
  const forward_propose forwarded{second, {1}, {proposal{}}};
  EXPECT_TRUE(leader.core.on(forwarded).to_append.empty()) << "it may only be busy";
  for (int i = 0; i < 3; ++i)
    leader.core.on(store_sample{});
  EXPECT_EQ(leader.core.on(forwarded).to_append.size(), 2U);
  EXPECT_TRUE(leader.proposed("x").to_append.empty());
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
