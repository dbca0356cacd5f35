#include "actors/apply/compare/comparison_core.hpp"

#include <gtest/gtest.h>
#include <initializer_list>
#include <string>

namespace troupe::compare {
namespace {

constexpr member_id us{1};
constexpr member_id second{2};
constexpr member_id third{3};

constexpr std::uint64_t right = 100;
constexpr std::uint64_t wrong = 200;

state_mark mark(std::uint64_t index, std::uint64_t keys) {
  return {{{1}, {index}}, keys, 7};
}

/// Member 1 of a cluster, which applies what it is told to.
class comparison : public testing::Test {
protected:
  void join(std::initializer_list<member_id> voters,
            std::initializer_list<member_id> learners = {}) {
    configuration members;
    for (auto id : voters)
      members.members[id] = {};
    for (auto id : learners)
      members.members[id] = {.is_learner = true};
    core.on(members);
  }

  void led_by(member_id leader) {
    core.on(raft_status{.leader = leader});
  }

  comparison_output own(const state_mark& mark) {
    comparison_output out;
    core.on(mark, out);
    return out;
  }

  comparison_output hear(member_id from, const state_mark& mark) {
    comparison_output out;
    core.on(state_mark_v1{from, mark}, out);
    return out;
  }

  comparison_output damage(bool ended) {
    comparison_output out;
    core.on(state_damaged{"a bad block", ended}, out);
    return out;
  }

  comparison_output tick() {
    comparison_output out;
    core.on_tick(out);
    return out;
  }

  comparison_core core{us,
                       {.patience_ticks = 5, .company_ticks = 3, .trust_ticks = 4, .points = 4}};
};

TEST_F(comparison, a_leader_names_a_point_at_each_tick_and_says_to_all_what_it_has) {
  join({us, second, third});
  EXPECT_TRUE(tick().to_ask.empty()) << "nobody leads";
  led_by(us);
  const auto asked = tick().to_ask;
  ASSERT_EQ(asked.size(), 1u);
  EXPECT_EQ(asked[0].at, entry_id{}) << "the newest there is";
  EXPECT_EQ(own(mark(9, right)).to_tell, std::vector{mark(9, right)});
}

TEST_F(comparison, whoever_hears_the_leader_says_what_it_had_at_the_same_point) {
  join({us, second, third});
  led_by(second);
  EXPECT_TRUE(tick().to_ask.empty());
  EXPECT_TRUE(hear(third, mark(9, right)).to_ask.empty()) << "no leader: nobody answers an answer";
  const auto asked = hear(second, mark(9, right)).to_ask;
  ASSERT_EQ(asked.size(), 1u);
  EXPECT_EQ(asked[0].at, mark(9, right).at);
  EXPECT_EQ(hear(second, mark(9, right)).to_ask.size(), 1u) << "the answer may have been lost";
}

TEST_F(comparison, a_member_that_differs_from_the_majority_puts_itself_into_quarantine) {
  join({us, second, third});
  led_by(second);
  EXPECT_FALSE(hear(second, mark(9, right)).quarantine);
  EXPECT_FALSE(own(mark(9, wrong)).quarantine) << "one against one";
  const auto out = hear(third, mark(9, right));
  ASSERT_TRUE(out.quarantine);
  EXPECT_NE(out.quarantine->find("index 9"), std::string::npos);
  EXPECT_FALSE(out.alarm);
  EXPECT_TRUE(own(mark(10, wrong)).to_tell.empty()) << "it has nothing more to say";
}

TEST_F(comparison, so_does_a_leader) {
  join({us, second, third});
  led_by(us);
  own(mark(9, wrong));
  hear(second, mark(9, right));
  EXPECT_TRUE(hear(third, mark(9, right)).quarantine);
}

TEST_F(comparison, and_a_learner_which_counts_for_no_majority) {
  join({second, third}, {us});
  led_by(second);
  own(mark(9, wrong));
  hear(second, mark(9, right));
  EXPECT_TRUE(hear(third, mark(9, right)).quarantine);
}

TEST_F(comparison, the_others_learn_once_who_it_is) {
  join({us, second, third});
  led_by(us);
  own(mark(9, right));
  hear(second, mark(9, right));
  EXPECT_EQ(hear(third, mark(9, wrong)).others_differ, std::vector{third});
  own(mark(10, right));
  hear(second, mark(10, right));
  EXPECT_TRUE(hear(third, mark(10, wrong)).others_differ.empty());
  own(mark(11, right));
  hear(second, mark(11, right));
  hear(third, mark(11, right));
  own(mark(12, right));
  hear(second, mark(12, right));
  EXPECT_EQ(hear(third, mark(12, wrong)).others_differ, std::vector{third}) << "again";
}

TEST_F(comparison, only_marks_of_the_same_entry_are_compared) {
  join({us, second, third});
  led_by(second);
  own(mark(9, wrong));
  EXPECT_FALSE(hear(second, mark(10, right)).quarantine);
  EXPECT_FALSE(hear(third, mark(10, right)).quarantine);
  auto other_term = mark(9, right);
  other_term.at.term = {2};
  EXPECT_FALSE(hear(second, other_term).quarantine);
  EXPECT_FALSE(hear(third, other_term).quarantine);
}

TEST_F(comparison, of_two_members_nobody_can_tell_who_is_right) {
  join({us, second});
  led_by(us);
  own(mark(9, wrong));
  const auto out = hear(second, mark(9, right));
  EXPECT_FALSE(out.quarantine);
  ASSERT_TRUE(out.alarm);
  EXPECT_EQ(*out.alarm, member_id{});
  core.on(applied{.upto = {}, .flushed = {}, .alarms = {.corrupt = true}});
  own(mark(10, wrong));
  EXPECT_FALSE(hear(second, mark(10, right)).alarm) << "it is raised";
}

TEST_F(comparison, the_alarm_is_for_the_leader_to_raise) {
  join({us, second});
  led_by(second);
  own(mark(9, wrong));
  EXPECT_FALSE(hear(second, mark(9, right)).alarm);
}

TEST_F(comparison, a_silent_voter_may_still_decide_for_a_while) {
  join({us, second, third});
  led_by(us);
  own(mark(9, right));
  EXPECT_FALSE(hear(second, mark(9, wrong)).alarm);
  for (int i = 0; i < 5; ++i)
    EXPECT_FALSE(tick().alarm);
  EXPECT_TRUE(tick().alarm);
}

TEST_F(comparison, and_once_it_has_there_is_no_alarm) {
  join({us, second, third});
  led_by(us);
  own(mark(9, right));
  hear(second, mark(9, wrong));
  hear(third, mark(9, right));
  for (int i = 0; i < 10; ++i)
    EXPECT_FALSE(tick().alarm);
}

TEST_F(comparison, members_that_say_nothing_change_nothing) {
  join({us, second, third});
  led_by(us);
  for (std::uint64_t i = 1; i < 20; ++i) {
    const auto out = own(mark(i, i));
    EXPECT_FALSE(out.quarantine || out.alarm || !out.others_differ.empty());
    EXPECT_FALSE(tick().alarm);
  }
}

TEST_F(comparison, wrong_keys_are_given_up_only_if_another_member_has_a_state) {
  join({us, second, third});
  led_by(second);
  EXPECT_FALSE(damage(false).quarantine) << "no other member has shown a state yet";
  EXPECT_FALSE(tick().give_up);
  hear(second, mark(9, right));
  const auto out = tick();
  EXPECT_EQ(out.quarantine, "a bad block");
  EXPECT_FALSE(out.may_reopen) << "it would serve the wrong keys";
}

TEST_F(comparison, a_member_that_cannot_apply_stays_up_in_a_quarantine_that_may_end) {
  join({us});
  core.expect_peers();
  const auto out = damage(true);
  EXPECT_EQ(out.quarantine, "a bad block");
  EXPECT_TRUE(out.may_reopen);
}

TEST_F(comparison, a_quarantined_member_reopens_its_state_only_without_company) {
  join({us, second, third});
  led_by(third);
  core.wait_for_state(true);
  for (int i = 0; i < 10; ++i) {
    hear(second, mark(9, right));
    EXPECT_FALSE(tick().reopen);
  }
  EXPECT_EQ(core.sources(), (std::vector{third, second}));
  int reopened = 0;
  for (int i = 0; i < 10; ++i)
    reopened += tick().reopen ? 1 : 0;
  EXPECT_EQ(reopened, 1);
}

TEST_F(comparison, a_state_that_has_diverged_is_never_reopened) {
  join({us, second, third});
  core.wait_for_state(false);
  for (int i = 0; i < 10; ++i)
    EXPECT_FALSE(tick().reopen);
}

TEST_F(comparison, a_lone_member_ends_by_an_entry_that_it_cannot_apply) {
  join({us});
  EXPECT_EQ(damage(true).give_up, "a bad block");
  EXPECT_FALSE(damage(true).give_up) << "once";
}

TEST_F(comparison, and_raises_the_alarm_for_itself_if_it_can_go_on) {
  join({us});
  led_by(us);
  const auto out = damage(false);
  EXPECT_FALSE(out.quarantine || out.give_up);
  EXPECT_EQ(out.alarm, us);
}

TEST_F(comparison, long_agreement_makes_a_member_trusted_once) {
  join({us, second, third});
  led_by(us);
  int trusted = 0;
  for (std::uint64_t i = 1; i < 10; ++i) {
    own(mark(i, right));
    hear(second, mark(i, right));
    trusted += tick().trusted ? 1 : 0;
    tick(); // in which nothing was compared
    EXPECT_EQ(trusted, i < 4 ? 0 : 1);
  }
}

} // namespace
} // namespace troupe::compare
