// What a member does for its leader, its clients and its disk while it follows.
#include "actors/raft/core/candidate_core.hpp"
#include "actors/raft/core/follower_core.hpp"
#include "actors/raft/core/learner_core.hpp"
#include "actors/raft/core/pre_candidate_core.hpp"
#include "test/actors/raft/following.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::raft::duty_tests {

using testing::ElementsAre;
using testing::HasSubstr;

/// Follows `second` in term 1, and has applied entry 1.
template <class Core = follower_core>
struct led {
  explicit led(standing from = {}) : core{make_replica(with_one_entry(std::move(from)))} {
    core.on(applied{.upto = at(1, 1)});
    heartbeat();
  }

  static standing with_one_entry(standing from) {
    from.term = from.applied = 1;
    from.log = {1};
    return from;
  }

  output heartbeat() {
    return core.on(append_of(1, at(1, 1), {}, 1));
  }

  output write(const append& rpc) {
    return core.on(written(core.on(rpc), core.state()));
  }

  Core core;
};

std::string_view reason_to_campaign(follower_core& core) {
  for (int ticks = 0; ticks < 100; ++ticks)
    if (const auto step = core.on(tick{}); step.next_role)
      return step.next_role->reason;
  return {};
}

TEST(follower_duties, writes_its_vote_although_it_already_knows_the_term) {
  follower_core core{make_replica({.term = 2})};
  EXPECT_EQ(core.on(vote_request(2, {})).to_persist.value().voted_for, second);
}

TEST(follower_duties, grants_a_pre_vote_for_its_own_term_only_if_its_vote_is_free) {
  for (const auto vote : {member_id{}, third}) {
    follower_core core{make_replica({.term = 2, .voted_for = vote})};
    const auto reply = answer<request_vote_reply>(core.on(request_vote{{2}, second, {}, true}));
    EXPECT_EQ(reply.value().granted, vote != third);
  }
}

TEST(follower_duties, tells_a_candidate_that_it_still_has_a_leader) {
  const auto step = led{}.core.on(vote_request(5, at(1, 1), third));
  EXPECT_EQ(answer<request_vote_reply>(step, third), (request_vote_reply{{1}, us, false}));
}

TEST(follower_duties, says_why_it_campaigns) {
  led silent;
  led disconnected;
  disconnected.core.on(link_lost{second});
  follower_core leaderless{make_replica({})};
  follower_core alone{make_replica({.voters = {us}})};
  EXPECT_THAT(reason_to_campaign(silent.core), HasSubstr("no heartbeat"));
  EXPECT_THAT(reason_to_campaign(disconnected.core), HasSubstr("lost the connection"));
  EXPECT_THAT(reason_to_campaign(leaderless), HasSubstr("no leader"));
  EXPECT_THAT(reason_to_campaign(alone), HasSubstr("the only voter"));
}

TEST(follower_duties, waits_longer_with_each_term_that_commits_nothing) {
  follower_core core{make_replica({})};
  for (std::uint64_t term = 1; term <= 4; ++term)
    core.on(vote_request(term, {}));
  EXPECT_EQ(core.state().election_delay(), 30U);
  for (int ticks = 0; ticks < 39; ++ticks)
    ASSERT_FALSE(core.on(tick{}).next_role);
  core.on(append_of(4, {}, {entry_at(3, 1)}, 1));
  EXPECT_EQ(core.state().election_delay(), 30U) << "that entry is of an older term";
  core.on(append_of(4, at(3, 1), {entry_at(4, 2)}, 2));
  EXPECT_EQ(core.state().election_delay(), 0U);
}

TEST(follower_duties, bounds_its_forwarded_reads_and_repeats_them_on_a_new_link_to_the_leader) {
  led member{{.limits = {.waiting_reads = 2}}};
  for (const std::uint64_t round : {1, 2})
    EXPECT_TRUE(member.core.on(read_index_request{round}).reads.empty());
  EXPECT_EQ(member.core.on(read_index_request{3}).reads.at(0).error, errc::too_many_requests);
  EXPECT_TRUE(member.core.on(link_found{third}).to_send_now.empty());
  EXPECT_EQ(sent<forward_read>(member.core.on(link_found{second}), second, false).size(), 2U);
}

TEST(follower_duties, fails_its_reads_when_a_promotion_ends_its_role) {
  led<learner_core> member{{.voters = {second}, .learners = {us}}};
  member.core.on(read_index_request{1});
  const auto promotion = configuration_at(1, 2, members_of({us, second}));
  EXPECT_EQ(member.core.on(append_of(1, at(1, 1), {promotion})).reads.at(0).error,
            errc::leader_changed);
}

TEST(follower_duties, learner_forgets_a_leader_that_is_silent_or_disconnected) {
  led<learner_core> member{{.voters = {second, third}, .learners = {us}}};
  const auto leader_after = [&](const auto& message, int times) {
    for (member.heartbeat(); times > 0; --times)
      member.core.on(message);
    return member.core.state().leader();
  };
  EXPECT_EQ(leader_after(tick{}, 9), second);
  EXPECT_EQ(leader_after(tick{}, 19), member_id{});
  EXPECT_EQ(leader_after(link_lost{third}, 1), second);
  EXPECT_EQ(leader_after(link_lost{second}, 1), member_id{});
}

TEST(follower_duties, announces_its_priority_once_per_election_timeout) {
  led member{{.limits = {.leader_priority = 7}}};
  std::size_t announcements = 0;
  for (int ticks = 0; ticks < 30; ++ticks, member.heartbeat())
    announcements += sent<forward_propose>(member.core.on(tick{}), second, false).size();
  EXPECT_EQ(announcements, 3U);
}

TEST(follower_duties, announces_its_stop_at_once_to_each_leader_and_stops_without_one) {
  led member;
  EXPECT_EQ(sent<stop_notice_v1>(member.core.on(begin_stop{}), second, false).size(), 1U);
  EXPECT_TRUE(member.heartbeat().to_send_now.empty());
  const auto step = member.core.on(append{.term = {2}, .leader = third, .prev = at(1, 1)});
  EXPECT_EQ(sent<stop_notice_v1>(step, third, false).size(), 1U);
  member.core.on(link_lost{third});
  EXPECT_EQ(member.core.state().stop(), stop_phase::confirmed);
}

TEST(follower_duties, reports_the_progress_of_its_store_as_soon_as_the_leader_lacks_it) {
  led member;
  const auto reports = [&](const auto& message) {
    return sent<apply_progress_v1>(member.core.on(message), second, false).size();
  };
  EXPECT_EQ(reports(apply_progress_v1{.from = third, .is_request = true}), 0U);
  EXPECT_EQ(reports(apply_progress_v1{.from = second, .is_request = true}), 1U);
  EXPECT_EQ(reports(apply_progress_v1{.from = second, .is_request = true, .applied = {1}}), 0U);
  member.write(append_of(1, at(1, 1), {entry_at(1, 2)}, 2));
  EXPECT_EQ(reports(applied{.upto = at(1, 2)}), 1U);
}

TEST(follower_duties, early_response_to_a_read_round_confirms_no_new_entry) {
  led member;
  member.core.on(append_of(1, at(1, 1), {entry_at(1, 2)}));
  for (int ticks = 0; ticks < 8; ++ticks)
    member.core.on(store_sample{});
  auto rpc = append_of(1, at(1, 2), {});
  rpc.confirmed = {1};
  EXPECT_TRUE(member.core.on(rpc).to_send_now.empty()) << "no round is under way";
  rpc.read_round = 1;
  EXPECT_EQ(sent<append_reply>(member.core.on(rpc), second, false).at(0).match, log_index{1});
}

TEST(follower_duties, stops_serving_only_if_others_commit_what_it_could_not_confirm) {
  const auto serves_with = [](entry_id prev, std::uint64_t confirmed, std::uint64_t commit) {
    led member;
    member.write(append_of(1, at(1, 1), {entry_at(1, 2)}, 2));
    member.core.on(applied{.upto = at(1, 2)});
    auto rpc = append_of(1, prev, {}, commit);
    rpc.confirmed = {confirmed};
    member.core.on(apply_progress_v1{second, true, {2}, {commit}});
    for (int ticks = 0; ticks < 25; ++ticks, member.core.on(store_sample{}))
      member.core.on(rpc);
    return member.core.state().health().verdict().serving;
  };
  EXPECT_FALSE(serves_with(at(1, 2), 1, 2)) << "its acknowledgements are lost";
  EXPECT_FALSE(serves_with(at(1, 9), 2, 9)) << "its rejections are lost";
  EXPECT_TRUE(serves_with(at(1, 2), 1, 1)) << "the others have not committed either";
  EXPECT_TRUE(serves_with(at(1, 2), 2, 9)) << "the leader knows all that it has";
}

TEST(follower_duties, learns_from_state_marks_that_it_lags) {
  led member;
  for (int ticks = 0; ticks < 40; ++ticks, member.core.on(store_sample{}))
    for (const auto peer : {second, third})
      member.core.on(state_mark_v1{peer, {.at = at(1, 1000)}});
  EXPECT_EQ(member.core.state().health().verdict().cause, health_cause::lagging);
}

TEST(follower_duties, is_cut_off_after_three_seconds_unless_it_has_a_leader) {
  follower_core core{make_replica({.term = 1})};
  for (int ticks = 0; ticks < 30; ++ticks, core.on(store_sample{}))
    ASSERT_FALSE(core.status().is_cut_off);
  EXPECT_TRUE(core.status().is_cut_off);
  core.on(append_of(1, {}, {}));
  EXPECT_FALSE(core.status().is_cut_off);
}

TEST(follower_duties, writes_its_commit_index_after_three_idle_timeouts_until_the_log_changes) {
  led member;
  const auto idle = [&](int ticks, entry_id last) {
    std::optional<hard_state> state;
    for (; ticks > 0 && !state; --ticks) {
      member.core.on(append_of(1, last, {}, 2));
      state = member.core.on(tick{}).to_persist;
    }
    return state;
  };
  member.write(append_of(1, at(1, 1), {entry_at(1, 2)}, 1));
  EXPECT_FALSE(idle(20, at(1, 1)));
  member.write(append_of(1, at(1, 2), {entry_at(1, 3)}, 1));
  EXPECT_FALSE(idle(29, at(1, 3)));
  const auto state = idle(1, at(1, 3)).value();
  EXPECT_TRUE(state.settled);
  EXPECT_EQ(state.commit, log_index{2});
}

TEST(follower_duties, announces_the_earlier_configuration_when_a_change_is_overwritten) {
  led member{{.voters = {us, second}, .limits = {.has_witness = true}}};
  member.core.on(append_of(1, at(1, 1), {configuration_at(1, 2, members_of({us, third}))}));
  member.core.on(append_of(1, at(1, 2), {configuration_at(1, 3, members_of({us, fourth}))}));
  const auto step = member.core.on(append_of(2, at(1, 2), {entry_at(2, 3)}));
  EXPECT_EQ(step.configured.value().now, members_of({us, third}));
  EXPECT_EQ(member.core.state().witness().peer(), third);
}

TEST(follower_duties, forgets_its_transfers_to_a_leader_that_lasts) {
  auto state = make_replica({.term = 1, .limits = {.transfer_wait_ticks = 2}});
  state.backoff().on_transfer(second);
  state.follow(second);
  for (int ticks = 0; ticks < 20; ++ticks)
    state.on_tick();
  EXPECT_EQ(state.backoff().wait_for(second, false), 2U);
}

TEST(follower_duties, a_vote_restarts_its_election_timer) {
  follower_core core{make_replica({.term = 1})};
  for (int round = 0; round < 5; ++round) {
    core.on(vote_request(1, {}));
    for (int ticks = 0; ticks < 9; ++ticks)
      ASSERT_FALSE(core.on(tick{}).next_role);
  }
}

TEST(follower_duties, learns_from_the_leaders_request_that_it_lags) {
  led member;
  member.core.on(apply_progress_v1{.from = second, .is_request = true, .quorum_applied = {1000}});
  for (int ticks = 0; ticks < 40; ++ticks)
    member.core.on(store_sample{});
  EXPECT_EQ(member.core.state().health().verdict().cause, health_cause::lagging);
}

TEST(follower_duties, is_not_cut_off_right_after_it_loses_a_long_standing_leader) {
  led member;
  for (int ticks = 0; ticks < 40; ++ticks)
    member.core.on(store_sample{});
  member.core.on(link_lost{second});
  EXPECT_FALSE(member.core.status().is_cut_off);
}

TEST(follower_duties, a_transfer_frees_it_from_its_promise) {
  led member{{.limits = {.promised = std::chrono::milliseconds{900}}}};
  EXPECT_EQ(member.core.on(timeout_now{{1}, second}).next_role->state.bound_ticks(), 0U);
}

TEST(campaign, asks_again_on_a_new_link_unless_it_has_that_vote) {
  pre_candidate_core core{make_replica({.voters = {us, second, third, fourth, fifth}})};
  core.start();
  core.on(request_vote_reply{{1}, second, true, true});
  EXPECT_TRUE(core.on(link_found{second}).to_send_now.empty());
  EXPECT_TRUE(sent<request_vote>(core.on(link_found{third}), third, false).at(0).pre);
}

TEST(campaign, carries_neither_votes_nor_the_leaders_request_into_the_next_term) {
  candidate_core core{
    make_replica({.voters = {us, second, third, fourth, fifth}, .limits = {.pre_vote = false}}),
    true};
  core.on(written(core.start(), core.state()));
  core.on(request_vote_reply{{1}, second, true});
  output step;
  while (core.state().term() == term_t{1})
    step = core.on(tick{});
  EXPECT_FALSE(answer<request_vote>(step).value().transfer);
  core.on(written(step, core.state()));
  EXPECT_FALSE(core.on(request_vote_reply{{2}, third, true}).next_role);
}

} // namespace troupe::raft::duty_tests
