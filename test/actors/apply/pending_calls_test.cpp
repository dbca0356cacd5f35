#include "actors/apply/pending_calls.hpp"
#include "messages/ensure.hpp"

#include <gtest/gtest.h>

namespace troupe::apply {
namespace {

using namespace std::chrono_literals;

awaited_call call(std::uint64_t counter, std::chrono::nanoseconds deadline) {
  return {counter, {.stream = static_cast<std::int32_t>(counter)}, time_point{deadline}};
}

TEST(pending_calls, each_call_leaves_exactly_once) {
  pending_calls pending;
  pending.add(call(1, 7s));
  EXPECT_EQ(pending.take(1)->stream, 1);
  EXPECT_FALSE(pending.take(1));
  EXPECT_TRUE(pending.expire(time_point{9s}).empty());
}

TEST(pending_calls, expired_call_is_not_answered_again) {
  pending_calls pending;
  pending.add(call(1, 7s));
  pending.add(call(2, 8s));
  auto expired = pending.expire(time_point{7s});
  ASSERT_EQ(expired.size(), 1u);
  EXPECT_EQ(expired[0].stream, 1);
  EXPECT_FALSE(pending.take(1));
  EXPECT_TRUE(pending.take(2));
}

TEST(pending_calls, takes_out_only_uncommitted_calls_that_match) {
  pending_calls pending;
  EXPECT_EQ(pending.newest(), 0u);
  for (std::uint64_t counter : {1, 2, 3, 5})
    pending.add(call(counter, 7s));
  pending.take(1);
  pending.on_committed(3);
  const auto given_up = pending.take_uncommitted([](const auto& x) { return x.counter < 5; });
  ASSERT_EQ(given_up.size(), 1u);
  EXPECT_EQ(given_up[0].call.stream, 2);
  EXPECT_TRUE(pending.take(5));
  EXPECT_EQ(pending.newest(), 5u);
}

TEST(pending_calls, call_that_left_before_its_turn_does_not_leave_again) {
  pending_calls pending;
  for (std::uint64_t counter : {1, 3, 4, 6})
    pending.add(call(counter, 7s));
  EXPECT_EQ(pending.take(4)->stream, 4);
  EXPECT_FALSE(pending.contains(4));
  EXPECT_FALSE(pending.take(4));
  EXPECT_FALSE(pending.take(2));
  EXPECT_EQ(pending.size(), 3u);
  std::vector<std::int32_t> expired;
  for (const auto& each : pending.expire(time_point{7s}))
    expired.push_back(each.stream);
  EXPECT_EQ(expired, (std::vector{1, 3, 6}));
  EXPECT_EQ(pending.size(), 0u);
}

TEST(pending_calls, proposal_of_another_member_or_boot_has_nobody) {
  pending_calls pending;
  EXPECT_FALSE(pending.take(42));
}

TEST(pending_calls, counter_cannot_wait_twice) {
  pending_calls pending;
  pending.add(call(1, 7s));
  EXPECT_THROW(pending.add(call(1, 7s)), invariant_error);
}

TEST(pending_calls, deadline_cannot_fall_below_that_of_an_answered_call) {
  pending_calls pending;
  pending.add(call(1, 7s));
  ASSERT_TRUE(pending.take(1));
  EXPECT_THROW(pending.add(call(2, 6s)), invariant_error);
}

} // namespace
} // namespace troupe::apply
