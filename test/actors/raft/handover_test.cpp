// Proposals that are bound to a term, and members that stop or are cut off.
#include "actors/raft/core/follower_core.hpp"
#include "test/actors/raft/following.hpp"
#include "test/actors/raft/leading.hpp"

#include <gtest/gtest.h>

namespace troupe::raft::handover_tests {

using namespace std::chrono_literals;

forward_propose_v2 bound(std::uint64_t term, std::uint64_t counter,
                         entry_kind kind = entry_kind::command, std::uint64_t boot = 1) {
  return {{term}, {second, {boot}, {{.counter = counter, .kind = kind}}}};
}

follower_core follower_of_second() {
  follower_core core{make_replica({.term = 2})};
  core.on(append_of(2, {}, {}));
  return core;
}

TEST(bound_proposal, is_appended_only_in_its_term) {
  established leader;
  const auto other = leader.core.on(bound(2, 5));
  EXPECT_TRUE(other.to_append.empty());
  EXPECT_EQ(sent<forward_refused>(other, second, false).at(0).reason, errc::leader_changed);
  EXPECT_EQ(refused(leader.core.on(propose{{{.counter = 5}}, {2}})), errc::no_leader);
  EXPECT_EQ(leader.core.on(bound(1, 6)).to_append.size(), 1U);
}

TEST(bound_proposal, is_forwarded_only_in_its_term) {
  auto core = follower_of_second();
  EXPECT_EQ(refused(core.on(propose{{{.counter = 5}}, {1}})), errc::leader_changed);
  const auto step = core.on(propose{{{.counter = 6}}, {2}});
  EXPECT_EQ(sent<forward_propose_v2>(step, second, false).at(0).term, term_t{2});
}

TEST(bound_proposal, is_dropped_once_a_barrier_has_overtaken_it) {
  established leader;
  EXPECT_EQ(leader.core.on(bound(1, 6, entry_kind::term_start)).to_append.size(), 1U);
  EXPECT_TRUE(leader.core.on(bound(1, 5)).to_append.empty());
  EXPECT_EQ(leader.core.on(bound(1, 7)).to_append.size(), 1U);
  EXPECT_EQ(leader.core.on(bound(1, 1, entry_kind::command, 2)).to_append.size(), 1U);
}

TEST(stopping_leader, hands_over_to_a_voter_that_is_not_stopping) {
  for (const auto& [stopping, heir] : {std::pair{second, third}, std::pair{third, second}}) {
    established leader;
    const auto confirmed = leader.core.on(stop_notice_v1{stopping, true});
    EXPECT_EQ(sent<stop_notice_v1>(confirmed, stopping, false).size(), 1U);
    EXPECT_EQ(sent<timeout_now>(leader.core.on(begin_stop{}), heir, false).size(), 1U);
    EXPECT_TRUE(leader.core.status().delays_stop);
  }
}

TEST(stopping_leader, does_not_wait_without_a_successor) {
  established leader;
  leader.core.on(link_lost{second});
  leader.core.on(link_lost{third});
  leader.core.on(begin_stop{});
  EXPECT_FALSE(leader.core.status().delays_stop);
}

TEST(stopping_follower, waits_for_the_confirmation_of_its_leader) {
  auto core = follower_of_second();
  core.on(begin_stop{});
  EXPECT_EQ(sent<stop_notice_v1>(core.on(tick{}), second, false).size(), 1U);
  EXPECT_TRUE(core.status().delays_stop);
  core.on(stop_notice_v1{second, false});
  EXPECT_FALSE(core.status().delays_stop);
}

/// Returns how long a member without a leader takes to count as cut off.
std::chrono::milliseconds time_to_cut_off(const std::vector<member_id>& lost,
                                          health_sample sample) {
  health_monitor monitor{us, 50ms, 20, 1s};
  for (const auto peer : lost)
    monitor.on_link(peer, false);
  sample.voters.incoming = {us, second, third};
  auto waited = 0ms;
  for (; !monitor.is_cut_off(); waited += 50ms)
    monitor.on_tick(sample);
  return waited;
}

TEST(cut_off, takes_longer_than_an_election_unless_no_election_can_succeed) {
  EXPECT_EQ(time_to_cut_off({second}, {}), 3s);
  EXPECT_EQ(time_to_cut_off({second, third}, {.may_act_alone = true}), 3s);
  EXPECT_EQ(time_to_cut_off({second, third}, {}), 500ms);
  EXPECT_EQ(time_to_cut_off({}, {.is_removed = true}), 50ms);
}

} // namespace troupe::raft::handover_tests
