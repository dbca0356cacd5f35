#include "actors/raft/core/follower_core.hpp"
#include "messages/feature_level.hpp"
#include "messages/outdated.hpp"
#include "test/actors/raft/core_builder.hpp"
#include "test/actors/raft/following.hpp"

#include <gtest/gtest.h>

namespace troupe::raft {
namespace {

constexpr unsigned long_wait_ticks = 90;

/// A follower whose log ends with entry 2, and that has lost entry 3.
follower_core with_lost_tail(bool was_synced = false,
                             std::set<member_id> voters = {us, second, third}) {
  auto state = make_replica({.term = 1, .log = {1, 1}, .voters = std::move(voters)});
  state.tail() = {at(1, 3), was_synced};
  return follower_core{std::move(state)};
}

request_vote pre_vote_of(member_id candidate, bool is_torn) {
  return {.term = {2}, .candidate = candidate, .last = at(1, 2), .pre = true, .transfer = is_torn};
}

/// Returns the number of ticks until it campaigns, or nothing.
std::optional<unsigned> ticks_to_campaign(follower_core& core) {
  for (unsigned ticks = 0; ticks < long_wait_ticks; ++ticks) {
    core.on(store_sample{});
    if (core.on(tick{}).next_role)
      return ticks;
  }
  return std::nullopt;
}

TEST(tail_guard, votes_only_for_a_candidate_that_has_the_lost_entry) {
  auto core = with_lost_tail();
  EXPECT_FALSE(answer<request_vote_reply>(core.on(pre_vote_of(second, false))).value().granted);
  EXPECT_FALSE(answer<request_vote_reply>(core.on(vote_request(2, at(1, 2)))).value().granted);
  EXPECT_TRUE(answer<request_vote_reply>(core.on(vote_request(3, at(1, 3)))).value().granted);
}

TEST(tail_guard, waits_while_an_absent_member_may_have_the_entry) {
  auto core = with_lost_tail();
  core.on(pre_vote_of(second, false));
  EXPECT_EQ(ticks_to_campaign(core), std::nullopt);
}

TEST(tail_guard, campaigns_once_no_quorum_can_have_had_the_entry) {
  auto pair = with_lost_tail(false, {us, second});
  pair.on(pre_vote_of(second, false));
  EXPECT_LT(ticks_to_campaign(pair).value(), 20U);
  auto alone = with_lost_tail(false, {us});
  EXPECT_EQ(ticks_to_campaign(alone), 0U);
}

TEST(tail_guard, still_requires_the_lost_entries_that_a_quorum_may_have_had) {
  auto state = make_replica({.term = 1, .log = {1}, .voters = {us, second, third}});
  state.tail() = {at(1, 3), false};
  follower_core core{std::move(state)};
  auto behind = pre_vote_of(third, false);
  behind.last = at(1, 1);
  core.on(behind);
  core.on(pre_vote_of(second, false));
  EXPECT_EQ(ticks_to_campaign(core), std::nullopt);
  EXPECT_FALSE(answer<request_vote_reply>(core.on(behind), third).value().granted);
  EXPECT_TRUE(answer<request_vote_reply>(core.on(pre_vote_of(second, false))).value().granted);
}

// The lost entries may have added voters, or have been committed under a witness's lock.
TEST(tail_guard, synced_entries_are_required_whoever_the_voters_seem_to_be) {
  auto alone = with_lost_tail(true, {us});
  EXPECT_EQ(ticks_to_campaign(alone), std::nullopt);
  auto pair = with_lost_tail(true, {us, second});
  pair.on(pre_vote_of(second, false));
  EXPECT_EQ(ticks_to_campaign(pair), std::nullopt);
}

TEST(tail_guard, two_torn_members_of_three_elect_after_a_grace_period) {
  auto core = with_lost_tail();
  const auto step = core.on(store_sample{.feature_level = torn_tail_feature_level});
  EXPECT_EQ(sent<torn_tail_v1>(step, second, false), (std::vector<torn_tail_v1>{{us, at(1, 2)}}));
  EXPECT_TRUE(sent<request_vote>(step, second, false).empty());
  core.on(torn_tail_v1{second, at(1, 2)});
  EXPECT_EQ(ticks_to_campaign(core), 49U);
}

TEST(tail_guard, a_pre_vote_announces_a_torn_tail_in_a_mixed_cluster) {
  auto core = with_lost_tail();
  const auto step = core.on(store_sample{.feature_level = torn_tail_feature_level - 1});
  const auto announced = sent<request_vote>(step, second, false);
  ASSERT_EQ(announced.size(), 1U);
  EXPECT_TRUE(announced[0].pre && announced[0].transfer);
  core.on(pre_vote_of(second, true));
  EXPECT_EQ(ticks_to_campaign(core), 49U);
}

TEST(tail_guard, damage_that_was_synced_is_never_taken_for_a_power_cut) {
  auto core = with_lost_tail(true);
  EXPECT_TRUE(sent<request_vote>(core.on(store_sample{}), second, false).empty());
  core.on(pre_vote_of(second, true));
  EXPECT_EQ(ticks_to_campaign(core), std::nullopt);
}

TEST(tail_guard, ends_when_the_log_has_the_entry_again) {
  auto core = with_lost_tail();
  core.on(append_of(1, at(1, 2), {entry_at(1, 3)}));
  EXPECT_NE(ticks_to_campaign(core), std::nullopt);
}

TEST(tail_guard, ends_the_term_of_a_leader_that_counts_on_the_lost_entry) {
  auto core = with_lost_tail();
  auto heartbeat = append_of(1, at(1, 3), {});
  heartbeat.confirmed = {3};
  const auto reply = answer<append_reply>(core.on(heartbeat)).value();
  EXPECT_FALSE(reply.success);
  EXPECT_EQ(reply.term, term_t{2});

  auto other = with_lost_tail();
  heartbeat.confirmed = {4};
  EXPECT_THROW(other.on(heartbeat), outdated_error) << "the damage does not explain entry 4";
}

TEST(tail_guard, a_shorter_log_proves_nothing_once_its_member_has_caught_up_or_is_long_silent) {
  const electorate voters{.incoming = {us, second, third}};
  for (const bool catches_up : {true, false}) {
    tail_guard guard{at(1, 3), false};
    guard.on(pre_vote_of(second, false));
    if (catches_up)
      guard.on(vote_request(2, at(1, 3)));
    for (int ticks = catches_up ? 100 : 0; ticks <= 100; ++ticks)
      guard.on_leaderless_tick(us, voters, false, 10);
    guard.on(pre_vote_of(third, false));
    guard.on_leaderless_tick(us, voters, false, 10);
    EXPECT_EQ(guard.required(at(1, 2)), at(1, 3));
  }
}

TEST(tail_guard,
     a_candidate_that_has_the_entry_but_does_not_win_does_not_prolong_the_grace_period) {
  tail_guard guard{at(1, 3), false};
  for (int ticks = 0; ticks < 50; ++ticks) {
    EXPECT_EQ(guard.required(at(1, 2)), at(1, 3)) << ticks;
    guard.on(vote_request(2, at(1, 3)));
    guard.on_leaderless_tick(us, {.incoming = {us, second}}, /*holds_witness_lock=*/true, 10);
  }
  EXPECT_EQ(guard.required(at(1, 2)), at(1, 2));
}

TEST(tail_guard, an_intact_member_announces_no_torn_tail) {
  follower_core core{make_replica({.term = 1})};
  EXPECT_TRUE(core.on(store_sample{}).to_send_now.empty());
}

TEST(tail_guard, after_a_power_cut_the_longest_log_of_a_running_quorum_is_required) {
  tail_guard guard{at(1, 5), false};
  guard.on({.candidate = second, .last = at(1, 3), .pre = true, .transfer = true});
  for (const bool has_quorum : {false, true}) {
    const auto voters =
      has_quorum ? std::vector{us, second, third} : std::vector{us, second, third, fourth};
    for (int ticks = 0; ticks < 50; ++ticks)
      guard.on_leaderless_tick(us, {.incoming = voters}, false, 10);
    EXPECT_EQ(guard.required(at(1, 1)), has_quorum ? at(1, 3) : at(1, 5));
  }
}

} // namespace
} // namespace troupe::raft
