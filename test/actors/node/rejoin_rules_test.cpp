#include "actors/node/data/opened_data.hpp"
#include "actors/node/joining/directory_check.hpp"
#include "actors/node/joining/rejoin_rules.hpp"
#include "actors/peer/replacement.hpp"
#include "actors/raft/core/config_change.hpp"

#include <caf/binary_deserializer.hpp>
#include <caf/binary_serializer.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe {
namespace {

/// n1 and n2 run, and n3 starts on an empty directory.
struct rejoin_rules : testing::Test {
  using action = rejoin_decision::action;

  static node_config config_of(const std::string& name) {
    node_config result{.name = name, .advertise_peer_urls = {name}, .auto_rejoin = true};
    result.initial_cluster = {{"n1", {"n1"}}, {"n2", {"n2"}}, {"n3", {"n3"}}};
    return result;
  }

  rejoin_rules() {
    std::vector<started_member> started;
    for (const auto& [name, urls] : config.initial_cluster) {
      started.push_back({founding_identity(config_of(name)).member, name});
      now.members[started.back().member] = {.peer_urls = urls, .name = name};
    }
    for (const auto& [id, name] : {started[0], started[1]})
      replies.push_back({.description = description_v1{old.cluster, id, encode(now), started},
                         .url = name,
                         .status = configured_status(config_of(name))});
  }

  rejoin_decision decide() const {
    auto reached = attempt;
    for (const auto& [id, member] : now.members)
      reached.dialed_by.try_emplace(id, member_with_own_urls(config, now));
    return decide_rejoin(config, reached, replies);
  }

  void expect(action next, const char* why = "") const {
    EXPECT_EQ(decide().next, next) << decide().why;
    EXPECT_THAT(decide().why, testing::HasSubstr(why));
  }

  bool commit(const configuration_change& change) {
    const auto next = raft::judge_change(now, change, {.strict = false});
    if (!std::holds_alternative<configuration>(next))
      return false;
    now = std::get<configuration>(next);
    for (auto& reply : replies) {
      reply.description->configuration = encode(now);
      std::erase_if(reply.description->started,
                    [&](const auto& each) { return !now.contains(each.member); });
    }
    return true;
  }

  std::optional<configuration_change> proposal_for(const rejoin_request_v1& request) const {
    return peer::replacement_for(request, *replies[0].description, replies[0].status);
  }

  void replace() {
    ASSERT_TRUE(commit(proposal_for(decide().request).value()));
  }

  void empty(std::size_t which) {
    replies[which].description = description_v1{};
    replies[which].status.has_data = false;
    replies[which].status.nonce = 70 + which;
  }

  errc check(std::uint64_t boot, std::uint64_t last) const {
    const auto failure = check_directory(config, {old, {5}, {boot}, {last}}, replies);
    return failure ? failure->code() : errc::none;
  }

  node_config config = config_of("n3");
  const data_identity old = founding_identity(config);
  const configuration_change removal{{{configuration_step::what::remove, old.member, {}, {}}}};
  configuration now{.cluster = old.cluster};
  rejoin_attempt attempt{.new_id = {11}};
  std::vector<peer::inquiry_result> replies;
};

TEST_F(rejoin_rules, one_change_replaces_the_old_id_with_a_learner_that_awaits_its_vote) {
  replace();
  EXPECT_TRUE(now.removed.contains(old.member));
  EXPECT_FALSE(now.is_joint());
  EXPECT_EQ(now.members.at({11}), (configured_member{true, {"n3"}, "n3", true}));
  expect(action::join);
  EXPECT_EQ(decide().invited.identity, (data_identity{old.cluster, {11}, true}));
}

TEST_F(rejoin_rules, a_learner_stays_a_learner) {
  now.members[old.member].is_learner = true;
  commit({});
  replace();
  EXPECT_FALSE(now.coming_voters().contains({11}));
}

TEST_F(rejoin_rules, takes_an_added_id_only_if_both_members_of_a_pair_answer) {
  now.members[old.member] = {.is_learner = true, .peer_urls = {"n3"}};
  now.witness_epoch.index = {1};
  config.join_existing = true;
  for (auto& reply : replies) {
    reply.description->configuration = encode(now);
    reply.description->started.pop_back();
  }
  expect(action::join);
  replies.pop_back();
  expect(action::replace);
}

TEST_F(rejoin_rules, asks_each_peer_in_turn) {
  const auto first = decide().via;
  ++attempt.round;
  EXPECT_NE(decide().via, first);
}

TEST_F(rejoin_rules, a_late_request_of_a_crashed_process_changes_nothing) {
  const auto late = proposal_for(decide().request).value();
  attempt.new_id = {13};
  replace();
  EXPECT_FALSE(commit(late));
  expect(action::join);
}

TEST_F(rejoin_rules, replaces_itself_again_after_a_crash_before_it_stored_the_new_id) {
  replace();
  // Before, while and after the old files are set aside.
  for (const auto& next : {rejoin_attempt{{13}, true, old}, {{15}, true}, {{17}}}) {
    const auto abandoned = std::exchange(attempt, next).new_id;
    EXPECT_EQ(decide().request.old_id, abandoned);
    replace();
    EXPECT_EQ(decide().invited.identity.member, next.new_id);
    EXPECT_EQ(now.members.size(), 3U);
  }
}

TEST_F(rejoin_rules, keeps_the_new_id_after_a_crash_once_it_is_stored) {
  const auto stale = replies[0];
  replace();
  attempt = {{11}, true, decide().invited.identity};
  replies[0] = stale;
  expect(action::join);
  replies.pop_back();
  expect(action::wait, "has applied");
}

TEST_F(rejoin_rules, needs_the_flag_on_a_quorum) {
  const auto request = decide().request;
  replies[0].status.accepts_rejoin = false;
  expect(action::wait, "needs --auto-rejoin");
  EXPECT_FALSE(proposal_for(request));
}

TEST_F(rejoin_rules, waits_until_a_quorum_has_reached_it_at_the_old_members_url) {
  const auto n1 = replies[0].description->member;
  const auto n2 = replies[1].description->member;
  for (const auto& dialed_by : {std::map<member_id, member_id>{},
                                {{n1, old.member}},
                                {{n1, old.member}, {n2, n1}},
                                {{n1, old.member}, {member_id{99}, old.member}}}) {
    attempt.dialed_by = dialed_by;
    const auto decision = decide_rejoin(config, attempt, replies);
    EXPECT_EQ(decision.next, action::wait);
    EXPECT_THAT(decision.why, testing::HasSubstr("reach this process at n3"));
  }
  attempt.dialed_by = {{n1, old.member}, {n2, old.member}};
  EXPECT_EQ(decide_rejoin(config, attempt, replies).next, action::replace);
}

TEST_F(rejoin_rules, refuses_while_the_old_member_answers) {
  const auto request = decide().request;
  replies[0].status.members = {{.id = old.member, .connected = true}};
  expect(action::refuse, "still answers");
  EXPECT_FALSE(proposal_for(request));
  replies[0].status.members.clear();
  replies[0].description->member = old.member;
  expect(action::refuse, "still answers");
  EXPECT_FALSE(proposal_for(request));
}

TEST_F(rejoin_rules, needs_the_old_members_name) {
  config.name = "other";
  expect(action::refuse, "its name is n3");
  EXPECT_FALSE(proposal_for({old.cluster, old.member, {11}, "other"}));
}

TEST_F(rejoin_rules, refuses_after_a_removal) {
  commit(removal);
  expect(action::refuse, "permanently removed");
  EXPECT_FALSE(decide().is_removed);
  attempt = {{11}, true, old};
  EXPECT_TRUE(decide().is_removed);
}

TEST_F(rejoin_rules, takes_an_id_from_member_add_only_if_it_was_never_used) {
  commit(removal);
  commit({{{configuration_step::what::add_coming_voter, {9}, {"n3"}, {}}}});
  EXPECT_EQ(decide().invited.identity.member, member_id{9});
  EXPECT_THAT(decide_rejoin(config, attempt, replies).why,
              testing::HasSubstr("reach this process"));
  for (const auto& seen : {observed_member{{9}, {1}}, {.id = {9}, .is_voter = true}}) {
    replies[1].status.members = {seen};
    expect(action::replace);
  }
}

TEST_F(rejoin_rules, refuses_files_of_another_cluster_bootstrap_or_member) {
  attempt = {{11}, true, data_identity{{8}, old.member}};
  expect(action::refuse, "cluster ID mismatch");
  EXPECT_FALSE(proposal_for({{8}, old.member, {11}, "n3"}));
  attempt.stored = {old.cluster, replies[0].description->member};
  expect(action::refuse, "the local files belong to member");
  attempt = {{11}, true, old, {5}};
  replies[0].status.bootstrap = replies[1].status.bootstrap = {6};
  expect(action::refuse, "bootstrap ID mismatch");
}

TEST_F(rejoin_rules, joins_a_restored_cluster_but_not_one_with_another_token) {
  for (auto& reply : replies)
    reply.description->cluster = {8};
  expect(action::replace);
  config.cluster_token = "other";
  expect(action::refuse, "cluster ID mismatch");
}

TEST_F(rejoin_rules, ignores_another_cluster_at_a_stale_url) {
  replies.push_back({.description = description_v1{{8}, {9}}});
  expect(action::replace);
}

TEST_F(rejoin_rules, waits_with_two_of_three_volumes_lost) {
  empty(1);
  expect(action::wait, "needs a quorum: 2 of the 3");
  replies[0] = {.error = "n1: refused"};
  expect(action::wait, "waiting for n1; n1: refused; n2 has no data");
  replies[0] = replies[1];
  expect(action::wait, "waiting for n1;");
}

TEST_F(rejoin_rules, founds_only_if_no_initial_member_has_data) {
  empty(0);
  empty(1);
  expect(action::found);
  EXPECT_EQ(decide().invited.identity, old);
  EXPECT_THAT(decide().founded_with, testing::ElementsAre(70, 71));
  for (auto* obstacle : {&replies[0].status.has_data, &attempt.has_data, &config.join_existing}) {
    *obstacle = true;
    expect(action::wait);
    *obstacle = false;
  }
}

TEST_F(rejoin_rules, founds_beside_a_faster_founder_unless_that_has_met_its_id) {
  empty(1);
  replies[0].status.has_data = false;
  expect(action::found);
  replies[0].status.members = {{old.member, {1}}};
  expect(action::wait);
}

TEST_F(rejoin_rules, founds_late_only_as_the_process_that_a_founder_has_asked) {
  replies[0].status.founded_with = {11};
  expect(action::found);
  EXPECT_EQ(decide().founded_with, replies[0].status.founded_with);
  attempt.new_id = {13};
  expect(action::replace);
}

TEST_F(rejoin_rules, any_peer_of_the_same_bootstrap_can_expose_an_old_copy) {
  replies[1].status.members = {{old.member, {3}, {20}}};
  EXPECT_EQ(check(4, 20), errc::none);
  EXPECT_EQ(check(4, 19), errc::data_outdated);
  EXPECT_EQ(check(3, 20), errc::data_outdated);
  replies[1].status.members[0].term = {1};
  EXPECT_EQ(check(4, 20), errc::data_outdated);
  replies[1].status.bootstrap = {6};
  EXPECT_EQ(check(3, 19), errc::none);
}

TEST_F(rejoin_rules, a_directory_is_foreign_only_to_a_quorum_and_with_the_flag) {
  replies[0].description->cluster = replies[1].description->cluster = {8};
  EXPECT_EQ(check(2, 1), errc::data_foreign);
  config.auto_rejoin = false;
  EXPECT_EQ(check(2, 1), errc::none);
  config.auto_rejoin = true;
  replies.pop_back();
  EXPECT_EQ(check(2, 1), errc::none);
}

TEST_F(rejoin_rules, a_replaced_members_directory_is_outdated_and_a_removed_ones_is_not) {
  replace();
  EXPECT_EQ(check(2, 1), errc::data_outdated);
  commit({{{configuration_step::what::remove, {11}, {}, {}}}});
  EXPECT_EQ(check(2, 1), errc::none);
}

TEST(rejoin_messages, survive_a_round_trip) {
  const auto check = [](auto sent) {
    std::vector<char> bytes;
    ASSERT_FALSE(caf::binary_serializer(nullptr, bytes)(sent));
    decltype(sent) received;
    ASSERT_FALSE(caf::binary_deserializer(nullptr, bytes)(received));
    EXPECT_TRUE(received == sent);
  };
  check(rejoin_request_v1{{1}, {2}, {3}, "n"});
  check(rejoin_status_v1{true, false, {1}, {2}, 3, 4, {5}, {{{6}, {7}, {8}, true, true, {9}}}});
}

} // namespace
} // namespace troupe
