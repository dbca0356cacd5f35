#include "messages/bootstrap_record.hpp"
#include "test/actors/raft/leading.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::raft {

namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using what = configuration_step::what;

configuration_step add(member_id id, std::string url = "u") {
  return {what::add_voter, id, {std::move(url)}, {}};
}

configuration_step step_of(what kind, member_id id) {
  return {kind, id, {}, {}};
}

// --- a leader changes the configuration

propose change_to(std::vector<configuration_step> steps, std::uint64_t counter = 50) {
  return {{{.counter = counter,
            .kind = entry_kind::configuration,
            .payload = encode(configuration_change{std::move(steps)})}}};
}

/// An established leader whose own entry is applied too: it may change the configuration.
struct settled : established {
  explicit settled(standing from = {.term = 1}) : established{std::move(from)} {
    core.on(applied{core.state().log().last(), {}});
  }

  output changed(std::vector<configuration_step> steps) {
    return core.on(change_to(std::move(steps)));
  }

  output applied_all() {
    return core.on(applied{core.state().log().at(core.state().commit_index()).id, {}});
  }

  configuration in_force() const {
    return core.state().membership().what;
  }
};

TEST(leader_core, records_a_bootstrap_id_once_and_later_changes_keep_it) {
  const auto id = make_bootstrap_id(5);
  settled leader{{.term = 1, .limits = {.drawn_bootstrap_id = id}}};
  EXPECT_EQ(leader.in_force(), with_bootstrap_id(members_of({us, second, third}), id));
  leader.accepted(2, second);
  leader.accepted(2, third);
  leader.core.on(persisted{leader.core.state().batch(), leader.core.state().log().last()});
  EXPECT_THAT(leader.applied_all().to_append, IsEmpty());
  EXPECT_EQ(leader.changed({step_of(what::remove, third)}).to_append.size(), 1u);
  EXPECT_EQ(bootstrap_id_of(leader.in_force()), id);
}

TEST(leader_core, a_configuration_is_in_force_when_it_is_appended_4_1) {
  settled leader;
  auto step = leader.changed({add(fourth)});
  ASSERT_EQ(step.to_append.size(), 1u);
  EXPECT_EQ(step.to_append[0].kind, entry_kind::configuration);
  EXPECT_EQ(step.to_append[0].origin, (entry_origin{us, {1}, 50}));
  EXPECT_EQ(decode_configuration(step.to_append[0].payload), leader.in_force());
  EXPECT_EQ(step.configured, (configuration_changed{leader.in_force(), {2}, false}));
  EXPECT_EQ(sent<append>(step, fourth, false).size(), 1u) << "the new one is reached at once";
  leader.written(step);
  leader.accepted(2, second);
  EXPECT_EQ(leader.core.state().commit_index(), log_index{1}) << "two are no majority of four";
  leader.accepted(2, third);
  EXPECT_EQ(leader.core.state().commit_index(), log_index{2});
}

TEST(leader_core, one_change_at_a_time_checklist_27) {
  established leader;
  const auto first = leader.core.on(change_to({add(fourth)}));
  EXPECT_EQ(refused(first), errc::none)
    << "its own entry is committed, the configuration came with the state";
  const auto with_fourth = leader.core.state().membership().what;
  auto step = leader.core.on(change_to({step_of(what::remove, fourth)}));
  EXPECT_THAT(step.refused, IsEmpty()) << "it waits";
  leader.accepted(2, second);
  leader.accepted(2, third);
  EXPECT_EQ(leader.core.state().membership().what, with_fourth) << "committed is not applied";
  leader.written(first);
  step = leader.core.on(applied{.upto = first.to_append.at(0).id, .flushed = {}, .alarms = {}});
  EXPECT_EQ(refused(step), errc::none);
  EXPECT_FALSE(leader.core.state().membership().what.contains(fourth));
}

TEST(leader_core, a_change_waits_for_an_entry_of_its_term_to_be_committed_checklist_27) {
  leading leader{{.term = 2, .log = {1}, .commit_hint = 1, .applied = 1}};
  auto step = leader.core.on(change_to({add(fourth)}));
  EXPECT_THAT(step.refused, IsEmpty());
  leader.core.on(tick{});
  EXPECT_FALSE(leader.core.state().membership().what.contains(fourth));
}

TEST(leader_core, few_changes_wait_and_a_leader_that_gives_up_refuses_them) {
  leading leader{{.term = 2, .log = {1}, .commit_hint = 1, .applied = 1}};
  leader.core.on(forward_propose{second, {7}, change_to({add(fourth)}).proposals});
  for (int i = 1; i < 16; ++i)
    EXPECT_THAT(leader.core.on(change_to({add(fourth)})).refused, IsEmpty());
  EXPECT_EQ(refused(leader.core.on(change_to({add(fourth)}))), errc::too_many_requests);
  auto step = leader.core.on(append_reply{.term = {9}, .follower = third});
  EXPECT_EQ(step.refused.size(), 15u);
  EXPECT_EQ(step.refused.at(0).reason, errc::leader_changed);
  EXPECT_THAT(sent<forward_refused>(step, second, false),
              ElementsAre(forward_refused{{7}, {50}, errc::leader_changed}));
}

TEST(leader_core, a_refused_change_is_not_in_the_log_and_takes_nothing_with_it) {
  settled leader;
  auto request = change_to({add(second)});
  request.proposals.push_back({.counter = 51, .payload = blob{"x"}});
  request.proposals.push_back(
    {.counter = 52, .kind = entry_kind::configuration, .payload = blob{"\xff"}});
  request.proposals.push_back({.counter = 53, .kind = entry_kind{9}, .payload = {}});
  auto step = leader.core.on(request);
  EXPECT_EQ(step.to_append.size(), 1u);
  ASSERT_EQ(step.refused.size(), 3u);
  EXPECT_EQ(step.refused[0].reason, errc::member_exists);
  EXPECT_THAT(step.refused[0].counters, ElementsAre(50u));
  EXPECT_EQ(step.refused[1].reason, errc::malformed_message);
  EXPECT_EQ(step.refused[2].reason, errc::malformed_message);
}

TEST(leader_core, a_learner_does_not_count_checklist_30) {
  settled leader{{.term = 1, .voters = {us, second, third}, .learners = {fifth}}};
  auto step = leader.proposed("x");
  leader.written(step);
  leader.accepted(1, fifth);
  leader.accepted(2, fifth);
  EXPECT_EQ(leader.core.state().commit_index(), log_index{1});
  leader.accepted(2, second);
  EXPECT_EQ(leader.core.state().commit_index(), log_index{2});
}

TEST(leader_core, leaves_a_joint_configuration_once_it_is_applied_6) {
  settled leader{{.term = 1, .limits = {.strict_reconfig_check = false}}};
  auto step = leader.changed(
    {add(fourth), add(fifth, "v"), step_of(what::remove, second), step_of(what::remove, third)});
  EXPECT_TRUE(leader.in_force().is_joint());
  leader.written(step);
  leader.accepted(2, second);
  leader.accepted(2, third);
  EXPECT_EQ(leader.core.state().commit_index(), log_index{1}) << "nobody else of the new half";
  leader.accepted(2, fourth);
  EXPECT_EQ(leader.core.state().commit_index(), log_index{2});
  EXPECT_TRUE(leader.in_force().is_joint());
  step = leader.applied_all();
  ASSERT_EQ(step.to_append.size(), 1u);
  EXPECT_EQ(step.to_append[0].origin.counter, 0u);
  EXPECT_FALSE(leader.in_force().is_joint());
  EXPECT_EQ(leader.in_force().voters(), (std::set{us, fourth, fifth}));
}

TEST(leader_core, a_new_leader_leaves_the_joint_configuration_it_found) {
  auto state = make_replica({.term = 1, .log = {}, .voted_for = us});
  state.append(configuration_at(1, 1, joint_of({us, fourth}, {us, second})));
  leader_core core{std::move(state)};
  auto opening = core.start();
  core.on(written(opening, core.state()));
  auto accept = [&](member_id by) {
    return core.on(append_reply{.term = {1}, .follower = by, .success = true, .match = {2}});
  };
  accept(second);
  EXPECT_EQ(core.state().commit_index(), log_index{0});
  accept(fourth);
  EXPECT_EQ(core.state().commit_index(), log_index{2});
  EXPECT_EQ(core.on(applied{at(1, 2), {}}).to_append.size(), 1u);
}

TEST(leader_core, removes_itself_without_counting_itself_and_hands_over_checklist_33) {
  settled leader;
  auto step = leader.changed({step_of(what::remove, us)});
  EXPECT_FALSE(leader.written(step).next_role);
  step = leader.accepted(2, second);
  EXPECT_FALSE(step.next_role) << "one of two";
  step = leader.accepted(2, third);
  ASSERT_TRUE(step.next_role);
  EXPECT_EQ(step.next_role->role, raft_role::learner);
  EXPECT_EQ(step.next_role->state.commit_index(), log_index{2});
  EXPECT_THAT(ids(step.committed), ElementsAre(at(1, 2)));
  EXPECT_EQ(sent<timeout_now>(step, second, false).size()
              + sent<timeout_now>(step, third, false).size(),
            1u);
}

TEST(leader_core, who_was_removed_hears_that_it_was) {
  settled leader;
  auto step = leader.changed({step_of(what::remove, third)});
  EXPECT_EQ(entries_sent(step, third), 1u);
  leader.written(step);
  leader.accepted(2, second);
  auto told = sent<append>(leader.accepted(2, third), third, false);
  ASSERT_EQ(told.size(), 1u);
  EXPECT_EQ(told[0].commit, log_index{2});
  leader.core.on(tick{});
  EXPECT_FALSE(leader.core.followers().contains(third));
}

TEST(leader_core, appends_no_command_behind_the_removal_of_its_origin) {
  settled leader;
  auto batch = change_to({step_of(what::remove, third)}).proposals;
  batch.push_back({.counter = 51, .kind = entry_kind::command, .payload = blob{std::string{"x"}}});
  const auto step = leader.core.on(forward_propose{.from = third, .proposals = batch});
  EXPECT_EQ(leader.core.state().log().last(), at(1, 2));
  EXPECT_THAT(sent<forward_refused>(step, third, false).at(0).counters, ElementsAre(51));
}

TEST(leader_core, who_was_removed_and_is_silent_is_forgotten) {
  settled leader;
  leader.changed({step_of(what::remove, third)});
  for (int i = 0; i < 20; ++i) {
    leader.accepted(1, second);
    leader.core.on(tick{});
  }
  EXPECT_FALSE(leader.core.followers().contains(third));
}

// --- check-quorum (checklist 11, 15)

TEST(leader_core, steps_down_within_an_election_timeout_without_a_majority) {
  established leader;
  leader.core.on(read_index_request{5});
  for (int i = 0; i < 9; ++i)
    ASSERT_FALSE(leader.core.on(tick{}).next_role);
  auto step = leader.core.on(tick{});
  ASSERT_TRUE(step.next_role);
  EXPECT_EQ(step.next_role->role, raft_role::follower);
  EXPECT_FALSE(step.next_role->repeat_message);
  EXPECT_EQ(step.next_role->state.leader(), member_id{});
  EXPECT_EQ(step.next_role->state.term(), term_t{1});
  ASSERT_EQ(step.reads.size(), 1u);
  EXPECT_EQ(step.reads[0].error, errc::leader_changed);
}

TEST(leader_core, leads_on_while_a_majority_answers) {
  established leader{{.term = 1, .voters = {us, second, third}, .learners = {fifth}}};
  leader.written(leader.opening);
  for (int i = 0; i < 50; ++i) {
    const auto step = leader.core.on(tick{});
    ASSERT_FALSE(step.next_role);
    leader.written(step);
    if (i % 5 == 0)
      leader.accepted(1, third);
  }
  int ticks = 0;
  for (; ticks < 20 && !leader.core.on(tick{}).next_role; ++ticks)
    leader.accepted(1, fifth);
  EXPECT_LT(ticks, 10) << "learners do not keep it";
}

TEST(leader_core, an_only_voter_leads_for_ever) {
  leading leader{{.term = 1, .voters = {us}}};
  for (int i = 0; i < 100; ++i)
    ASSERT_FALSE(leader.core.on(tick{}).next_role);
}

TEST(leader_core, gives_up_when_its_disk_hangs_checklist_15) {
  established leader;
  leader.proposed("x");
  int ticks = 0;
  output step;
  for (; ticks < 100 && !step.next_role; ++ticks) {
    leader.accepted(2, second);
    step = leader.core.on(tick{});
  }
  EXPECT_GE(ticks, 20);
  EXPECT_LE(ticks, 21) << "two election timeouts";
  EXPECT_EQ(sent<timeout_now>(step, second, false).size(), 1u) << "who has all goes on at once";
}

// --- forwarding

TEST(leader_core, appends_what_a_follower_forwards_with_its_origin) {
  settled leader;
  auto step = leader.core.on(forward_propose{second, {7}, {{.counter = 9, .payload = blob{"x"}}}});
  ASSERT_EQ(step.to_append.size(), 1u);
  EXPECT_EQ(step.to_append[0].origin, (entry_origin{second, {7}, 9}));
}

TEST(leader_core, refuses_what_was_forwarded_towards_its_origin) {
  leading leader{{.term = 1}};
  leader.proposed(std::string(apply_pacer::initial_window, 'x'));
  const proposal large{.counter = 9, .payload = blob{std::string(1 << 20, 'x')}};
  EXPECT_THAT(leader.core.on(forward_propose{second, {7}, std::vector(63, large)}).to_send_now,
              IsEmpty())
    << "fills the queue";
  auto step = leader.core.on(propose{{large}});
  EXPECT_THAT(step.to_append, IsEmpty());
  EXPECT_THAT(step.refused, IsEmpty());
  EXPECT_THAT(sent<forward_refused>(step, second, false),
              ElementsAre(forward_refused{{7}, {9}, errc::too_many_requests}));
}

TEST(leader_core, takes_nothing_from_who_is_no_member) {
  settled leader;
  auto step = leader.core.on(forward_propose{{9}, {7}, {{.counter = 9, .payload = blob{"x"}}}});
  EXPECT_THAT(step.to_append, IsEmpty());
  EXPECT_EQ(sent<forward_refused>(step, {9}, false).size(), 1u);
}

TEST(leader_core, answers_a_learners_forwarded_read_after_a_round) {
  established leader{standing{.term = 1, .learners = {fourth}}};
  const auto round = leader.round_asked(leader.core.on(forward_read{fourth, {7}, 9}));
  auto step = leader.accepted(1, second, round);
  EXPECT_THAT(step.reads, IsEmpty());
  EXPECT_THAT(sent<forward_read_reply>(step, fourth, false),
              ElementsAre(forward_read_reply{{7}, 9, errc::none, {1}}));
  leader.core.on(forward_read{fourth, {7}, 10});
  step = leader.core.on(append_reply{.term = {2}, .follower = second});
  EXPECT_THAT(sent<forward_read_reply>(step, fourth, false),
              ElementsAre(forward_read_reply{{7}, 10, errc::leader_changed, {}}));
}

TEST(leader_core, answers_a_forwarded_read_without_a_round_if_its_sender_completes_a_quorum) {
  established leader;
  const auto step = leader.core.on(forward_read{third, {7}, 9});
  EXPECT_EQ(step.to_send_now.size(), 1U);
  EXPECT_THAT(sent<forward_read_reply>(step, third, false),
              ElementsAre(forward_read_reply{{7}, 9, errc::none, {1}}));
}

TEST(leader_core, forwarded_read_needs_a_round_with_four_voters) {
  established leader{standing{.term = 1, .voters = {us, second, third, fourth}}};
  auto step = leader.core.on(forward_read{third, {7}, 9});
  EXPECT_THAT(sent<forward_read_reply>(step, third, false), IsEmpty());
  const auto round = leader.round_asked(step);
  leader.accepted(1, third, round);
  step = leader.accepted(1, second, round);
  EXPECT_EQ(sent<forward_read_reply>(step, third, false).size(), 1U);
}

TEST(leader_core, forwarded_read_waits_for_the_first_commit_of_the_term) {
  leading leader{{.term = 1}};
  const auto step = leader.core.on(forward_read{third, {7}, 9});
  EXPECT_THAT(sent<forward_read_reply>(step, third, false), IsEmpty());
}

TEST(leader_core, reads_that_wait_are_bounded) {
  leading leader{{.term = 1, .limits = {.waiting_reads = 1}}};
  EXPECT_THAT(leader.core.on(read_index_request{1}).reads, IsEmpty());
  EXPECT_EQ(leader.core.on(read_index_request{2}).reads.at(0).error, errc::too_many_requests);
}

// --- members that come

TEST(leader_core, a_voter_that_comes_gets_its_vote_when_it_has_caught_up) {
  settled leader;
  auto step = leader.changed({{what::add_coming_voter, fourth, {"http://d"}, {}}});
  EXPECT_EQ(refused(step), errc::none);
  EXPECT_EQ(leader.in_force().voters().size(), 3u) << "nobody casts its vote yet";
  leader.written(step);
  leader.accepted(2, second);
  leader.applied_all();
  leader.core.on(tick{});
  EXPECT_TRUE(leader.in_force().members.at(fourth).is_learner);
  leader.accepted(2, fourth);
  step = leader.core.on(tick{});
  ASSERT_EQ(step.to_append.size(), 1u);
  EXPECT_EQ(step.to_append[0].origin.counter, 0u) << "nobody waits for it";
  EXPECT_TRUE(leader.in_force().is_voter(fourth));
  EXPECT_FALSE(leader.in_force().members.at(fourth).awaits_vote);
}

TEST(leader_core, promotes_by_the_time_that_a_new_voter_lags_whatever_the_count_of_entries) {
  leading leader{{.term = 2, .log = std::vector<std::uint64_t>(50, 1)}};
  const auto commit_and_apply = [&](const output& step) {
    leader.written(step);
    const auto last = leader.core.state().log().last();
    leader.accepted(last.index.value, second);
    leader.core.on(applied{last, {}});
    return last.index.value;
  };
  commit_and_apply(leader.opening);
  const auto last = commit_and_apply(
    leader.core.on(change_to({{what::add_coming_voter, fourth, {"http://d"}, {}}})));
  for (int i = 0; i < 30; ++i) {
    leader.accepted(last, second);
    leader.accepted(last - 1, fourth);
    leader.core.on(apply_progress_v1{.from = fourth, .applied = {last}});
    ASSERT_THAT(leader.core.on(tick{}).to_append, IsEmpty());
  }
  leader.accepted(last, fourth);
  EXPECT_EQ(leader.core.on(tick{}).to_append.size(), 1u);
}

TEST(leader_core, a_voter_that_comes_is_judged_as_one_that_came) {
  settled leader{{.term = 1, .voters = {us}}};
  const auto coming = [](member_id id) {
    return configuration_step{
      what::add_coming_voter, id, {"http://" + std::to_string(id.value)}, {}};
  };
  auto step = leader.changed({coming(fourth)});
  EXPECT_EQ(refused(step), errc::none) << "the way from one to two";
  leader.written(step);
  leader.applied_all();
  EXPECT_EQ(refused(leader.changed({coming(fifth)})), errc::not_enough_started_members);
}

// One that is down has never answered this leader, and the configuration does not name it.
TEST(leader_core, believes_who_wants_a_change_that_a_silent_member_has_run_checklist_34) {
  auto refusal = [](std::vector<member_id> started) {
    recovered_state found{.hard = {.term = {1}, .voted_for = us, .boot = {1}},
                          .membership = members_of({us, second, third})};
    for (auto& [id, member] : found.membership.members)
      member.name.clear();
    leader_core core{replica{{.id = us}, found, 42}};
    core.on(written(core.start(), core.state()));
    core.on(append_reply{.term = {1}, .follower = second, .success = true, .match = {1}});
    core.on(applied{at(1, 1), {}});
    const configuration_change wanted{{add(fourth)}, std::move(started)};
    return refused(core.on(
      propose{{{.counter = 1, .kind = entry_kind::configuration, .payload = encode(wanted)}}}));
  };
  EXPECT_EQ(refusal({}), errc::not_enough_started_members);
  EXPECT_EQ(refusal({third}), errc::none);
}

} // namespace

} // namespace troupe::raft
