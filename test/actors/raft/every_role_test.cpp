// The rules that hold in every role.
#include "actors/raft/core/candidate_core.hpp"
#include "actors/raft/core/follower_core.hpp"
#include "actors/raft/core/leader_core.hpp"
#include "actors/raft/core/learner_core.hpp"
#include "actors/raft/core/pre_candidate_core.hpp"
#include "test/actors/raft/core_builder.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::raft::role_tests {

using testing::ElementsAre;

/// Entries 1 and 2 are committed, and entry 3 waits for the disk.
template <class Core>
struct every_role : testing::Test {
  static replica state_of_role() {
    standing from{.term = 2, .log = {1, 2}, .voted_for = us, .commit_hint = 2};
    if (std::is_same_v<Core, learner_core>) {
      from.voters = {second, third};
      from.learners = {us};
    }
    auto state = make_replica(from);
    state.append(entry_at(2, 3));
    return state;
  }

  Core core{state_of_role()};
  output first = core.start();
  term_t term = core.state().term();
};

using roles =
  testing::Types<follower_core, learner_core, pre_candidate_core, candidate_core, leader_core>;
TYPED_TEST_SUITE(every_role, roles);

TYPED_TEST(every_role, denies_a_vote_in_an_older_term) {
  const auto step = this->core.on(request_vote{{1}, second, at(2, 9)});
  EXPECT_EQ(answer<request_vote_reply>(step), (request_vote_reply{this->term, us, false}));
  EXPECT_EQ(step.term, this->term);
}

TYPED_TEST(every_role, answers_a_pre_vote_and_keeps_its_term) {
  const auto step = this->core.on(request_vote{{9}, second, at(1, 1), true});
  EXPECT_EQ(answer<request_vote_reply>(step), (request_vote_reply{this->term, us, false, true}));
  EXPECT_FALSE(this->core.on(request_vote_reply{{9}, second, true, true}).next_role);
  EXPECT_EQ(this->core.state().term(), this->term);
}

TYPED_TEST(every_role, follows_the_progress_of_its_log_and_its_store) {
  this->core.on(written(this->first, this->core.state()));
  EXPECT_EQ(this->core.state().durable_batch(), this->first.batch);
  const auto step = this->core.on(applied{.upto = at(2, 2), .flushed = at(1, 1)});
  EXPECT_EQ(this->core.state().applied_index(), log_index{2});
  EXPECT_EQ(step.to_release.value().upto, at(1, 1));
}

TYPED_TEST(every_role, passes_a_probe_on_until_its_route_ends) {
  const std::vector route{us, second, us};
  const auto step = this->core.on(link_probe_v1{third, route, 0});
  EXPECT_THAT(sent<link_probe_v1>(step, second, false), ElementsAre(link_probe_v1{us, route, 1}));
  EXPECT_TRUE(this->core.on(link_probe_v1{second, route, 2}).to_send_now.empty());
}

TYPED_TEST(every_role, responds_to_a_lag_report_but_not_to_a_response) {
  for (const std::uint64_t window_ms : {1000, 0}) {
    const auto step = this->core.on(lag_report_v1{.from = second, .window_ms = window_ms});
    EXPECT_EQ(sent<lag_report_v1>(step, second, false).size(), window_ms / 1000);
  }
}

TYPED_TEST(every_role, reports_a_hung_log_to_the_other_voters_and_to_its_service) {
  this->core.on(applied{.upto = at(2, 2)});
  std::map<member_id, std::size_t> reports;
  std::vector<member_health> changes;
  for (int ticks = 0; ticks < 50; ++ticks) {
    const auto step = this->core.on(store_sample{});
    for (const auto to : {us, second, third})
      reports[to] += sent<lag_report_v1>(step, to, false).size();
    if (step.health)
      changes.push_back(*step.health);
  }
  // From a lag of two ticks on, every third tick.
  EXPECT_EQ(reports, (std::map<member_id, std::size_t>{{us, 0}, {second, 16}, {third, 16}}));
  EXPECT_THAT(changes,
              ElementsAre(member_health{.has_slow_log = true},
                          member_health{health_cause::log_stalled, true, false, false, true}));
}

TYPED_TEST(every_role, refuses_a_forwarded_proposal_of_another_term) {
  const auto step = this->core.on(forward_propose_v2{{1}, {second, {4}, {{.counter = 7}}}});
  EXPECT_THAT(sent<forward_refused>(step, second, false),
              ElementsAre(forward_refused{{4}, {7}, errc::leader_changed}));
}

TYPED_TEST(every_role, passes_on_only_the_refusals_of_this_run) {
  for (const std::uint64_t boot : {0, 1})
    EXPECT_EQ(this->core.on(forward_refused{{boot}, {7}, errc::no_space}).refused.size(), boot);
}

TYPED_TEST(every_role, ignores_responses_that_it_did_not_ask_for) {
  for (const auto& step :
       {this->core.on(forward_read_reply{}), this->core.on(lead_promise{}),
        this->core.on(timeout_now{}), this->core.on(snapshot_result{}), this->core.on(log_read{}),
        this->core.on(apply_progress_v1{}), this->core.on(link_lost{fifth}),
        this->core.on(link_found{fifth}), this->core.on(stop_notice_v1{second, false})})
    EXPECT_TRUE(step.to_send_now.empty() && step.to_send_durable.empty() && !step.next_role);
}

} // namespace troupe::raft::role_tests
