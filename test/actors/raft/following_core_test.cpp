#include "actors/raft/core/follower_core.hpp"
#include "actors/raft/core/learner_core.hpp"
#include "messages/ensure.hpp"
#include "messages/outdated.hpp"
#include "test/actors/raft/following.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::raft {

namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST(learner_core, leaves_the_append_that_promotes_it_for_the_follower_to_acknowledge) {
  learner_core core{make_replica({.term = 1, .voters = {second, third}, .learners = {us}})};
  const auto promotion =
    append_of(1, {}, {configuration_at(1, 1, members_of({us, second, third}))});
  auto step = core.on(promotion);
  ASSERT_TRUE(step.next_role);
  EXPECT_TRUE(step.next_role->repeat_message);
  follower_core next{std::move(step.next_role->state)};
  next.start();
  const auto reply = answer<append_reply>(next.on(promotion));
  EXPECT_TRUE(reply->success);
  EXPECT_EQ(reply->match, log_index{1});
}

/// A follower that has acknowledged three entries, none of which is committed yet.
struct acknowledged_follower {
  acknowledged_follower() {
    core.on(append_of(1, at(1, 3), {}));
  }

  bool responds_to_commit(std::uint64_t commit, std::uint64_t confirmed = 3,
                          std::uint64_t read_round = 0) {
    auto rpc = append_of(1, at(1, 3), {}, commit);
    rpc.confirmed = {confirmed};
    rpc.read_round = read_round;
    return answer<append_reply>(core.on(rpc)).has_value();
  }

  follower_core core{make_replica({.term = 1, .log = {1, 1, 1}})};
};

TEST(follower_core, does_not_respond_to_a_commit_notification) {
  acknowledged_follower member;
  EXPECT_FALSE(member.responds_to_commit(1));
  EXPECT_EQ(member.core.state().commit_index(), log_index{1});
}

TEST(follower_core, never_skips_two_responses_in_a_row) {
  acknowledged_follower member;
  EXPECT_FALSE(member.responds_to_commit(1));
  EXPECT_TRUE(member.responds_to_commit(2));
  EXPECT_FALSE(member.responds_to_commit(3));
}

TEST(follower_core, responds_to_heartbeats_read_rounds_and_a_leader_that_lacks_its_match) {
  EXPECT_TRUE(acknowledged_follower{}.responds_to_commit(0));
  EXPECT_TRUE(acknowledged_follower{}.responds_to_commit(1, 3, 1));
  EXPECT_TRUE(acknowledged_follower{}.responds_to_commit(1, 2));
}

// --- who hears a leader (thesis 4.2.3, 9.6)

TEST(follower_core, who_hears_a_leader_does_not_vote_4_2_3) {
  follower_core core{make_replica({.term = 1})};
  core.on(append_of(1, {}, {}));
  auto step = core.on(vote_request(5, at(1, 9), third));
  EXPECT_FALSE(answer<request_vote_reply>(step, third)->granted);
  EXPECT_EQ(core.state().term(), term_t{1}) << "and keeps its term";
  for (int i = 0; i < 10; ++i)
    core.on(tick{});
  step = core.on(vote_request(5, at(1, 9), third));
  EXPECT_TRUE(answer<request_vote_reply>(step, third)->granted) << "an election timeout later";
}

TEST(follower_core, votes_in_a_transfer_although_it_hears_the_leader_4_2_3) {
  follower_core core{make_replica({.term = 1})};
  core.on(append_of(1, {}, {}));
  auto rpc = vote_request(2, at(1, 9), third);
  rpc.transfer = true;
  EXPECT_TRUE(answer<request_vote_reply>(core.on(rpc), third)->granted);
}

TEST(follower_core, votes_for_the_leader_that_restarted) {
  follower_core core{make_replica({.term = 1})};
  core.on(append_of(1, {}, {}));
  EXPECT_TRUE(answer<request_vote_reply>(core.on(vote_request(2, at(1, 9))))->granted);
}

TEST(follower_core, a_question_changes_neither_term_nor_vote_9_6) {
  follower_core core{make_replica({.term = 1, .log = {1}})};
  auto ask = vote_request(2, at(1, 1));
  ask.pre = true;
  auto step = core.on(ask);
  EXPECT_EQ(*answer<request_vote_reply>(step), (request_vote_reply{{2}, us, true, true}));
  EXPECT_FALSE(step.to_persist);
  auto other = ask;
  other.candidate = third;
  EXPECT_TRUE(answer<request_vote_reply>(core.on(other), third)->granted) << "it is no vote";
  ask.last = {};
  step = core.on(ask);
  EXPECT_EQ(*answer<request_vote_reply>(step), (request_vote_reply{{1}, us, false, true}))
    << "its log is older";
  core.on(append_of(1, at(1, 1), {}));
  EXPECT_FALSE(answer<request_vote_reply>(core.on(other), third)->granted) << "a leader lives";
}

TEST(follower_core, tells_who_asks_out_of_an_older_term_the_newer_one_checklist_10) {
  follower_core core{make_replica({.term = 5})};
  auto ask = vote_request(3, at(4, 9));
  ask.pre = true;
  EXPECT_EQ(*answer<request_vote_reply>(core.on(ask)), (request_vote_reply{{5}, us, false, true}));
}

TEST(follower_core, a_late_yes_to_a_question_is_no_newer_term) {
  follower_core core{make_replica({.term = 1})};
  EXPECT_FALSE(core.on(request_vote_reply{{2}, second, true, true}).to_persist);
  EXPECT_EQ(core.state().term(), term_t{1});
}

TEST(follower_core, campaigns_at_once_when_its_leader_hands_over_3_10) {
  follower_core core{make_replica({.term = 2})};
  EXPECT_FALSE(core.on(timeout_now{{2}, second}).next_role) << "it does not know that leader";
  core.on(append_of(2, {}, {}));
  EXPECT_FALSE(core.on(timeout_now{{1}, second}).next_role);
  EXPECT_FALSE(core.on(timeout_now{{2}, third}).next_role);
  auto step = core.on(timeout_now{{2}, second});
  ASSERT_TRUE(step.next_role);
  EXPECT_EQ(step.next_role->role, raft_role::candidate);
  EXPECT_TRUE(step.next_role->transfer);
}

TEST(follower_core, asks_soon_when_the_link_to_its_leader_breaks) {
  std::set<int> pauses;
  for (std::uint64_t seed = 1; seed <= 40; ++seed) {
    recovered_state found;
    found.hard.boot = {1};
    found.membership = members_of({us, second, third});
    core_config config{.id = us};
    follower_core core{replica{config, found, seed}};
    core.on(append_of(0, {}, {}));
    EXPECT_FALSE(core.on(link_lost{third}).next_role);
    EXPECT_EQ(core.status().leader, second);
    core.on(link_lost{second});
    EXPECT_EQ(core.status().leader, member_id{});
    int ticks = 1;
    auto step = core.on(tick{});
    for (; !step.next_role && ticks < 20; ++ticks)
      step = core.on(tick{});
    ASSERT_TRUE(step.next_role);
    EXPECT_EQ(step.next_role->role, raft_role::pre_candidate);
    pauses.insert(ticks);
  }
  EXPECT_EQ(pauses, (std::set<int>{1, 2, 3})) << "a third of the election timeout";
}

// --- configurations

TEST(follower_core, without_a_vote_it_becomes_a_learner_once_that_is_committed) {
  follower_core core{make_replica({.term = 1})};
  auto step = core.on(append_of(1, {}, {configuration_at(1, 1, members_of({second, third}))}));
  EXPECT_FALSE(step.next_role) << "its log may be the only one with the entry (thesis 4.2.2)";
  step = core.on(append_of(1, at(1, 1), {entry_at(1, 2)}, 1));
  ASSERT_TRUE(step.next_role);
  EXPECT_EQ(step.next_role->role, raft_role::learner);
  EXPECT_FALSE(step.next_role->repeat_message);
  EXPECT_EQ(step.to_append.size(), 1u) << "the step itself is done";
  EXPECT_EQ(step.next_role->state.leader(), second);
}

TEST(follower_core, who_leaves_campaigns_while_that_is_not_committed_4_2_2) {
  follower_core core{make_replica({.term = 1})};
  core.on(append_of(1, {}, {configuration_at(1, 1, members_of({second, third}))}));
  for (int i = 0; i < 20; ++i)
    if (auto step = core.on(tick{}); step.next_role) {
      EXPECT_EQ(step.next_role->role, raft_role::pre_candidate);
      return;
    }
  FAIL();
}

TEST(follower_core, a_cut_configuration_is_undone_checklist_29) {
  follower_core core{make_replica({.term = 1})};
  const auto larger = members_of({us, second, third, {4}});
  auto step = core.on(append_of(1, {}, {configuration_at(1, 1, larger)}));
  ASSERT_TRUE(step.configured);
  EXPECT_EQ(step.configured->now, larger);
  EXPECT_FALSE(step.configured->committed);
  auto rival = append_of(2, {}, {entry_at(2, 1)}, 1);
  rival.leader = third;
  step = core.on(rival);
  ASSERT_TRUE(step.configured);
  EXPECT_EQ(step.configured->now, members_of({us, second, third}));
  EXPECT_TRUE(step.configured->committed);
}

TEST(follower_core, tells_once_that_a_configuration_is_committed) {
  follower_core core{make_replica({.term = 1})};
  EXPECT_TRUE(core.start().configured) << "the one it began with";
  const auto larger = members_of({us, second, third, {4}});
  core.on(append_of(1, {}, {configuration_at(1, 1, larger)}));
  auto step = core.on(append_of(1, at(1, 1), {entry_at(1, 2)}, 1));
  EXPECT_EQ(step.configured, (configuration_changed{larger, {1}, true}));
  EXPECT_FALSE(core.on(append_of(1, at(1, 2), {entry_at(1, 3)}, 2)).configured);
}

TEST(follower_core, an_entry_that_is_no_configuration_is_bad_input) {
  follower_core core{make_replica({.term = 1})};
  auto bad = configuration_at(1, 1, {});
  auto step = core.on(append_of(1, {}, {bad}));
  EXPECT_FALSE(answer<append_reply>(step));
  EXPECT_THAT(step.to_append, IsEmpty());
}

// --- what is on its disk

TEST(follower_core, whose_log_lacks_what_it_has_confirmed_promises_nothing_more_checklist_36) {
  follower_core core{make_replica({.term = 1, .log = {1, 1}})};
  auto rpc = append_of(1, at(1, 2), {});
  rpc.confirmed = {2};
  EXPECT_TRUE(answer<append_reply>(core.on(rpc))->success);
  rpc.confirmed = {3};
  EXPECT_THROW(core.on(rpc), outdated_error);
}

TEST(follower_core, when_all_is_quiet_the_disk_learns_how_far_entries_were_applied_checklist_23) {
  follower_core core{make_replica({.term = 1, .limits = {.election_timeout_ticks = 2}})};
  auto hear = [&](std::uint64_t commit) {
    auto step = core.on(append_of(1, at(1, 2), {}, commit));
    core.on(tick{});
    return step;
  };
  core.on(written(core.on(append_of(1, {}, {entry_at(1, 1), entry_at(1, 2)})), core.state()));
  EXPECT_THAT(ids(hear(1).committed), ElementsAre(at(1, 1)));
  for (int i = 0; i < 4; ++i)
    EXPECT_FALSE(hear(1).to_persist);
  core.on(append_of(1, at(1, 2), {}, 1));
  auto quiet = core.on(tick{});
  ASSERT_TRUE(quiet.to_persist);
  EXPECT_TRUE(quiet.to_persist->settled);
  EXPECT_EQ(quiet.to_persist->commit, log_index{1});
  core.on(written(quiet, core.state()));
  for (int i = 0; i < 10; ++i)
    EXPECT_FALSE(hear(1).to_persist) << "once is enough";

  // What the disk says now would be wrong.
  auto more = core.on(append_of(1, at(1, 2), {}, 2));
  EXPECT_THAT(more.committed, IsEmpty());
  ASSERT_TRUE(more.to_persist);
  EXPECT_EQ(more.to_persist->commit, log_index{2});
  EXPECT_THAT(ids(core.on(written(more, core.state())).committed), ElementsAre(at(1, 2)));
  EXPECT_FALSE(
    core.on(append_of(1, at(1, 2), {entry_at(1, 3)})).to_persist.value_or(hard_state{}).settled);
}

TEST(follower_core, is_not_idle_while_an_fsync_runs) {
  follower_core core{make_replica({.term = 1, .limits = {.election_timeout_ticks = 2}})};
  core.on(append_of(1, {}, {entry_at(1, 1)}));
  for (int i = 0; i < 20; ++i) {
    core.on(append_of(1, at(1, 1), {}));
    EXPECT_FALSE(core.on(tick{}).to_persist);
  }
}

TEST(follower_core, what_an_earlier_run_may_have_applied_is_not_settled_without_a_leader) {
  follower_core core{make_replica(
    {.term = 1, .log = {1, 1}, .commit_hint = 1, .limits = {.election_timeout_ticks = 2}})};
  core.on(append_of(1, at(1, 2), {}, 1));
  for (int i = 0; i < 20; ++i) {
    core.on(append_of(1, at(1, 2), {}, 1));
    EXPECT_FALSE(core.on(tick{}).to_persist);
  }
  core.on(append_of(1, at(1, 2), {}, 2));
  EXPECT_TRUE(core.on(tick{}).to_persist.value_or(hard_state{}).settled);
}

TEST(follower_core, nothing_is_applied_while_the_disk_denies_it) {
  follower_core core{make_replica({.term = 1, .limits = {.election_timeout_ticks = 2}})};
  core.on(written(core.on(append_of(1, {}, {entry_at(1, 1), entry_at(1, 2)})), core.state()));
  output quiet;
  for (int i = 0; i < 20 && !quiet.to_persist; ++i) {
    core.on(append_of(1, at(1, 2), {}, 1));
    quiet = core.on(tick{});
  }
  core.on(written(quiet, core.state()));
  auto more = core.on(append_of(1, at(1, 2), {entry_at(1, 3)}, 2));
  EXPECT_THAT(more.committed, IsEmpty()) << "2 is on disk, and that it is committed is not";
  EXPECT_THAT(ids(core.on(written(more, core.state())).committed), ElementsAre(at(1, 2)));
}

TEST(replica, finds_the_configuration_in_state_and_log_checklist_29) {
  const auto old = members_of({us, second, third});
  const auto added = members_of({us, second, third, {4}});
  const auto removed = members_of({us, second, {4}});
  recovered_state found{.hard = {.term = {1}, .boot = {1}},
                        .before_first = {},
                        .entries = {configuration_at(1, 1, old), configuration_at(1, 2, added),
                                    entry_at(1, 3), configuration_at(1, 4, removed)},
                        .applied = at(1, 3),
                        .membership = added};
  EXPECT_EQ(replica({.id = us}, found, 1).membership().what, removed);
  found.entries.pop_back();
  EXPECT_EQ(replica({.id = us}, found, 1).membership().what, added);
  found.membership = {};
  EXPECT_EQ(replica({.id = us}, found, 1).membership().what, added) << "as far as the log knows";
  found.entries.clear();
  found.applied = {};
  EXPECT_FALSE(replica({.id = us}, found, 1).is_voter());
}

// --- what only a leader does

TEST(follower_core, refuses_proposals_and_reads_while_it_knows_no_leader) {
  follower_core core{make_replica({.term = 1})};
  auto step = core.on(propose{{{.counter = 3, .payload = {}}, {.counter = 4, .payload = {}}}});
  ASSERT_EQ(step.refused.size(), 1u);
  EXPECT_THAT(step.refused[0].counters, ElementsAre(3u, 4u));
  EXPECT_EQ(step.refused[0].reason, errc::no_leader);
  auto read = core.on(read_index_request{9});
  ASSERT_EQ(read.reads.size(), 1u);
  EXPECT_EQ(read.reads[0].round, 9u);
  EXPECT_EQ(read.reads[0].error, errc::no_leader);
}

TEST(follower_core, forwards_proposals_to_its_leader_in_parts) {
  follower_core core{make_replica({.term = 1, .limits = {.append_bytes = 10}})};
  core.on(append_of(1, {}, {}));
  const blob eight{"12345678"};
  auto step = core.on(propose{{{.counter = 3, .payload = eight},
                               {.counter = 4, .payload = eight},
                               {.counter = 5, .payload = blob{"1"}}}});
  EXPECT_THAT(step.refused, IsEmpty());
  auto parts = sent<forward_propose>(step, second, false);
  ASSERT_EQ(parts.size(), 2u);
  EXPECT_EQ(parts[0].from, us);
  EXPECT_EQ(parts[0].boot, boot_count{1});
  ASSERT_EQ(parts[0].proposals.size(), 1u);
  EXPECT_EQ(parts[0].proposals[0].counter, 3u);
  ASSERT_EQ(parts[1].proposals.size(), 2u);
  EXPECT_EQ(parts[1].proposals[1].counter, 5u);
}

TEST(follower_core, reports_its_progress_once_the_leader_does_not_know_it) {
  follower_core core{make_replica({.term = 1, .log = {1, 1}})};
  core.on(append_of(1, at(1, 2), {}, 2));
  EXPECT_THAT(core.on(apply_progress_v1{.from = second, .is_request = true}).to_send_now,
              IsEmpty());
  const auto step = core.on(applied{.upto = at(1, 1), .busy = std::chrono::nanoseconds{7}});
  EXPECT_THAT(sent<apply_progress_v1>(step, second, false),
              ElementsAre(apply_progress_v1{.from = us, .applied = {1}, .busy_ns = 7}));
  EXPECT_THAT(core.on(applied{at(1, 2), {}}).to_send_now, IsEmpty()) << "one response per request";
}

TEST(follower_core, what_the_leader_refuses_is_refused_unless_it_was_of_another_boot) {
  follower_core core{make_replica({.term = 1})};
  auto step = core.on(forward_refused{{1}, {3, 4}, errc::too_many_requests});
  ASSERT_EQ(step.refused.size(), 1u);
  EXPECT_THAT(step.refused[0].counters, ElementsAre(3u, 4u));
  EXPECT_EQ(step.refused[0].reason, errc::too_many_requests);
  EXPECT_THAT(core.on(forward_refused{{7}, {5}, errc::too_many_requests}).refused, IsEmpty());
}

TEST(follower_core, forwards_a_read_and_answers_it_once) {
  follower_core core{make_replica({.term = 1})};
  core.on(append_of(1, {}, {}));
  auto step = core.on(read_index_request{9});
  EXPECT_THAT(step.reads, IsEmpty());
  EXPECT_THAT(sent<forward_read>(step, second, false), ElementsAre(forward_read{us, {1}, 9}));
  EXPECT_THAT(core.on(forward_read_reply{{7}, 9, errc::none, {5}}).reads, IsEmpty());
  EXPECT_THAT(core.on(forward_read_reply{{1}, 8, errc::none, {5}}).reads, IsEmpty());
  step = core.on(forward_read_reply{{1}, 9, errc::none, {5}});
  ASSERT_EQ(step.reads.size(), 1u);
  EXPECT_EQ(step.reads[0].index, log_index{5});
  EXPECT_THAT(core.on(forward_read_reply{{1}, 9, errc::none, {5}}).reads, IsEmpty());
}

TEST(follower_core, a_forwarded_read_fails_with_the_leader) {
  auto expect_failed = [](auto lose) {
    follower_core core{make_replica({.term = 1})};
    core.on(append_of(1, {}, {}));
    core.on(read_index_request{9});
    auto step = lose(core);
    ASSERT_EQ(step.reads.size(), 1u);
    EXPECT_EQ(step.reads[0].error, errc::leader_changed);
  };
  expect_failed([](auto& core) { return core.on(append_of(2, {}, {})); });
  expect_failed([](auto& core) { return core.on(link_lost{second}); });
  expect_failed([](auto& core) { return core.on(timeout_now{{1}, second}); });
}

TEST(follower_core, a_forwarded_read_is_asked_again_and_fails_at_last) {
  follower_core core{make_replica({.term = 1})};
  core.on(append_of(1, {}, {}));
  core.on(read_index_request{9});
  std::size_t asked = 0;
  for (int i = 1; i < 40; ++i) {
    core.on(append_of(1, {}, {}));
    auto step = core.on(tick{});
    asked += sent<forward_read>(step, second, false).size();
    EXPECT_THAT(step.reads, IsEmpty());
  }
  EXPECT_EQ(asked, 9u);
  core.on(append_of(1, {}, {}));
  EXPECT_EQ(core.on(tick{}).reads.at(0).error, errc::not_leader);
}

TEST(follower_core, refuses_what_takes_it_for_the_leader) {
  follower_core core{make_replica({.term = 1})};
  auto step = core.on(forward_propose{second, {3}, {{.counter = 8, .payload = {}}}});
  EXPECT_THAT(sent<forward_refused>(step, second, false),
              ElementsAre(forward_refused{{3}, {8}, errc::leader_changed}));
  step = core.on(forward_read{second, {3}, 7});
  EXPECT_THAT(sent<forward_read_reply>(step, second, false),
              ElementsAre(forward_read_reply{{3}, 7, errc::not_leader, {}}));
  EXPECT_THAT(core.on(transfer_leadership{6, second}).transfers,
              ElementsAre(transfer_reply{6, errc::not_leader}));
}

} // namespace

} // namespace troupe::raft
