#include "test/actors/watch/session_fixture.hpp"

namespace troupe::watch {
namespace {

/// One that may owe its client little and hold little for it.
class narrow_session : public session_fixture {
protected:
  narrow_session()
      : session_fixture({.max_unconfirmed_bytes = 1'000,
                         .max_held_bytes = 2'000,
                         .max_resumed = 1,
                         .max_watches = 4}) {}
};

TEST_F(narrow_session, the_client_port_says_what_was_read_where_it_is_much) {
  auto a = open(create());
  event(call_event::what::writable);
  deliver(a, 101, 1);
  ASSERT_EQ(answers().size(), 1u);
  EXPECT_FALSE(answers()[0].wants_writable);
  deliver(a, 102, 100);
  ASSERT_EQ(answers().size(), 2u);
  EXPECT_TRUE(answers()[1].wants_writable);
}

TEST_F(narrow_session, what_the_client_has_not_read_waits_and_keeps_its_order) {
  auto a = open(create());
  deliver(a, 101, 2'000);
  EXPECT_TRUE(answer()) << "one more than fits";
  deliver(a, 102, 10);
  send(cancel(a.watch));
  take<end_watches>();
  core.on_dropped(102, {}, out);
  nothing_more();
  EXPECT_GT(counters->watches.held_bytes.value(), 0);
  event(call_event::what::writable);
  EXPECT_EQ(answer()->events_size(), 1);
  EXPECT_TRUE(answer()->canceled());
  EXPECT_EQ(counters->watches.held_bytes.value(), 0);
}

// Checklist 78: bounded memory, nothing is lost.
TEST_F(narrow_session, events_for_a_client_that_does_not_read_are_dropped_and_read_again) {
  auto a = open(create());
  auto b = open(create());
  deliver(a, 101, 2'000);
  EXPECT_TRUE(answer());
  deliver(a, 102, 2'000);
  nothing_more();
  deliver(a, 103, 10);
  auto paused = take<order_watcher>();
  ASSERT_TRUE(paused);
  EXPECT_EQ(paused->slot, a.slot);
  EXPECT_EQ(paused->order.kind, watch_order::what::pause);
  deliver(a, 104, 10);
  nothing_more();
  deliver(b, 104, 10);
  EXPECT_EQ(take<order_watcher>()->slot, b.slot);
  EXPECT_EQ(counters->watches.slow_watches.value(), 2);

  event(call_event::what::writable);
  EXPECT_EQ(answer()->header().revision(), 102);
  auto resumed = take<order_watcher>();
  ASSERT_TRUE(resumed);
  EXPECT_EQ(resumed->slot, a.slot);
  EXPECT_EQ(resumed->order.kind, watch_order::what::resume);
  EXPECT_EQ(resumed->order.from, 103);
  EXPECT_EQ(resumed->order.epoch, paused->order.epoch);
  nothing_more(); // one at a time
  deliver(a, 103, 10, resumed->order.epoch);
  event(call_event::what::writable);
  EXPECT_TRUE(answer());
  core.on_notice({watch_notice::what::caught_up, a.watch, resumed->order.epoch}, out);
  EXPECT_EQ(take<order_watcher>()->order.from, 104);
}

TEST_F(narrow_session, a_client_that_does_not_read_holds_nothing_once_its_stream_is_gone) {
  auto a = open(create());
  deliver(a, 101, 2'000);
  deliver(a, 102, 1'000);
  EXPECT_GT(counters->watches.held_bytes.value(), 1'000);
  event(call_event::what::cancel);
  EXPECT_EQ(counters->watches.held_bytes.value(), 0);
}

TEST_F(narrow_session, while_it_is_slow_nobody_is_told_of_progress) {
  auto a = open(create());
  deliver(a, 101, 2'000);
  deliver(a, 101, 2'000);
  out = {};
  send(progress());
  auto round = take<begin_round>()->round;
  core.on_progress_point(round, 120, {}, out);
  event(call_event::what::writable);
  EXPECT_EQ(answer()->events_size(), 1);
  nothing_more();
}

TEST_F(narrow_session, a_watcher_that_fell_behind_is_resumed_where_it_was) {
  auto a = open(create());
  core.on_notice({watch_notice::what::fell_behind, a.watch, a.epoch, 110}, out);
  auto step = take<order_watcher>();
  ASSERT_TRUE(step);
  EXPECT_EQ(step->order.kind, watch_order::what::resume);
  EXPECT_EQ(step->order.from, 110);
}

TEST_F(narrow_session, a_cancelled_reader_makes_room_for_the_next) {
  auto a = open(create(50));
  EXPECT_TRUE(take<order_watcher>());
  auto b = open(create());
  core.on_notice({watch_notice::what::fell_behind, b.watch, b.epoch, 160}, out);
  EXPECT_FALSE(take<order_watcher>());
  send(cancel(a.watch));
  EXPECT_TRUE(take<end_watches>());
  EXPECT_EQ(take<order_watcher>()->order.from, 160);
}

TEST_F(narrow_session, new_watches_do_not_wait_for_those_that_catch_up) {
  for (const auto start : {50, 60, 100}) {
    open(create(start));
    EXPECT_EQ(take<order_watcher>().value().order.from, start);
  }
  counters->watches.slow_watches.add(100'000);
  open(create(70));
  EXPECT_FALSE(take<order_watcher>()) << "unless the node has too many of them";
}

TEST_F(narrow_session, there_is_a_bound_on_the_watches_of_a_node) {
  for (int i = 0; i < 4; ++i)
    open(create());
  send(create());
  take<enroll_watches>();
  registered();
  auto x = answer();
  EXPECT_EQ(x->watch_id(), -1);
  EXPECT_EQ(x->cancel_reason(), "etcdserver: too many watches on this member");
}

TEST_F(narrow_session, a_stream_without_watches_ends_with_a_retryable_status_at_the_limit) {
  counters->watches.watches.add(4);
  send(create());
  EXPECT_TRUE(out.over);
  EXPECT_EQ(answers().at(0).error, errc::too_many_requests);
  EXPECT_EQ(answers().at(0).detail, "etcdserver: too many watches on this member");
}

} // namespace
} // namespace troupe::watch
