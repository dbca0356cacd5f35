// Reads that a leader answers without a round, and the promises they rest on (thesis 6.4.1).
#include "actors/raft/core/follower_core.hpp"
#include "test/actors/raft/following.hpp"
#include "test/actors/raft/leading.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::raft {

namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr std::chrono::nanoseconds promised = 900ms;
constexpr auto relied_on = lead_lease::relied_on(promised);

core_config promising() {
  core_config limits;
  limits.election_timeout_ticks = 10;
  limits.promised = promised;
  return limits;
}

// --- who promises

struct promising_follower {
  explicit promising_follower(standing from = {.term = 1, .log = {1}, .limits = promising()})
      : core{make_replica(std::move(from))} {
    core.start();
  }

  output hear(std::uint64_t round, std::uint64_t term = 1) {
    auto rpc = append_of(term, at(1, 1), {});
    rpc.read_round = round;
    return core.on(rpc);
  }

  void pass(unsigned ticks) {
    for (unsigned i = 0; i < ticks; ++i)
      core.on(tick{});
  }

  bool votes_for_third(bool transfer = false) {
    auto rpc = vote_request(core.state().term().value + 1, at(1, 1), third);
    rpc.transfer = transfer;
    return answer<request_vote_reply>(core.on(rpc), third)->granted;
  }

  follower_core core;
};

TEST(lead_lease, a_follower_promises_once_for_each_round) {
  promising_follower follower;
  EXPECT_THAT(sent<lead_promise>(follower.hear(4), second, false),
              ElementsAre(lead_promise{{1}, us, 4, promised.count()}));
  EXPECT_THAT(sent<lead_promise>(follower.hear(4), second, false), IsEmpty());
  EXPECT_EQ(sent<lead_promise>(follower.hear(5), second, false).size(), 1u);
}

TEST(lead_lease, who_is_not_told_to_promises_nothing) {
  promising_follower follower{{.term = 1, .log = {1}}};
  EXPECT_THAT(sent<lead_promise>(follower.hear(4), second, false), IsEmpty());
  follower.core.on(link_lost{second});
  EXPECT_TRUE(follower.votes_for_third());
}

TEST(lead_lease, a_promise_outlives_the_link_and_the_term) {
  promising_follower follower;
  follower.pass(10);
  follower.hear(1);
  follower.core.on(link_lost{second});
  EXPECT_FALSE(follower.votes_for_third());
  // Somebody is in a newer term already.
  follower.core.on(append_reply{.term = {5}, .follower = third});
  follower.pass(9);
  EXPECT_FALSE(follower.votes_for_third());
  follower.pass(1);
  EXPECT_TRUE(follower.votes_for_third());
}

TEST(lead_lease, nobody_campaigns_against_a_promise) {
  promising_follower follower;
  follower.pass(9);
  follower.hear(1);
  follower.core.on(link_lost{second});
  for (int i = 0; i < 10; ++i)
    EXPECT_FALSE(follower.core.on(tick{}).next_role) << i;
  output last;
  for (int i = 0; i < 4 && !last.next_role; ++i)
    last = follower.core.on(tick{});
  EXPECT_TRUE(last.next_role) << "but soon after";
}

TEST(lead_lease, a_restart_does_not_break_a_promise) {
  promising_follower follower;
  EXPECT_FALSE(follower.votes_for_third()) << "it may have promised before";
  follower.pass(10);
  EXPECT_TRUE(follower.votes_for_third());
}

TEST(lead_lease, who_is_alone_campaigns_at_once_if_that_is_certain) {
  standing alone{.term = 1, .log = {1}, .voters = {us}, .limits = promising()};
  follower_core sure{make_replica(alone)};
  EXPECT_TRUE(sure.on(tick{}).next_role);

  // The others may not know yet that they were removed, and rely on what was promised.
  auto limits = promising();
  limits.id = us;
  recovered_state found{.hard = {.term = {1}, .voted_for = {}, .boot = {1}, .commit = {}},
                        .before_first = {},
                        .entries = {configuration_at(1, 1, members_of({us}))},
                        .applied = {},
                        .membership = members_of({us, second})};
  follower_core unsure{replica{limits, found, 42}};
  for (int i = 0; i < 9; ++i)
    EXPECT_FALSE(unsure.on(tick{}).next_role) << i;
}

TEST(lead_lease, the_leader_itself_can_release_from_it) {
  promising_follower follower;
  follower.hear(1);
  EXPECT_TRUE(follower.votes_for_third(true));
}

// --- who relies on it

struct leasing : leading {
  leasing() : leading{{.term = 1, .limits = promising()}} {
    pass(0s);
    written(opening);
    accepted(1, second);
    accepted(1, third);
  }

  /// The next heartbeat's round.
  std::uint64_t beat() {
    return sent<append>(core.on(tick{}), second, false).at(0).read_round;
  }

  void pass(std::chrono::nanoseconds time) {
    now += time;
    core.at(now);
  }

  output promise(std::uint64_t round, member_id by = second) {
    return core.on(lead_promise{core.state().term(), by, round, promised.count()});
  }

  bool answers_at_once() {
    const auto step = core.on(read_index_request{++asked});
    return step.reads.size() == 1 && step.reads[0].round == asked
           && step.reads[0].error == errc::none
           && step.reads[0].index == core.state().commit_index();
  }

  time_point now{100s};
  std::uint64_t asked = 0;
};

TEST(lead_lease, a_read_needs_no_round_while_a_quorum_is_bound) {
  leasing leader;
  const auto round = leader.beat();
  EXPECT_FALSE(leasing{}.answers_at_once());
  leader.pass(300ms);
  leader.promise(round);
  EXPECT_TRUE(leader.answers_at_once());
  // It counts from when the append left, not from when the promise came.
  leader.pass(relied_on - 300ms - 1ns);
  EXPECT_TRUE(leader.answers_at_once());
  leader.pass(1ns);
  EXPECT_FALSE(leader.answers_at_once());
}

TEST(lead_lease, what_a_fast_clock_promises_a_slow_one_does_not_overrate) {
  // The follower counts a second in 0.9 true ones, the leader in 1.1.
  EXPECT_LT(relied_on * 11 / 10, promised * 9 / 10);
}

TEST(lead_lease, reads_that_wait_for_a_round_leave_with_the_promise) {
  leasing leader;
  const auto step = leader.core.on(read_index_request{7});
  EXPECT_THAT(step.reads, IsEmpty());
  leader.core.on(read_index_request{8});
  EXPECT_EQ(leader.promise(sent<append>(step, second, false).at(0).read_round).reads.size(), 2u);
}

TEST(lead_lease, promises_of_other_terms_and_rounds_are_worth_nothing) {
  leasing leader;
  const auto round = leader.beat();
  leader.core.on(lead_promise{{2}, second, round, promised.count()});
  leader.promise(round + 1);
  leader.promise(round, member_id{9});
  EXPECT_FALSE(leader.answers_at_once());
}

TEST(lead_lease, who_hands_over_does_not_rely_on_promises_any_more) {
  leasing leader;
  leader.promise(leader.beat());
  EXPECT_TRUE(leader.answers_at_once());
  leader.core.on(transfer_leadership{1, third});
  EXPECT_FALSE(leader.answers_at_once());
  // It may come to pass long after it was given up.
  for (int i = 0; i < 12; ++i)
    leader.accepted(1, second, leader.beat());
  leader.promise(leader.beat());
  EXPECT_FALSE(leader.answers_at_once());
}

TEST(lead_lease, a_leader_that_does_not_know_the_time_asks) {
  established leader{{.term = 1, .limits = promising()}};
  leader.core.on(lead_promise{{1}, second, 1, promised.count()});
  EXPECT_THAT(leader.core.on(read_index_request{5}).reads, IsEmpty());
}

TEST(lead_lease, leader_without_lease_reads_ignores_promises) {
  established leader;
  leader.core.at(time_point{100s});
  const auto round = leader.round_asked(leader.core.on(read_index_request{5}));
  EXPECT_THAT(leader.core.on(lead_promise{{1}, second, round, promised.count()}).reads, IsEmpty());
}

} // namespace

} // namespace troupe::raft
