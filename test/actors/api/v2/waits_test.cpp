#include "actors/api/v2/event_throttle.hpp"
#include "actors/api/v2/wait_table.hpp"
#include "actors/api/v2/waiter_core.hpp"

#include <gtest/gtest.h>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace troupe::v2_http {

namespace {

using wait_numbers = std::vector<std::uint64_t>;

v2::change change_at(const std::string& key, const std::vector<std::string>& removed = {}) {
  v2::change change{.removed = removed};
  change.event.mutable_node()->set_key(key);
  return change;
}

/// The line of the event is its index, padded to `bytes`.
wait_event numbered_event(std::uint64_t index, std::size_t bytes = 1) {
  auto line = std::to_string(index);
  line.resize(bytes, ' ');
  return {index, blob{line}};
}

std::string shown(const std::optional<http_body_part>& part) {
  if (!part)
    return "nothing";
  auto text = part->bytes;
  std::erase(text, ' ');
  return part->last ? text + " end" : text;
}

waiter_core new_waiter(bool stream) {
  return {{}, stream, std::make_shared<output_budget>()};
}

TEST(v2_wait_table, wakes_the_node_and_recursive_waits_above_it) {
  wait_table table;
  table.add(1, {.path = "/", .recursive = true});
  table.add(2, {.path = "/a"});
  table.add(3, {.path = "/a/_h", .recursive = true});
  table.add(4, {.path = "/a/b"});
  EXPECT_EQ(table.woken_by(change_at("/a/b")), (wait_numbers{4, 1}));
  EXPECT_EQ(table.woken_by(change_at("/a/_h/x")), wait_numbers{3});
  EXPECT_EQ(table.woken_by(change_at("/a/_h")), wait_numbers{3});
  EXPECT_EQ(table.woken_by(change_at("/a", {"/a/b"})), (wait_numbers{2, 1, 4}));
  table.remove(1, {.path = "/"});
  EXPECT_EQ(table.woken_by(change_at("/ab")), wait_numbers{});
  auto refresh = change_at("/a");
  refresh.event.set_refresh(true);
  EXPECT_EQ(table.woken_by(refresh), wait_numbers{});
}

TEST(v2_waiter, delivers_the_first_event_that_overtook_the_history_search) {
  auto waiter = new_waiter(false);
  EXPECT_EQ(shown(waiter.on({numbered_event(4), numbered_event(5), numbered_event(6)})), "nothing");
  EXPECT_EQ(shown(waiter.start(4)), "5 end");
}

TEST(v2_waiter, pauses_a_stream_until_its_client_has_read) {
  auto waiter = new_waiter(true);
  EXPECT_EQ(shown(waiter.start(1)), "nothing");
  EXPECT_EQ(shown(waiter.on({numbered_event(1), numbered_event(2, waiter_core::window_bytes),
                             numbered_event(3)})),
            "2");
  EXPECT_EQ(shown(waiter.on({numbered_event(4)})), "nothing");
  EXPECT_EQ(shown(waiter.on_writable()), "34");
}

TEST(v2_waiter, ends_a_stream_instead_of_skipping_an_event) {
  auto waiter = new_waiter(true);
  waiter.start(0);
  EXPECT_EQ(shown(waiter.on({numbered_event(1, waiter_core::window_bytes),
                             numbered_event(2, waiter_core::max_queued_bytes), numbered_event(3),
                             numbered_event(4)})),
            "1 end");
}

TEST(v2_waiter, survives_dropping_events_that_the_history_has_covered) {
  for (const auto& [start, expected] : {std::pair{2U, "3"}, {1U, " end"}}) {
    auto waiter = new_waiter(true);
    waiter.on(
      {numbered_event(1, waiter_core::max_queued_bytes), numbered_event(2), numbered_event(3)});
    EXPECT_EQ(shown(waiter.start(start)), expected);
  }
}

TEST(v2_event_throttle, passes_a_large_event_to_as_many_waiters_as_the_budget_has_room_for) {
  constexpr auto large = event_throttle::min_held_bytes;
  // A large read may fill 12 sixteenths.
  const auto budget = std::make_shared<output_budget>(16 * large);
  event_throttle throttle{budget};
  event_throttle::waiter_events events;
  for (std::uint64_t number = 1; number <= 14; ++number)
    events[number] = {numbered_event(1, large)};
  EXPECT_EQ(throttle.admit(events).size(), 12U);
  const auto small = throttle.admit({{1, {numbered_event(2)}}, {13, {numbered_event(2)}}});
  EXPECT_TRUE(small.contains(1));
  EXPECT_FALSE(small.contains(13));
  throttle.forget(14);
  const auto rest = throttle.retry();
  ASSERT_EQ(rest.size(), 1U);
  EXPECT_EQ(rest.at(13).at(0).index, 1U);
  EXPECT_EQ(rest.at(13).at(1).index, 2U);
  EXPECT_TRUE(throttle.needs_retry());
  EXPECT_TRUE(throttle.retry().empty());
  EXPECT_FALSE(throttle.needs_retry());
  EXPECT_EQ(budget->used(), 0U);
}

} // namespace

} // namespace troupe::v2_http
