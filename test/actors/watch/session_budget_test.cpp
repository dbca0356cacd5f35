#include "test/actors/watch/session_fixture.hpp"
#include "test/support/fill_budget.hpp"

namespace troupe::watch {
namespace {

struct small_budget {
  std::shared_ptr<output_budget> budget = std::make_shared<output_budget>(1'600'000);
};

class budgeted_session : protected small_budget, public session_fixture {
protected:
  budgeted_session() : session_fixture({.max_stalled_checks = 2, .budget = budget}) {}

  /// A live watch with nothing unsent.
  enroll_watches::entry open_idle() {
    auto result = open(create());
    event(call_event::what::writable);
    out = {};
    return result;
  }
};

TEST_F(budgeted_session, queued_events_are_charged_until_the_stream_ends) {
  auto a = open_idle();
  deliver(a, 101, 300'000);
  out = {};
  deliver(a, 102, 10'000);
  EXPECT_FALSE(answer());
  EXPECT_GT(budget->used(), 10'000u);
  event(call_event::what::cancel);
  EXPECT_EQ(budget->used(), 0u);
}

TEST_F(budgeted_session, the_responses_of_several_revisions_are_one_bundle_and_are_charged) {
  const auto a = open_idle();
  WatchResponse one;
  one.add_events()->mutable_kv()->set_value(std::string(100, 'v'));
  std::string bytes;
  std::vector<revision_size> revisions;
  for (std::int64_t revision = 101; revision <= 200; ++revision) {
    bytes += one.SerializeAsString();
    revisions.push_back({revision, one.ByteSizeLong()});
  }
  core.on_delivery({.watch = a.watch,
                    .epoch = a.epoch,
                    .first = 101,
                    .events = 100,
                    .piece = {response_frame{a.watch, 200}, blob{bytes}, revisions},
                    .slot = a.slot},
                   out);
  EXPECT_GT(budget->used(), 2 * bytes.size()) << "the shared events, and the stream's copy";
  const auto sent = out.answers.take();
  EXPECT_EQ(sent.size(), 1U);
  std::int64_t revision = 100;
  for (const auto& each : unbundled(sent)) {
    WatchResponse response;
    ASSERT_TRUE(response.ParseFromString(std::string{each.message.view()}));
    EXPECT_EQ(response.header().revision(), ++revision);
    EXPECT_EQ(response.events_size(), 1);
  }
  EXPECT_EQ(revision, 200);
}

TEST_F(budgeted_session, under_pressure_a_stream_sends_ahead_only_its_share) {
  auto a = open_idle();
  const auto others = test::fill_budget(*budget, 900'000);
  counters->watches.streams.add(1'000);
  deliver(a, 101, 1'000);
  EXPECT_TRUE(answers().at(0).wants_writable);
  answers().clear();
  deliver(a, 102, 1'000);
  EXPECT_FALSE(answer());
  EXPECT_EQ(take<order_watcher>().value().order.kind, watch_order::what::pause);
  event(call_event::what::writable);
  EXPECT_EQ(take<order_watcher>().value().order.from, 102);
}

TEST_F(budgeted_session, an_event_without_room_is_read_again_when_there_is_room) {
  auto a = open_idle();
  const auto most = test::fill_budget(*budget, 1'200'000);
  auto rest = test::fill_budget(*budget, 150'000);
  deliver(a, 101, 100'000);
  EXPECT_EQ(budget->used(), 1'350'000u);
  EXPECT_TRUE(take<check_budget_later>());
  EXPECT_EQ(take<order_watcher>().value().order.kind, watch_order::what::pause);
  core.on_budget_check(out);
  EXPECT_TRUE(take<check_budget_later>());
  nothing_more();
  rest = {};
  core.on_budget_check(out);
  EXPECT_EQ(take<order_watcher>().value().order.from, 101);
  nothing_more();
}

TEST_F(budgeted_session, a_stalled_stream_ends_if_its_oversized_event_blocks_another) {
  auto a = open_idle();
  for (const auto revision : {101, 102}) {
    deliver(a, revision, 150'000);
    EXPECT_TRUE(answer());
  }
  deliver(a, 103, 2'000'000);
  EXPECT_GT(budget->oversized(), 2'000'000u);
  for (int i = 0; i < 5; ++i)
    core.on_budget_check(out);
  EXPECT_FALSE(out.over) << "no other response is waiting";
  EXPECT_FALSE(budget->has_room(2'000'000, output_priority::watch));
  core.on_budget_check(out);
  EXPECT_TRUE(out.over);
  EXPECT_EQ(answers().at(0).error, errc::too_many_requests);
  EXPECT_EQ(budget->oversized(), 0u);
}

} // namespace
} // namespace troupe::watch
