#include "test/actors/raft/leading.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <set>

namespace troupe::raft {

namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// --- thesis 3.10, checklist 14

TEST(leader_core, hands_over_to_who_has_its_whole_log_3_10) {
  established leader;
  auto step = leader.core.on(transfer_leadership{6, second});
  EXPECT_THAT(sent<timeout_now>(step, second, false), ElementsAre(timeout_now{{1}, us}));
  EXPECT_THAT(step.transfers, IsEmpty());
  step = leader.core.on(request_vote{{2}, second, at(1, 1), false, true});
  ASSERT_TRUE(step.next_role);
  EXPECT_TRUE(step.next_role->repeat_message);
  EXPECT_THAT(step.transfers, ElementsAre(transfer_reply{6, errc::none}));
}

TEST(leader_core, brings_the_next_leader_up_to_date_first) {
  established leader;
  leader.proposed("x");
  EXPECT_THAT(sent<timeout_now>(leader.core.on(transfer_leadership{6, second}), second, false),
              IsEmpty());
  EXPECT_EQ(sent<timeout_now>(leader.accepted(2, second), second, false).size(), 1u);
}

TEST(leader_core, takes_no_proposals_while_it_hands_over) {
  established leader;
  leader.core.on(transfer_leadership{6, second});
  auto step = leader.proposed("x");
  EXPECT_THAT(step.to_append, IsEmpty());
  EXPECT_EQ(refused(step), errc::leader_changed);
}

TEST(leader_core, gives_a_transfer_up_after_an_election_timeout) {
  established leader;
  leader.core.on(transfer_leadership{6, second});
  for (int i = 0; i < 9; ++i) {
    leader.accepted(1, third);
    ASSERT_THAT(leader.core.on(tick{}).transfers, IsEmpty());
  }
  EXPECT_THAT(leader.core.on(tick{}).transfers, ElementsAre(transfer_reply{6, errc::timeout}));
  EXPECT_EQ(leader.proposed("x").to_append.size(), 1u);
}

/// The third member may have voted and answer an append before the candidate's own request comes.
TEST(leader_core, hands_over_also_if_it_hears_of_the_new_term_from_somebody_else) {
  established leader;
  leader.core.on(transfer_leadership{6, second});
  EXPECT_THAT(leader.core.on(append_reply{.term = {2}, .follower = third}).transfers,
              ElementsAre(transfer_reply{6, errc::none}));
}

TEST(leader_core, a_transfer_fails_with_its_leader) {
  established leader;
  leader.core.on(transfer_leadership{6, second});
  std::vector<transfer_reply> replies;
  for (int i = 0; i < 30 && replies.empty(); ++i)
    replies = leader.core.on(tick{}).transfers;
  EXPECT_THAT(replies, ElementsAre(transfer_reply{6, errc::leader_changed}));
}

TEST(leader_core, hands_over_to_who_has_most_of_the_log_if_nobody_is_named) {
  established leader;
  leader.proposed("x");
  leader.accepted(2, third);
  leader.accepted(1, second);
  auto step = leader.core.on(transfer_leadership{6, {}});
  EXPECT_THAT(step.transfers, IsEmpty());
  EXPECT_EQ(sent<timeout_now>(step, third, false).size(), 1u);
  EXPECT_EQ(sent<timeout_now>(step, second, false).size(), 0u);
}

std::vector<member_id> asked_to_campaign(const output& step) {
  std::vector<member_id> result;
  for (const auto id : {second, third})
    if (!sent<timeout_now>(step, id, false).empty())
      result.push_back(id);
  return result;
}

TEST(leader_core, chooses_no_successor_whose_connection_is_lost) {
  established leader;
  leader.core.on(link_lost{second});
  leader.accepted(1, second); // sent before the loss
  EXPECT_THAT(leader.core.on(transfer_leadership{6, second}).transfers,
              ElementsAre(transfer_reply{6, errc::unhealthy}));
  EXPECT_THAT(asked_to_campaign(leader.core.on(transfer_leadership{})), ElementsAre(third));
}

TEST(leader_core, chooses_a_successor_that_has_reconnected) {
  established leader;
  leader.core.on(link_lost{second});
  leader.core.on(link_found{second});
  EXPECT_THAT(asked_to_campaign(leader.core.on(transfer_leadership{})), ElementsAre(second));
}

TEST(leader_core, chooses_again_if_it_loses_its_successor_until_none_is_left) {
  established leader;
  EXPECT_THAT(asked_to_campaign(leader.core.on(transfer_leadership{6, {}})), ElementsAre(second));
  EXPECT_THAT(asked_to_campaign(leader.core.on(link_lost{second})), ElementsAre(third));
  EXPECT_THAT(leader.core.on(link_lost{third}).transfers,
              ElementsAre(transfer_reply{6, errc::unhealthy}));
  EXPECT_EQ(leader.proposed("x").to_append.size(), 1U);
}

TEST(leader_core, keeps_a_named_successor_whose_connection_is_lost) {
  established leader;
  leader.core.on(transfer_leadership{6, second});
  const auto step = leader.core.on(link_lost{second});
  EXPECT_THAT(asked_to_campaign(step), IsEmpty());
  EXPECT_THAT(step.transfers, IsEmpty());
}

TEST(leader_core, a_new_leader_hands_over_to_the_voter_that_responds) {
  leading leader{{.term = 1}};
  leader.written(leader.opening);
  leader.core.on(transfer_leadership{});
  EXPECT_THAT(asked_to_campaign(leader.accepted(1, third)), ElementsAre(third));
}

TEST(leader_core, without_a_state_chooses_no_successor_whose_connection_is_lost) {
  for (const auto& [lost, other] : {std::pair{second, third}, std::pair{third, second}}) {
    established leader{{.term = 1, .limits = {.lacks_state = true}}};
    leader.core.on(link_lost{lost});
    std::vector<member_id> asked;
    for (int i = 0; i < 3 && asked.empty(); ++i)
      asked = asked_to_campaign(leader.core.on(tick{}));
    EXPECT_THAT(asked, ElementsAre(other));
  }
}

TEST(leader_core, without_a_state_tries_each_successor_in_turn) {
  established leader{{.term = 1, .limits = {.lacks_state = true}}};
  std::set<member_id> asked;
  for (unsigned i = 0; i < 2 * core_config{}.election_timeout_ticks; ++i) {
    for (const auto id : {second, third})
      leader.accepted(1, id);
    for (const auto id : asked_to_campaign(leader.core.on(tick{})))
      asked.insert(id);
  }
  EXPECT_THAT(asked, ElementsAre(second, third));
}

/// See core_config::lacks_state.
TEST(leader_core, without_a_state_hands_over_as_soon_as_somebody_has_its_log) {
  leading leader{{.term = 1, .limits = {.lacks_state = true}}};
  auto asks = [&](member_id whom) {
    std::size_t count = 0;
    for (int i = 0; i < 3; ++i)
      count += sent<timeout_now>(leader.core.on(tick{}), whom, false).size();
    return count > 0;
  };
  leader.written(leader.opening);
  EXPECT_FALSE(asks(second) || asks(third));
  leader.accepted(1, third);
  EXPECT_TRUE(asks(third));
  EXPECT_EQ(refused(leader.proposed("x")), errc::leader_changed);
}

TEST(leader_core, refuses_a_transfer_to_who_cannot_lead) {
  established leader{{.term = 1, .voters = {us, second, third}, .learners = {fifth}}};
  auto answer_to = [&](member_id to) {
    auto step = leader.core.on(transfer_leadership{6, to});
    return step.transfers.empty() ? errc::internal : step.transfers.at(0).error;
  };
  EXPECT_EQ(answer_to(us), errc::none) << "it leads already";
  EXPECT_EQ(answer_to(fifth), errc::bad_leader_transferee);
  EXPECT_EQ(answer_to({9}), errc::bad_leader_transferee);
  for (int i = 0; i < 10; ++i) {
    leader.accepted(1, second);
    leader.core.on(tick{});
  }
  EXPECT_EQ(answer_to(third), errc::unhealthy) << "it is silent";
  EXPECT_EQ(answer_to(second), errc::internal) << "begun";
  EXPECT_EQ(answer_to(second), errc::too_many_requests);
}

} // namespace

} // namespace troupe::raft
