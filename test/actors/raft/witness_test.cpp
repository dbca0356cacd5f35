#include "actors/raft/core/candidate_core.hpp"
#include "actors/raft/core/config_change.hpp"
#include "actors/raft/core/follower_core.hpp"
#include "actors/raft/core/leader_core.hpp"
#include "actors/raft/core/pre_candidate_core.hpp"
#include "test/actors/raft/following.hpp"
#include "test/actors/raft/witness_pair.hpp"

#include <gtest/gtest.h>

namespace troupe::raft::witness_tests {

TEST(witness, healthy_pair_commits_without_the_witness_and_takes_no_lock) {
  for (const bool is_up : {true, false}) {
    paired<leader_core> leader;
    leader.is_peer_up = true;
    leader.is_witness_up = is_up;
    for (int i = 0; i < 200; ++i)
      ASSERT_TRUE(leader.commits_within(1));
    EXPECT_EQ(leader.record().generation, is_up ? 5U : 4U) << "only the stamp of the new term";
    EXPECT_EQ(leader.state(), is_up ? witness_state::ready : witness_state::unavailable);
  }
}

TEST(witness, leader_takes_the_lock_after_an_election_timeout_and_releases_it_after_catch_up) {
  paired<leader_core> leader;
  EXPECT_FALSE(leader.commits_within(9));
  EXPECT_TRUE(leader.commits_within(4));
  EXPECT_EQ(leader.core.on(read_index_request{1}).reads.size(), 1U);
  leader.is_peer_up = true;
  leader.peer_match = {2};
  EXPECT_TRUE(leader.commits_within(50));
  EXPECT_EQ(leader.record(), bound(record_of(5, us), 1));
  leader.peer_match = {1000};
  leader.run(3);
  EXPECT_EQ(leader.record(), bound(record_of(6), 5));
}

TEST(witness, leader_takes_the_lock_before_it_confirms_that_its_peer_may_stop) {
  paired<leader_core> leader;
  leader.is_peer_up = true;
  leader.run(5);
  auto notified = leader.core.on(stop_notice_v1{second, true});
  EXPECT_TRUE(sent<stop_notice_v1>(notified, second, false).empty());
  leader.take(std::move(notified));
  leader.run(2);
  EXPECT_EQ(
    sent<stop_notice_v1>(leader.core.on(stop_notice_v1{second, true}), second, false).size(), 1U);
  leader.is_peer_up = false;
  EXPECT_TRUE(leader.commits_within(1));
}

TEST(witness, stopping_member_takes_no_free_lock) {
  paired<leader_core> leader;
  leader.take(leader.core.on(begin_stop{}));
  leader.take(leader.core.on(stop_notice_v1{second, true}));
  EXPECT_FALSE(leader.commits_within(50));
  EXPECT_EQ(leader.record(), bound(record_of(4), 1));
}

TEST(witness, stopping_holder_releases_the_lock_only_if_its_stopped_peer_has_every_entry) {
  for (const bool writes : {false, true}) {
    paired<leader_core> leader;
    leader.is_peer_up = true;
    leader.run(5);
    leader.is_peer_up = false;
    leader.run(15);
    ASSERT_TRUE(!writes || leader.commits_within(1));
    leader.take(leader.core.on(begin_stop{}));
    leader.run(2);
    EXPECT_EQ(leader.record(), bound(writes ? record_of(6, us) : record_of(7), 2));
  }
}

TEST(witness, leader_does_not_commit_alone_while_a_release_is_unconfirmed) {
  paired<leader_core> leader;
  ASSERT_TRUE(leader.commits_within(15));
  leader.responds_to_writes = false;
  leader.is_peer_up = true;
  leader.run(3);
  leader.is_peer_up = false;
  EXPECT_FALSE(leader.commits_within(25));
  EXPECT_EQ(leader.record(), bound(record_of(6), 3));
}

TEST(witness, leader_leaves_a_peer_with_a_hung_log_or_store_behind) {
  for (const auto stuck : {&paired<leader_core>::peer_match, &paired<leader_core>::peer_applied}) {
    paired<leader_core> leader;
    leader.is_peer_up = true;
    leader.*stuck = {1};
    EXPECT_TRUE(leader.commits_within(200));
    EXPECT_EQ(leader.record().holder, us);
  }
}

TEST(witness, lone_leader_outlasts_the_witness_but_stops_at_a_rollback) {
  paired<leader_core> leader;
  ASSERT_TRUE(leader.commits_within(15));
  leader.is_witness_up = false;
  leader.run(200);
  EXPECT_TRUE(leader.commits_within(1));
  leader.is_witness_up = true;
  leader.value = encode(bound(record_of(4), 1));
  leader.run(70);
  EXPECT_EQ(leader.next_role, raft_role::follower);
}

TEST(witness, missing_record_is_created_only_after_both_members_have_a_new_epoch) {
  paired<leader_core> leader;
  leader.is_peer_up = true;
  leader.peer_match = {2};
  leader.value.reset();
  leader.run(50);
  EXPECT_EQ(leader.core.state().membership().what.witness_epoch, at(2, 3));
  EXPECT_FALSE(leader.value);
  leader.peer_match = {3};
  leader.run(3);
  auto created = bound(record_of(2), 3);
  created.epoch = at(2, 3);
  EXPECT_EQ(leader.value, encode(created));
}

TEST(witness, leader_never_overwrites_a_foreign_value) {
  paired<leader_core> leader;
  leader.is_peer_up = true;
  leader.value = "a user's data";
  EXPECT_TRUE(leader.commits_within(200));
  EXPECT_EQ(leader.value, "a user's data");
}

TEST(witness, pre_candidate_wins_with_a_free_lock_but_later_than_a_leader_would) {
  paired<pre_candidate_core> member;
  member.run(14);
  EXPECT_EQ(member.record(), bound(record_of(4), 1));
  member.run(4);
  EXPECT_EQ(member.next_role, raft_role::candidate);
}

TEST(witness, pre_candidate_does_not_win_with_any_other_record) {
  using enum witness_state;
  const auto changed = [](auto change) {
    auto record = record_of(8);
    change(record);
    return encode(record);
  };
  const std::vector<std::pair<std::optional<std::string>, witness_state>> cases{
    {encode(record_of(5, second)), held_by_peer},
    {std::nullopt, missing},
    {encode(record_of(2)), outdated},
    {encode(record_of(4, us)), outdated},
    {changed([](auto& x) { x.location = 8; }), outdated},
    {changed([](auto& x) { x.epoch = at(0, 1); }), outdated},
    {changed([](auto& x) { x.epoch = at(1, 2); }), foreign},
    {changed([](auto& x) { x.cluster = {2}; }), foreign},
    {changed([](auto& x) { x.bootstrap = make_bootstrap_id(8); }), foreign},
    {"", foreign}};
  for (const auto& [value, state] : cases) {
    SCOPED_TRACE(value.value_or("no value"));
    paired<pre_candidate_core> member;
    member.value = value;
    member.run(200);
    ASSERT_FALSE(member.next_role);
    EXPECT_EQ(member.state(), state);
    EXPECT_EQ(member.value, value);
  }
}

TEST(witness, locked_out_member_stops_serving) {
  paired<pre_candidate_core> member{record_of(5, second)};
  for (const bool serves : {true, false}) {
    member.run(15);
    member.core.on(store_sample{});
    EXPECT_EQ(member.core.state().health().verdict().serving, serves);
  }
}

TEST(witness, restarted_holder_needs_a_confirmed_write) {
  paired<pre_candidate_core> member{record_of(5, us)};
  member.responds_to_writes = false;
  member.run(200);
  ASSERT_FALSE(member.next_role);
  member.responds_to_writes = true;
  member.run(70);
  EXPECT_EQ(member.next_role, raft_role::candidate);
}

TEST(witness, quarantined_member_leaves_the_lock_to_its_peer) {
  paired<pre_candidate_core> member{record_of(4), {.lacks_state = true}};
  member.run(200);
  EXPECT_EQ(member.value, encode(record_of(4)));
}

TEST(witness, follower_releases_the_lock_once_its_peer_leads) {
  paired<follower_core> member{record_of(5, us)};
  member.run(5);
  EXPECT_EQ(member.value, encode(record_of(5, us)));
  member.take(member.core.on(append_of(3, at(1, 1), {})));
  member.run(3);
  EXPECT_EQ(member.value, encode(record_of(6)));
}

TEST(witness, replacing_a_member_of_a_pair_is_joint_and_ends_the_epoch) {
  using enum configuration_step::what;
  const auto next = std::get<configuration>(
    judge_change(pair_members(), {{{remove, second}, {add_coming_voter, third}}},
                 {.health = {{us, {.started = true, .active = true}}}}));
  EXPECT_EQ(next.outgoing, pair_members().members);
  EXPECT_TRUE(next.has_witness());
  EXPECT_FALSE(leave_joint(next).has_witness());
}

TEST(witness, member_ignores_a_record_that_another_writer_has_put) {
  paired<pre_candidate_core> member{bound(record_of(4), 1)};
  member.version = 6;
  member.run(200);
  ASSERT_FALSE(member.next_role);
  EXPECT_EQ(member.state(), witness_state::outdated);
}

TEST(witness, member_takes_no_lock_if_its_log_ends_before_the_stored_index) {
  for (const std::uint64_t commit : {1, 2}) {
    paired<pre_candidate_core> member{bound(record_of(4), commit)};
    member.run(200);
    EXPECT_EQ(member.next_role.has_value(), commit == 1);
    EXPECT_EQ(member.record().holder, commit == 1 ? us : member_id{});
  }
}

TEST(witness, leader_stores_the_commit_index_once_after_its_election_and_after_a_reconnection) {
  paired<leader_core> leader{bound(record_of(4), 1)};
  leader.is_peer_up = true;
  leader.run(10);
  EXPECT_EQ(leader.record(), bound(record_of(4), 1)) << "a planned stop may need the lock first";
  leader.run(20);
  ASSERT_TRUE(leader.commits_within(100));
  EXPECT_EQ(leader.record(), bound(record_of(5), 2));
  leader.take(leader.core.on(link_found{second}));
  leader.run(30);
  ASSERT_TRUE(leader.commits_within(30));
  ASSERT_TRUE(leader.commits_within(100));
  EXPECT_EQ(leader.record(), bound(record_of(6), 4));
}

TEST(witness, member_voids_a_valid_record_if_the_term_or_the_revision_of_the_witness_has_fallen) {
  for (const auto position : {witness_position{1, 100}, witness_position{2, 99}}) {
    paired<pre_candidate_core> member;
    member.position = position;
    member.run(200);
    ASSERT_FALSE(member.next_role);
    EXPECT_EQ(member.record().epoch, entry_id{});
  }
}

TEST(witness, removed_member_never_acts_alone_again_even_after_a_restart) {
  paired<leader_core> leader;
  ASSERT_TRUE(leader.commits_within(15));
  leader.is_witness_up = false;
  leader.take(leader.core.on(begin_stop{.is_removed = true}));
  EXPECT_FALSE(leader.commits_within(5));
  paired<pre_candidate_core> restarted{leader.remembered};
  restarted.value = leader.value;
  restarted.run(200);
  EXPECT_FALSE(restarted.next_role);
}

TEST(witness, forced_member_voids_the_old_record_but_not_a_later_one) {
  for (const auto epoch : {at(1, 1), at(1, 2)}) {
    auto old = record_of(5, second);
    old.epoch = epoch;
    paired<leader_core> leader{old, {}, with_bootstrap_id(members_of({us}), old.bootstrap)};
    leader.is_witness_up = false;
    leader.run(200);
    leader.is_witness_up = true;
    leader.run(200);
    EXPECT_EQ(leader.record().epoch, epoch == at(1, 1) ? entry_id{} : epoch);
    EXPECT_EQ(leader.state(), witness_state::unused);
  }
}

TEST(witness, single_voter_survives_the_loss_of_a_member_that_it_has_just_promoted) {
  auto members = with_bootstrap_id(members_of({us, second}), make_bootstrap_id(7));
  members.members[second].is_learner = members.members[second].awaits_vote = true;
  paired<leader_core> leader{bound(record_of(4), 1), {}, members};
  leader.run(5);
  EXPECT_TRUE(leader.shows_one_disk);
  leader.is_peer_up = true;
  leader.run(1);
  ASSERT_TRUE(leader.core.state().membership().what.is_voter(second));
  leader.is_peer_up = false;
  EXPECT_TRUE(leader.commits_within(15));
}

TEST(witness, leader_replaces_a_free_record_of_format_1) {
  paired<leader_core> leader{record_of(4)};
  leader.is_peer_up = true;
  leader.run(70);
  EXPECT_TRUE(leader.record().is_bound());
  EXPECT_EQ(leader.record().generation, leader.version);
  EXPECT_EQ(leader.state(), witness_state::ready);
}

TEST(witness, third_voter_does_not_campaign_before_the_joint_configuration_ends) {
  auto joint = members_of({us, second, third});
  joint.outgoing = members_of({second, third}).members;
  joint.witness_epoch = at(1, 1);
  EXPECT_FALSE(replica({.id = us}, {.membership = joint}, 1).may_campaign());
  EXPECT_TRUE(replica({.id = second}, {.membership = joint}, 1).may_campaign());
  EXPECT_TRUE(replica({.id = us}, {.membership = leave_joint(joint)}, 1).may_campaign());
}

TEST(witness, candidate_wins_with_the_lock_when_its_peer_is_silent) {
  paired<candidate_core> member{record_of(5, us)};
  member.run(5);
  EXPECT_EQ(member.next_role, raft_role::leader);
}

TEST(witness, member_takes_no_lock_while_its_peer_denies_it_the_vote) {
  const auto check = [](auto member) {
    for (int i = 0; i < 20; ++i) {
      member.take(member.core.on(request_vote_reply{{2}, second, false, true}));
      member.run(5);
    }
    EXPECT_EQ(member.record().holder, member_id{});
    member.run(15);
    EXPECT_EQ(member.record().holder, us);
  };
  check(paired<pre_candidate_core>{});
  check(paired<candidate_core>{record_of(4), {.pre_vote = false}});
}

TEST(witness, member_of_a_pair_is_not_cut_off_by_a_lost_link_unless_it_stops) {
  for (const bool stops : {false, true}) {
    auto state = replica{{.id = us, .has_witness = true}, {.membership = pair_members()}, 1};
    state.health().on_link(second, false);
    state.set_stop(stops ? stop_phase::confirmed : stop_phase::running);
    follower_core core{std::move(state)};
    for (int ticks = 0; ticks < 10; ++ticks)
      core.on(store_sample{});
    EXPECT_EQ(core.status().is_cut_off, stops);
  }
}

TEST(witness, follower_counts_the_silence_of_its_peer_from_the_last_append) {
  paired<follower_core> member;
  member.run(5);
  member.take(member.core.on(append_of(3, at(1, 1), {})));
  member.run(2);
  EXPECT_EQ(member.core.state().witness().ticks_without_contact(), 2U);
}

TEST(witness, leader_commits_and_reads_in_the_step_that_gives_it_the_lock) {
  paired<leader_core> leader;
  leader.take(leader.core.on(read_index_request{1}));
  for (int i = 0; i < 30 && (leader.requests.empty() || !leader.requests.back().next); ++i)
    leader.run(1);
  const auto swap = leader.requests.at(0);
  const auto step = leader.core.on(
    witness_response{swap.id, {}, 9, true, encode(swap.next.value()), 3, 5, leader.position});
  EXPECT_EQ(ids(step.committed), std::vector{at(2, 2)});
  EXPECT_EQ(step.reads.size(), 1U);
}

TEST(witness, leader_counts_the_silence_of_its_peer_from_the_last_response) {
  paired<leader_core> leader;
  leader.is_peer_up = true;
  leader.run(20);
  EXPECT_EQ(leader.core.state().witness().ticks_without_contact(), 1U);
}

TEST(witness, leader_waits_for_a_peer_that_keeps_up_again_although_it_still_has_the_lock) {
  paired<leader_core> leader;
  ASSERT_TRUE(leader.commits_within(15));
  leader.is_peer_up = true;
  for (int i = 0; i < 4; ++i) {
    leader.peer_match = leader.core.state().commit_index() - 1;
    leader.commits_within(1);
  }
  EXPECT_FALSE(leader.core.state().witness().is_alone());
}

TEST(witness, leader_that_steps_down_no_longer_counts_as_a_quorum) {
  paired<leader_core> leader;
  ASSERT_TRUE(leader.commits_within(15));
  const auto step = leader.core.on(append_of(3, at(1, 1), {}));
  EXPECT_FALSE(step.next_role->state.is_only_voter());
}

TEST(witness, leader_keeps_the_lock_until_its_peer_has_every_committed_entry) {
  paired<leader_core> leader;
  ASSERT_TRUE(leader.commits_within(15));
  leader.is_peer_up = true;
  leader.peer_match = {2};
  for (std::uint64_t match = 3; match < 12; ++match) {
    leader.commits_within(1);
    if (leader.core.state().commit_index() > leader.peer_match) {
      ASSERT_EQ(leader.record().holder, us);
    }
    leader.peer_match = {match};
  }
  leader.peer_match = {1000};
  leader.run(5);
  EXPECT_EQ(leader.record().holder, member_id{});
}

TEST(witness, each_member_of_a_pair_is_compared_with_the_store_of_the_other) {
  paired<leader_core> leader;
  leader.is_peer_up = true;
  leader.peer_applied = {1};
  ASSERT_TRUE(leader.commits_within(5));
  log_index reference;
  for (const auto& each : leader.messages)
    if (const auto* request = std::get_if<apply_progress_v1>(&each.message))
      reference = request->quorum_applied;
  EXPECT_EQ(reference, log_index{3});
  leader.take(leader.core.on(apply_progress_v1{.from = second, .applied = {3}}));
  leader.take(leader.core.on(propose{{{.counter = 2}}}));
  leader.take(leader.core.on(persisted{leader.core.state().batch(), at(2, 4)}));
  leader.take(leader.core.on(append_reply{{2}, second, true, {4}}));
  leader.take(leader.core.on(apply_progress_v1{.from = second, .applied = {4}}));
  for (int i = 0; i < 20; ++i)
    leader.core.on(store_sample{});
  EXPECT_EQ(leader.core.state().health().verdict().cause, health_cause::apply_stalled);
}

TEST(witness, third_voter_gets_no_entry_before_the_peer_while_the_configuration_is_joint) {
  auto joint = pair_members();
  joint.outgoing = joint.members;
  joint.members[third] = {};
  paired<leader_core> leader{record_of(4), {}, joint};
  const auto entries_for_third = [&](const auto& message) {
    std::size_t count = 0;
    for (const auto& rpc : sent<append>(leader.core.on(message), third, false))
      count += rpc.entries.size();
    return count;
  };
  EXPECT_EQ(entries_for_third(append_reply{{2}, third, true, {1}}), 0U);
  leader.core.on(append_reply{{2}, second, true, {2}});
  EXPECT_EQ(entries_for_third(tick{}), 1U);
}

TEST(witness, caller_of_a_change_of_a_pair_gets_its_response_with_the_end_of_the_joint_phase) {
  paired<leader_core> leader;
  leader.is_peer_up = true;
  leader.run(3);
  const configuration_change removal{{{configuration_step::what::remove, second}}};
  leader.take(leader.core.on(propose{{{77, entry_kind::configuration, encode(removal)}}}));
  leader.run(3);
  const auto& log = leader.core.state().log();
  EXPECT_EQ(log.at({3}).origin.counter, 0U);
  EXPECT_EQ(log.at({4}).origin.counter, 77U);
}

TEST(witness, record_format_2_is_stable) {
  const std::string text = "troupe-witness-2 cluster=1 bootstrap=b007570000000007 term=1 index=1 "
                           "location=9 generation=1f holder=2 created=3 commit=a";
  EXPECT_EQ(decode_witness_record(text), bound(record_of(31, second), 10));
  for (std::size_t size = 0; size < text.size(); ++size)
    EXPECT_FALSE(decode_witness_record(text.substr(0, size)));
}

TEST(witness, record_format_1_is_stable) {
  const std::string text = "troupe-witness-1 cluster=1 bootstrap=b007570000000007 term=1 index=1 "
                           "location=9 generation=1f holder=2";
  EXPECT_EQ(decode_witness_record(text), record_of(31, second));
  EXPECT_FALSE(decode_witness_record(text + " "));
  for (std::size_t size = 0; size < text.size(); ++size)
    EXPECT_FALSE(decode_witness_record(text.substr(0, size)));
}

TEST(witness, configuration_of_feature_level_6_is_stable) {
  using namespace std::string_literals;
  const blob bytes{"\x12\x0d\x09\1\0\0\0\0\0\0\0\x48\0\x50\7"
                   "\x28\2\x30\3\x39\1\0\0\0\0\0\0\0\x40\4"s};
  const configuration members{.members = {{us, {.leader_priority = 0, .announced_priority = 7}}},
                              .witness_epoch = at(2, 3),
                              .pinned_leader = us,
                              .pinned_term = {4}};
  EXPECT_EQ(decode_configuration(bytes), members);
  EXPECT_EQ(encode(members), bytes);
}

} // namespace troupe::raft::witness_tests
