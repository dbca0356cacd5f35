#include "test/actors/watch/session_fixture.hpp"

namespace troupe::watch {
namespace {

class session_progress : public session_fixture {
protected:
  /// The hub answers the session's question with `published`.
  void point(std::int64_t published) {
    core.on_progress_point(take<begin_round>().value().round, published, {}, out);
  }

  /// The client asks for progress, and the hub names `published`.
  void ask(std::int64_t published) {
    send(progress());
    point(published);
  }

  /// The hub reports to its followers.
  void push(std::int64_t published) {
    core.on_progress_point(0, published, {}, out);
  }

  /// Opens a watch with a start revision, which is live at once.
  enroll_watches::entry open_at(std::int64_t start) {
    auto x = open(create(start));
    x.epoch = take<order_watcher>().value().order.epoch;
    core.on_notice({.kind = watch_notice::what::caught_up, .watch = x.watch, .epoch = x.epoch},
                   out);
    return x;
  }
};

// Checklist 74: progress at R only behind the events up to R.
TEST_F(session_progress, progress_follows_the_events_and_wakes_no_watcher) {
  open(create());
  auto b = open(create());
  send(progress());
  deliver(b, 119, 1);
  point(120);
  EXPECT_EQ(answer()->events_size(), 1);
  auto x = answer();
  ASSERT_TRUE(x);
  EXPECT_EQ(x->watch_id(), -1);
  EXPECT_EQ(x->header().revision(), 120);
  EXPECT_EQ(x->events_size(), 0);
  EXPECT_FALSE(x->created() || x->canceled());
  nothing_more();
}

// The answer that says created has named a later revision.
TEST_F(session_progress, a_watch_created_meanwhile_makes_for_another_round) {
  open(create());
  send_all({progress(), create()});
  const auto round = take<begin_round>()->round;
  take<enroll_watches>();
  registered(125);
  EXPECT_TRUE(answer()->created());
  core.on_progress_point(round, 120, {}, out);
  EXPECT_TRUE(answers().empty());
  point(125);
  EXPECT_EQ(answer()->header().revision(), 125);
  nothing_more();
}

// It has read up to where the hub was when it registered.
TEST_F(session_progress, a_watch_that_catches_up_meanwhile_makes_for_another_round) {
  const auto a = open_at(100);
  deliver(a, 130, 1);
  EXPECT_EQ(answer()->header().revision(), 130);
  push(120);
  ask(120);
  EXPECT_TRUE(answers().empty());
  EXPECT_TRUE(take<begin_round>());
}

TEST_F(session_progress, a_watch_from_the_future_on_keeps_the_whole_stream_silent) {
  open(create());
  const auto future = open_at(1'000);
  ask(120);
  EXPECT_TRUE(confirmed());
  push(121);
  nothing_more();
  send(cancel(future.watch));
  take<end_watches>();
  push(122);
  EXPECT_EQ(answer()->header().revision(), 122);
}

TEST_F(session_progress, one_watcher_behind_keeps_the_whole_stream_silent) {
  const auto a = open(create());
  open(create());
  core.on_notice(
    {.kind = watch_notice::what::fell_behind, .watch = a.watch, .epoch = a.epoch, .revision = 110},
    out);
  take<order_watcher>();
  ask(120);
  EXPECT_TRUE(confirmed());
  push(121);
  nothing_more();
}

TEST_F(session_progress, without_watches_a_progress_request_has_no_answer) {
  ask(120);
  EXPECT_TRUE(confirmed());
  send(create());
  take<enroll_watches>();
  push(121);
  nothing_more();
}

TEST_F(session_progress, each_progress_request_has_an_answer_and_rounds_do_not_overlap) {
  open(create());
  send_all({progress(), progress(), progress()});
  EXPECT_EQ(out.steps.size(), 1U);
  point(120);
  EXPECT_TRUE(answer());
  EXPECT_FALSE(answer());
  point(121);
  EXPECT_TRUE(answer());
  EXPECT_TRUE(answer());
  nothing_more();
}

TEST_F(session_progress, an_unrequested_report_is_sent_only_if_it_is_news) {
  const auto a = open(create());
  ask(120);
  answer();
  push(120);
  nothing_more();
  push(121);
  EXPECT_EQ(answer()->watch_id(), -1);
  deliver(a, 122, 1);
  answer();
  push(122);
  nothing_more();
  open(create());
  deliver(a, 123, 1);
  answer();
  push(123);
  EXPECT_EQ(answer()->header().revision(), 123) << "news for the other watch";
}

TEST_F(session_progress, no_unrequested_report_precedes_the_response_to_a_request) {
  open(create());
  send(progress());
  push(120);
  EXPECT_TRUE(answers().empty());
  point(121);
  EXPECT_EQ(answer()->header().revision(), 121);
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
  point(120);
  auto x = answer();
  ASSERT_TRUE(x);
  EXPECT_EQ(x->watch_id(), quiet.watch);
  EXPECT_EQ(x->header().revision(), 120);
  nothing_more();
  core.on_progress_due(out);
  point(130);
  EXPECT_EQ(answers().size(), 2u) << "the other was quiet since";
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
