// What the service does with its calls while the leader changes.
#include "test/actors/api/service/service_fixture.hpp"

#include <gmock/gmock.h>

namespace troupe::service::leader_change_tests {

using namespace std::chrono_literals;

/// A follower in term 2, with one write in flight.
struct leader_change : service_fixture {
  leader_change() {
    hear({.term = {2}, .leader = {8}});
    first = call(rpc_method::kv_put, put("a"));
  }

  service_output lose(const service_output& attempt, time_point now = start) {
    service_output out;
    core.on(lost_writes{attempt.to_await}, now, out);
    return out;
  }

  service_output tick_at(time_point now) {
    service_output out;
    core.on_tick(now, out);
    return out;
  }

  service_output next_leader() {
    return hear({.term = {3}, .leader = {9}});
  }

  service_output first;
};

TEST_F(leader_change, binds_proposals_to_the_term) {
  EXPECT_EQ(first.bound_term, term_t{2});
  EXPECT_TRUE(first.to_await.at(0).is_bound);
}

TEST_F(leader_change, refused_write_and_later_ones_wait_for_the_next_leader) {
  EXPECT_TRUE(lose(first).to_propose.empty());
  EXPECT_TRUE(call(rpc_method::kv_put, put("b")).to_propose.empty());
  const auto out = next_leader();
  ASSERT_EQ(out.to_propose.size(), 2U);
  EXPECT_EQ(out.to_propose[0].payload, first.to_propose.at(0).payload);
  EXPECT_GT(out.to_propose[0].counter, first.to_propose[0].counter);
  EXPECT_EQ(out.bound_term, term_t{3});
}

TEST_F(leader_change, repeats_a_write_to_the_same_leader_at_each_tick_until_its_timeout) {
  auto attempt = first;
  auto now = start + 1s;
  for (; now < start + 7s; now += 1s) {
    lose(attempt, now);
    attempt = tick_at(now);
    ASSERT_EQ(attempt.to_propose.size(), 1U);
  }
  EXPECT_EQ(lose(attempt, now).answers.at(0).error, errc::deadline_exceeded);
  EXPECT_TRUE(tick_at(now).to_propose.empty());
}

TEST_F(leader_change, does_not_repeat_a_write_whose_caller_has_gone) {
  service_output out;
  core.on(call_batch{{{call_event::what::cancel, first.to_await.at(0).call, rpc_method::kv_put}}},
          start, out);
  next_leader();
  EXPECT_TRUE(lose(first).to_propose.empty());
}

TEST_F(leader_change, does_not_repeat_a_write_after_its_deadline) {
  service_output timed;
  const blob body{put("b").SerializeAsString()};
  core.on({{{.method = rpc_method::kv_put, .body = body, .deadline = start + 1s}}}, start, timed);
  next_leader();
  EXPECT_TRUE(lose(timed, start + 1s).to_propose.empty());
  EXPECT_EQ(lose(first, start + 1s).to_propose.size(), 1U);
}

TEST_F(leader_change, repeats_obey_the_window) {
  next_leader();
  first.to_await.resize(1000, first.to_await.at(0));
  EXPECT_THAT(
    lose(first).to_propose.size(),
    testing::AllOf(testing::Gt(1U), testing::Le(write_queue::min_window / operation_cost)));
}

TEST_F(leader_change, barrier_has_the_next_counter_and_is_bound) {
  service_output out;
  core.on(lost_writes{.wants_barrier = true}, start, out);
  const proposal barrier{first.to_propose.at(0).counter + 1, entry_kind::term_start, {}};
  EXPECT_THAT(out.to_propose, testing::ElementsAre(barrier));
  EXPECT_EQ(out.bound_term, term_t{2});
}

TEST_F(leader_change, read_is_confirmed_by_the_next_leader) {
  const auto round =
    call(rpc_method::kv_range, range("a")).to_confirm.value_or(read_index_request{}).round;
  service_output out;
  core.on(read_index_reply{round, errc::leader_changed, {}}, start, out);
  EXPECT_TRUE(out.answers.empty());
  EXPECT_EQ(confirm(next_leader()).points.size(), 1U);
}

TEST_F(leader_change, waiting_calls_are_refused_only_once_the_member_is_cut_off) {
  hear({.term = {2}});
  lose(first);
  call(rpc_method::kv_put, put("b"));
  call(rpc_method::kv_range, range("a"));
  EXPECT_TRUE(tick_at(start + 2s).answers.empty());
  hear({.term = {2}, .is_cut_off = true});
  EXPECT_THAT(tick_at(start + 2s).answers,
              testing::AllOf(testing::SizeIs(3),
                             testing::Each(testing::Field(&rpc_answer::error, errc::not_serving))));
}

} // namespace troupe::service::leader_change_tests
