#include "actors/lease/lease_desk.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <memory>

namespace troupe::lease {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr auto renew = lease_question::what::renew;
constexpr auto time_to_live = lease_question::what::time_to_live;

/// One member: a core that knows lease 5 (TTL 10 s) as entry 2 of the log, and its desk.
struct desk_host {
  desk_host(std::uint64_t id, const desk_limits& limits)
      : desk(core, {{9}, {id}, {1}}, limits), id{id} {}

  void hear(raft_role role, std::uint64_t term, std::uint64_t leader) {
    raft_status status{.role = role, .term = {term}, .leader = {leader}};
    lease_output decided;
    core.on(status, now, decided);
    desk.on(status);
    finish(decided);
  }

  void apply(std::uint64_t term, std::uint64_t index, std::vector<lease_change> changes = {}) {
    lease_output decided;
    core.on(lease_changes{.changes = std::move(changes), .upto = {{term}, {index}}}, now, decided);
    desk.on_applied({index});
    finish(decided);
  }

  std::uint64_t ask(lease_question::what kind, std::int64_t lease) {
    auto number = desk.ask(kind, {lease}, now);
    finish();
    return number;
  }

  template <class Letter>
  void take(const Letter& letter) {
    if constexpr (std::is_same_v<Letter, forward_lease>)
      desk.on(letter, now);
    else
      desk.on(letter);
    finish();
  }

  void take(const lease_letter& letter) {
    std::visit([&](const auto& content) { take(content); }, letter.content);
  }

  void pass(std::chrono::nanoseconds span) {
    now += span;
    desk.on_tick(now);
    finish();
  }

  void confirm(errc error, std::uint64_t index) {
    ASSERT_TRUE(out.to_confirm);
    desk.barrier().on({std::exchange(out.to_confirm, {})->round, error, {index}}, now);
    finish();
  }

  void finish(const lease_output& decided = {}) {
    desk.on_decided(decided, now);
    desk.finish(now, out);
  }

  /// "number: ttl" of what was answered, or its error.
  std::vector<std::string> answers() {
    std::vector<std::string> result;
    for (const auto& [what, index] : std::exchange(out.answers, {}))
      result.push_back(
        std::to_string(what.number) + ": "
        + (what.error == errc::none ? std::to_string(what.ttl_seconds) : to_string(what.error)));
    return result;
  }

  std::vector<lease_letter> letters() {
    return std::exchange(out.letters, {});
  }

  lease_core core{{}};
  lease_desk desk;
  member_id id;
  time_point now{1h};
  lease_desk::output out;
};

/// Member 1 leads term 2, member 2 follows it.
struct lease_desk_test : testing::Test {
  lease_desk_test() {
    leader.hear(raft_role::leader, 2, 1);
    follower.hear(raft_role::follower, 2, 1);
    for (auto* member : {&leader, &follower}) {
      member->apply(2, 1);
      member->apply(2, 2, {{lease_change::what::granted, {5}, 10, {2}}});
    }
  }

  /// Carries what each has for the other, until neither has anything; rounds are confirmed.
  void talk() {
    for (bool any = true; std::exchange(any, false);)
      for (auto [from, to] : {std::pair{&leader, &follower}, std::pair{&follower, &leader}}) {
        if (from->out.to_confirm)
          from->confirm(errc::none, 2);
        for (const auto& letter : from->letters()) {
          ++carried;
          any = true;
          EXPECT_EQ(letter.to, to->id);
          to->take(letter);
        }
      }
  }

  desk_limits limits{.max_forwarded = 4, .questions_per_letter = 3, .max_foreign = 5};
  desk_host leader{1, limits};
  desk_host follower{2, limits};
  int carried = 0;
};

TEST_F(lease_desk_test, a_question_to_a_follower_is_decided_by_the_leader) {
  follower.ask(renew, 5);
  follower.ask(renew, 6);
  follower.ask(time_to_live, 5);
  talk();
  EXPECT_THAT(follower.answers(), ElementsAre("1: 10", "2: 0", "3: 10"));
  EXPECT_EQ(follower.desk.own(), 0u);
  EXPECT_EQ(leader.desk.foreign(), 0u);
}

TEST_F(lease_desk_test, a_renewal_by_way_of_a_follower_counts_at_the_leader) {
  for (auto* member : {&leader, &follower})
    member->pass(9s);
  follower.ask(renew, 5);
  talk();
  leader.pass(9s);
  leader.ask(time_to_live, 5);
  talk();
  EXPECT_THAT(leader.answers(), ElementsAre("1: 1"));
}

TEST_F(lease_desk_test, what_is_with_the_leader_is_bounded) {
  for (int i = 0; i < 7; ++i)
    follower.ask(renew, 5);
  std::size_t questions = 0;
  for (const auto& letter : follower.letters())
    questions += std::get<forward_lease>(letter.content).questions.size();
  EXPECT_EQ(questions, 4u);
  follower.take(forward_lease_reply{{1}, {{1, errc::none, 10}, {2, errc::none, 10}}, {2}});
  auto next = follower.letters();
  ASSERT_EQ(next.size(), 1u);
  EXPECT_EQ(std::get<forward_lease>(next[0].content).questions.size(), 2u);
}

TEST_F(lease_desk_test, what_waits_for_other_members_is_bounded) {
  std::vector<lease_question> many(6, {0, renew, {5}});
  for (std::uint64_t i = 0; i < many.size(); ++i)
    many[i].number = i + 1;
  leader.take(forward_lease{{2}, {1}, many});
  EXPECT_EQ(leader.desk.foreign(), 5u);
  auto letters = leader.letters();
  ASSERT_EQ(letters.size(), 1u);
  EXPECT_EQ(std::get<forward_lease_reply>(letters[0].content).answers,
            (std::vector<lease_answer>{{6, errc::too_many_requests}}));
}

TEST_F(lease_desk_test, letters_are_cut_to_a_size) {
  leader.take(
    forward_lease{{2}, {1}, {{1, renew, {5}}, {2, renew, {5}}, {3, renew, {5}}, {4, renew, {5}}}});
  leader.confirm(errc::none, 2);
  auto letters = leader.letters();
  ASSERT_EQ(letters.size(), 2u);
  EXPECT_EQ(std::get<forward_lease_reply>(letters[0].content).answers.size(), 3u);
  EXPECT_EQ(std::get<forward_lease_reply>(letters[1].content).answers.size(), 1u);
}

TEST_F(lease_desk_test, a_lost_letter_is_written_again) {
  follower.ask(renew, 5);
  follower.letters();
  follower.pass(499ms);
  EXPECT_THAT(follower.letters(), IsEmpty());
  follower.pass(1ms);
  talk();
  EXPECT_THAT(follower.answers(), ElementsAre("1: 10"));
}

TEST_F(lease_desk_test, a_letter_that_comes_twice_is_one_question) {
  forward_lease letter{{2}, {1}, {{1, renew, {5}}}};
  leader.take(letter);
  leader.take(letter);
  EXPECT_EQ(leader.desk.foreign(), 1u);
  leader.confirm(errc::none, 2);
  EXPECT_EQ(leader.letters().size(), 1u);
}

TEST_F(lease_desk_test, who_does_not_lead_refuses_and_is_asked_again_at_the_next_tick) {
  leader.hear(raft_role::follower, 2, 0);
  follower.ask(renew, 5);
  talk();
  EXPECT_THAT(follower.answers(), IsEmpty());
  leader.hear(raft_role::leader, 3, 1);
  leader.apply(3, 3);
  follower.pass(100ms);
  talk();
  EXPECT_THAT(follower.answers(), ElementsAre("1: 10"));
}

TEST_F(lease_desk_test, another_leader_is_asked_at_once) {
  follower.ask(renew, 5);
  follower.letters();
  follower.hear(raft_role::follower, 3, 3);
  auto letters = follower.letters();
  ASSERT_EQ(letters.size(), 1u);
  EXPECT_EQ(letters[0].to, member_id{3});
  EXPECT_EQ(std::get<forward_lease>(letters[0].content).questions[0].number, 1u);
}

TEST_F(lease_desk_test, who_ceases_to_lead_sends_its_own_on_and_refuses_the_others) {
  leader.ask(renew, 5);
  leader.take(forward_lease{{2}, {1}, {{1, renew, {5}}}});
  leader.hear(raft_role::follower, 3, 2);
  auto letters = leader.letters();
  ASSERT_EQ(letters.size(), 2u);
  EXPECT_EQ(std::get<forward_lease>(letters[0].content),
            (forward_lease{{1}, {1}, {{1, renew, {5}}}}));
  EXPECT_EQ(std::get<forward_lease_reply>(letters[1].content).answers,
            (std::vector<lease_answer>{{1, errc::not_leader}}));
  // The round that was under way finds nobody who waits for it.
  leader.confirm(errc::none, 2);
  EXPECT_THAT(leader.answers(), IsEmpty());
}

/// The applier may be busy with a large deletion.
TEST_F(lease_desk_test, a_renewal_that_came_in_time_has_a_whole_ttl_for_its_round) {
  leader.pass(9s);
  leader.ask(renew, 5);
  leader.pass(9s);
  lease_output due;
  leader.core.propose_due(leader.now, due);
  EXPECT_TRUE(due.to_propose.empty()) << "it has not expired";
  leader.confirm(errc::none, 2);
  EXPECT_THAT(leader.answers(), ElementsAre("1: 10"));
}

/// The round of one who takes itself for the leader may be confirmed by another.
TEST_F(lease_desk_test, a_round_of_a_later_leader_shows_that_this_one_leads_no_more) {
  leader.ask(renew, 5);
  leader.confirm(errc::none, 3);
  leader.apply(3, 3);
  EXPECT_THAT(leader.answers(), IsEmpty());
  leader.hear(raft_role::follower, 3, 2);
  EXPECT_EQ(leader.letters().size(), 1u);
}

TEST_F(lease_desk_test, answers_to_an_earlier_boot_are_dropped) {
  follower.ask(renew, 5);
  follower.take(forward_lease_reply{{0}, {{1, errc::none, 99}}, {2}});
  EXPECT_THAT(follower.answers(), IsEmpty());
}

TEST_F(lease_desk_test, who_has_gone_is_not_answered) {
  follower.ask(renew, 5);
  follower.desk.forget(1);
  talk();
  EXPECT_THAT(follower.answers(), IsEmpty());
  EXPECT_EQ(follower.desk.own(), 0u);
}

TEST_F(lease_desk_test, who_gives_up_without_a_leader_leaves_nothing_behind) {
  follower.hear(raft_role::pre_candidate, 1, 0);
  for (int i = 0; i < 10'000; ++i)
    follower.desk.forget(follower.ask(renew, 5));
  follower.pass(100ms);
  EXPECT_LE(follower.desk.places(), 1024U);
}

TEST_F(lease_desk_test, questions_of_others_do_not_stay_for_ever) {
  leader.take(forward_lease{{2}, {1}, {{1, renew, {5}}}});
  leader.pass(6s);
  EXPECT_EQ(leader.desk.foreign(), 1u);
  leader.pass(3s);
  EXPECT_EQ(leader.desk.foreign(), 0u);
}

TEST_F(lease_desk_test, a_round_without_an_answer_is_asked_for_anew_under_another_number) {
  leader.ask(renew, 5);
  auto first = std::exchange(leader.out.to_confirm, {})->round;
  leader.pass(1400ms);
  EXPECT_FALSE(leader.out.to_confirm) << "the answer may only be late";
  leader.pass(100ms);
  ASSERT_TRUE(leader.out.to_confirm);
  EXPECT_NE(leader.out.to_confirm->round, first);
  leader.desk.barrier().on({first, errc::none, {2}}, leader.now);
  leader.finish();
  EXPECT_THAT(leader.answers(), IsEmpty());
  leader.confirm(errc::none, 2);
  EXPECT_THAT(leader.answers(), ElementsAre("1: 10"));
}

} // namespace
} // namespace troupe::lease
