#include "actors/lease/lease_calls.hpp"

#include <gtest/gtest.h>

namespace troupe::lease {
namespace {

using namespace std::chrono_literals;

/// A follower of member 2 with very many waiting calls. A search per cancellation would take 4.5 *
/// 10^10 steps and exceed the test's timeout.
struct lease_cancel_test : testing::Test {
  static constexpr std::int32_t count = 300'000;

  lease_cancel_test() {
    calls.on(raft_status{.role = raft_role::follower, .term = {2}, .leader = {2}}, now);
  }

  void send(call_event::what kind, std::int32_t stream, rpc_method method) {
    calls.on({{{.kind = kind, .call = {.stream = stream}, .method = method}}}, 1, now, out);
    calls.finish(1, now, out);
  }

  void start_all(rpc_method method) {
    for (std::int32_t stream = 1; stream <= count; ++stream)
      send(call_event::what::request, stream, method);
    ASSERT_EQ(calls.waiting(), std::size_t{count});
  }

  /// Cancels the newest first, and leaves call 1.
  void cancel_all_but_one(rpc_method method) {
    for (auto stream = count; stream > 1; --stream)
      send(call_event::what::cancel, stream, method);
    EXPECT_EQ(calls.waiting(), 1u);
    EXPECT_TRUE(out.answers.empty());
  }

  void expect_only_call_1_ends_with(errc error, rpc_method method) {
    ASSERT_EQ(out.answers.size(), 1u);
    EXPECT_EQ(out.answers[0].call.stream, 1);
    EXPECT_EQ(out.answers[0].error, error);
    send(call_event::what::cancel, 1, method); // a late cancellation is ignored
    EXPECT_EQ(calls.waiting(), 0u);
  }

  lease_core core{{}};
  lease_calls calls{core, {{9}, {1}}, {.max_waiting = count, .desk = {.max_forwarded = count}}};
  time_point now{1h};
  call_output out;
};

TEST_F(lease_cancel_test, cancels_time_to_live_calls_that_wait_for_the_leader) {
  start_all(rpc_method::lease_time_to_live);
  cancel_all_but_one(rpc_method::lease_time_to_live);
  calls.on_tick(now + 7s, out);
  expect_only_call_1_ends_with(errc::timeout, rpc_method::lease_time_to_live);
}

TEST_F(lease_cancel_test, cancels_time_to_live_calls_that_wait_for_the_applier) {
  start_all(rpc_method::lease_time_to_live);
  forward_lease_reply reply{{}, {}, {7}};
  for (std::uint64_t number = 1; number <= count; ++number)
    reply.answers.push_back({number, errc::none, 8, 10});
  calls.on(reply);
  calls.finish(1, now, out);
  ASSERT_EQ(out.wanted, log_index{7});
  cancel_all_but_one(rpc_method::lease_time_to_live);
  calls.on_applied({7});
  calls.finish(1, now, out);
  expect_only_call_1_ends_with(errc::none, rpc_method::lease_time_to_live);
}

TEST_F(lease_cancel_test, cancels_list_calls_that_wait_for_a_read_index) {
  start_all(rpc_method::lease_leases);
  cancel_all_but_one(rpc_method::lease_leases);
  ASSERT_TRUE(out.to_confirm);
  calls.on(read_index_reply{out.to_confirm->round, errc::none, {}}, now);
  calls.finish(1, now, out);
  expect_only_call_1_ends_with(errc::none, rpc_method::lease_leases);
}

} // namespace
} // namespace troupe::lease
