#include "test/actors/watch/session_fixture.hpp"

namespace troupe::watch {
namespace {

class session_progress : public session_fixture {
protected:
  /// The client asks for progress, the hub names `published`. @returns the round.
  std::uint64_t begin(std::int64_t published) {
    send(progress());
    const auto round = take<begin_round>()->round;
    core.on_progress_point(round, published, {}, out);
    EXPECT_TRUE(take<mark_watchers>());
    return round;
  }
};

// Checklist 74: progress at R only behind the events up to R.
TEST_F(session_progress, progress_is_told_once_every_watcher_has_passed_the_marker) {
  auto a = open(create());
  auto b = open(create());
  send(progress());
  auto round = take<begin_round>();
  ASSERT_TRUE(round);
  core.on_progress_point(round->round, 120, term_t{7}, out);
  auto marks = take<mark_watchers>();
  ASSERT_TRUE(marks);
  EXPECT_EQ(marks->slots.size(), 2u);
  core.on_marker({a.watch, a.epoch, round->round, true}, out);
  deliver(b, 119, 1);
  EXPECT_EQ(answer()->events_size(), 1);
  nothing_more();
  core.on_marker({b.watch, b.epoch, round->round, true}, out);
  auto x = answer();
  ASSERT_TRUE(x);
  EXPECT_EQ(x->watch_id(), -1);
  EXPECT_EQ(x->header().revision(), 120);
  EXPECT_EQ(x->events_size(), 0);
  EXPECT_FALSE(x->created() || x->canceled());
  nothing_more();
}

// A client that loses its connection behind them would ask for those events again.
TEST_F(session_progress, later_events_wait_until_progress_is_told) {
  auto a = open(create());
  auto b = open(create());
  const auto round = begin(120);
  core.on_marker({a.watch, a.epoch, round, true}, out);
  deliver(a, 121, 1);
  deliver(a, 122, 1);
  nothing_more();
  core.on_marker({b.watch, b.epoch, round, true}, out);
  EXPECT_EQ(answer()->header().revision(), 120);
  EXPECT_EQ(answer()->header().revision(), 121);
  EXPECT_EQ(answer()->header().revision(), 122);
  nothing_more();
  deliver(a, 123, 1);
  EXPECT_EQ(answer()->header().revision(), 123);
}

TEST_F(session_progress, later_events_that_are_too_many_do_not_wait) {
  auto a = open(create());
  auto b = open(create());
  const auto round = begin(120);
  deliver(a, 121, 200'000);
  nothing_more();
  deliver(a, 122, 100'000);
  EXPECT_EQ(answer()->header().revision(), 121);
  EXPECT_EQ(answer()->header().revision(), 122);
  core.on_marker({a.watch, a.epoch, round, true}, out);
  core.on_marker({b.watch, b.epoch, round, true}, out);
  EXPECT_TRUE(answers().empty());
  EXPECT_TRUE(take<begin_round>()) << "another try";
}

TEST_F(session_progress, what_a_watcher_has_missed_is_read_behind_the_events_that_wait) {
  auto a = open(create());
  begin(120);
  deliver(a, 121, 1);
  core.on_notice(
    {.kind = watch_notice::what::fell_behind, .watch = a.watch, .epoch = a.epoch, .revision = 122},
    out);
  EXPECT_EQ(answer()->header().revision(), 121);
  EXPECT_EQ(take<order_watcher>()->order.from, 122);
  nothing_more();
}

// The answer that says created has named a later revision.
TEST_F(session_progress, a_watch_created_meanwhile_makes_for_another_round) {
  auto a = open(create());
  const auto round = begin(120);
  send(create());
  take<enroll_watches>();
  registered(125);
  EXPECT_TRUE(answer()->created());
  core.on_marker({a.watch, a.epoch, round, true}, out);
  EXPECT_TRUE(answers().empty());
  const auto next = take<begin_round>()->round;
  core.on_progress_point(next, 125, {}, out);
  EXPECT_EQ(take<mark_watchers>()->slots.size(), 2u);
  core.on_marker({a.watch, a.epoch, next, true}, out);
  core.on_marker({a.watch + 1, a.epoch + 1, next, true}, out);
  EXPECT_EQ(answer()->header().revision(), 125);
  nothing_more();
}

// It has read up to where the hub was when it registered.
TEST_F(session_progress, a_watch_that_catches_up_meanwhile_makes_for_another_round) {
  auto a = open(create());
  const auto round = begin(120);
  auto b = open(create(100));
  const auto epoch = take<order_watcher>()->order.epoch;
  core.on_delivery({.watch = b.watch,
                    .epoch = epoch,
                    .first = 100,
                    .events = 1,
                    .piece = {response_frame{b.watch, 130}, blob{}},
                    .slot = b.slot},
                   out);
  core.on_notice({.kind = watch_notice::what::caught_up, .watch = b.watch, .epoch = epoch}, out);
  EXPECT_EQ(answer()->header().revision(), 130);
  core.on_marker({a.watch, a.epoch, round, true}, out);
  EXPECT_TRUE(answers().empty());
  EXPECT_TRUE(take<begin_round>());
}

TEST_F(session_progress, a_watch_from_the_future_on_keeps_the_whole_stream_silent) {
  auto a = open(create(1'000));
  const auto epoch = take<order_watcher>()->order.epoch;
  core.on_notice({.kind = watch_notice::what::caught_up, .watch = a.watch, .epoch = epoch}, out);
  send(progress());
  core.on_progress_point(take<begin_round>()->round, 120, {}, out);
  EXPECT_TRUE(confirmed());
  nothing_more();
}

TEST_F(session_progress, one_watcher_behind_keeps_the_whole_stream_silent) {
  auto a = open(create());
  send(progress());
  auto round = take<begin_round>()->round;
  core.on_progress_point(round, 120, {}, out);
  take<mark_watchers>();
  core.on_marker({a.watch, a.epoch, round, false}, out);
  EXPECT_TRUE(confirmed());
  nothing_more();
  open(create(50));
  take<order_watcher>();
  send(progress());
  core.on_progress_point(take<begin_round>()->round, 120, {}, out);
  EXPECT_TRUE(confirmed());
  nothing_more();
}

TEST_F(session_progress, without_watches_a_progress_request_has_no_answer) {
  send(progress());
  core.on_progress_point(take<begin_round>()->round, 120, {}, out);
  EXPECT_TRUE(confirmed());
  nothing_more();
}

TEST_F(session_progress, a_watch_that_goes_during_a_round_does_not_hold_it_up) {
  auto a = open(create());
  auto b = open(create());
  send(progress());
  auto round = take<begin_round>()->round;
  core.on_progress_point(round, 120, {}, out);
  take<mark_watchers>();
  core.on_marker({a.watch, a.epoch, round, true}, out);
  send(cancel(b.watch));
  EXPECT_EQ(answer()->watch_id(), -1);
  core.on_marker({b.watch, b.epoch, round, true}, out);
  EXPECT_TRUE(answers().empty());
}

TEST_F(session_progress, each_progress_request_has_an_answer_and_rounds_do_not_overlap) {
  auto a = open(create());
  send_all({progress(), progress(), progress()});
  auto first = take<begin_round>()->round;
  nothing_more();
  core.on_progress_point(first, 120, {}, out);
  take<mark_watchers>();
  core.on_marker({a.watch, a.epoch, first, true}, out);
  EXPECT_TRUE(answer());
  EXPECT_FALSE(answer());
  auto second = take<begin_round>()->round;
  core.on_progress_point(second, 121, {}, out);
  take<mark_watchers>();
  core.on_marker({a.watch, a.epoch, second, true}, out);
  EXPECT_TRUE(answer());
  EXPECT_TRUE(answer());
  nothing_more();
}

TEST_F(session_progress, from_time_to_time_quiet_watches_that_want_it_are_told_of_progress) {
  auto wants = create();
  wants.mutable_create_request()->set_progress_notify(true);
  auto quiet = open(wants);
  auto busy = open(wants);
  open(create());
  deliver(busy, 110, 1);
  answer();
  core.on_progress_due(out);
  auto round = take<begin_round>()->round;
  core.on_progress_point(round, 120, {}, out);
  EXPECT_EQ(take<mark_watchers>()->slots, std::vector<watcher_slot>{quiet.slot});
  core.on_marker({quiet.watch, quiet.epoch, round, true}, out);
  auto x = answer();
  ASSERT_TRUE(x);
  EXPECT_EQ(x->watch_id(), quiet.watch);
  EXPECT_EQ(x->header().revision(), 120);
  nothing_more();
  core.on_progress_due(out);
  core.on_progress_point(take<begin_round>()->round, 130, {}, out);
  EXPECT_EQ(take<mark_watchers>()->slots.size(), 2u) << "the other was quiet since";
}

TEST_F(session_progress, progress_requests_that_are_too_many_are_confirmed) {
  open(create());
  send_all(std::vector(2'002, progress()));
  EXPECT_TRUE(take<begin_round>());
  EXPECT_TRUE(confirmed());
  nothing_more();
}

} // namespace
} // namespace troupe::watch
