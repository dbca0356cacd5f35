#include "test/actors/watch/session_fixture.hpp"

namespace troupe::watch {
namespace {

class session : public session_fixture {};

TEST_F(session, a_watch_is_created_at_the_revision_it_was_registered_at) {
  send(create());
  auto step = take<enroll_watches>();
  ASSERT_TRUE(step);
  ASSERT_EQ(step->watches.size(), 1u);
  EXPECT_EQ(step->watches[0].watch, 0);
  EXPECT_EQ(step->watches[0].interest.unpack(), (watch_interest{mvcc::key_range::of("k", "")}));
  EXPECT_TRUE(step->watches[0].registered);
  nothing_more();
  registered(100);
  auto x = answer();
  ASSERT_TRUE(x);
  EXPECT_EQ(x->header().cluster_id(), 11u);
  EXPECT_EQ(x->header().member_id(), 22u);
  EXPECT_EQ(x->header().revision(), 100);
  EXPECT_EQ(x->header().raft_term(), 7u);
  EXPECT_EQ(x->watch_id(), 0);
  EXPECT_TRUE(x->created());
  EXPECT_FALSE(x->canceled());
  nothing_more();
  EXPECT_EQ(counters->watches.watches.value(), 1);
}

TEST_F(session, what_comes_together_is_registered_together_and_answered_in_order) {
  auto empty_range = create();
  empty_range.mutable_create_request()->set_range_end("a");
  send_all({create(), empty_range, create(0, 77), create(-1), create()});
  auto step = take<enroll_watches>();
  ASSERT_TRUE(step);
  EXPECT_EQ(step->watches.size(), 3u);
  nothing_more();
  registered();
  std::vector<std::int64_t> ids;
  while (auto x = answer())
    ids.push_back(x->watch_id());
  EXPECT_EQ(ids, (std::vector<std::int64_t>{0, -1, 77, -1, 1}));
}

TEST_F(session, every_refusal_has_its_text) {
  open(create(0, 5));
  auto reversed = create();
  reversed.mutable_create_request()->set_range_end("a");
  auto refused = [&](const WatchRequest& request) {
    send(request);
    EXPECT_TRUE(take<enroll_watches>()->watches.empty()) << "asks for the revision alone";
    registered(101);
    auto x = answer();
    EXPECT_TRUE(x->created());
    EXPECT_TRUE(x->canceled());
    EXPECT_EQ(x->watch_id(), -1);
    EXPECT_EQ(x->header().revision(), 101);
    EXPECT_EQ(x->compact_revision(), 0);
    return x->cancel_reason();
  };
  EXPECT_EQ(refused(reversed), "mvcc: watcher range is empty");
  EXPECT_EQ(refused(create(0, 5)), "mvcc: duplicate watch ID provided on the WatchStream");
  EXPECT_EQ(refused(create(-1)), "etcdserver: mvcc: required revision has been compacted");
  EXPECT_EQ(core.watches(), 1u);
}

TEST_F(session, numbers_count_up_skip_what_is_in_use_and_never_come_back) {
  EXPECT_EQ(open(create(0, 1)).watch, 1);
  EXPECT_EQ(open(create()).watch, 0);
  EXPECT_EQ(open(create()).watch, 2) << "1 is in use";
  send(cancel(0));
  core.on_dropped(100, {}, out);
  out = {};
  EXPECT_EQ(open(create()).watch, 3);
  EXPECT_EQ(open(create(0, -9)).watch, -9) << "any number that is not 0";
}

TEST_F(session, the_interest_is_what_was_asked_for) {
  auto request = create();
  auto& x = *request.mutable_create_request();
  x.set_key("");
  x.set_range_end(std::string(1, '\0'));
  x.set_prev_kv(true);
  x.set_fragment(true);
  x.add_filters(etcdserverpb::WatchCreateRequest::NOPUT);
  auto opened = open(request);
  EXPECT_EQ(opened.interest.unpack().keys.begin, std::string(1, '\0'));
  EXPECT_FALSE(opened.interest.unpack().keys.end);
  EXPECT_FALSE(opened.interest.unpack().puts);
  EXPECT_TRUE(opened.interest.unpack().deletions);
  EXPECT_TRUE(opened.interest.unpack().previous);
  EXPECT_TRUE(opened.fragment);
}

TEST_F(session, a_cancelled_watch_is_dropped_and_then_answered) {
  auto x = open(create(0, 9));
  send(cancel(9));
  auto step = take<end_watches>();
  ASSERT_TRUE(step);
  EXPECT_TRUE(step->confirm);
  EXPECT_EQ(step->watches, (std::vector<end_watches::entry>{{x.slot, false}}));
  nothing_more();
  deliver(x, 105, 1);
  nothing_more();
  core.on_dropped(110, term_t{8}, out);
  auto message = answer();
  ASSERT_TRUE(message);
  EXPECT_EQ(message->watch_id(), 9);
  EXPECT_TRUE(message->canceled());
  EXPECT_FALSE(message->created());
  EXPECT_EQ(message->header().revision(), 110);
  EXPECT_EQ(message->cancel_reason(), "");
  EXPECT_EQ(counters->watches.watches.value(), 0);
}

TEST_F(session, drops_a_delivery_whose_slot_has_been_reused) {
  const auto canceled = open(create(0, 9));
  send(cancel(9));
  take<end_watches>();
  core.on_dropped(100, {}, out);
  ASSERT_EQ(open(create(0, 9)).slot, canceled.slot);
  deliver(canceled, 105, 1);
  nothing_more();
}

TEST_F(session, who_cancels_an_unknown_watch_hears_nothing) {
  open(create());
  send(cancel(5));
  EXPECT_TRUE(confirmed()) << "else its bytes would count for ever";
  send_all({WatchRequest{}, cancel(5)});
  EXPECT_TRUE(confirmed());
  event(call_event::what::half_close);
  nothing_more();
  EXPECT_FALSE(out.over);
}

TEST_F(session, what_has_no_answer_is_confirmed_by_the_next_one_if_that_is_to_come) {
  send_all({WatchRequest{}, create()});
  take<enroll_watches>();
  nothing_more();
  registered();
  EXPECT_TRUE(answer()->created());
  send(progress());
  take<begin_round>();
  send_all({cancel(5), cancel(0)});
  take<end_watches>();
  nothing_more();
  core.on_dropped(120, {}, out);
  EXPECT_TRUE(answer()->canceled());
  nothing_more();
}

TEST_F(session, a_number_is_free_again_once_cancelled_also_before_the_hub_has_answered) {
  send_all({create(50, 6), cancel(6), create(60, 6)});
  auto first = take<enroll_watches>()->watches.at(0);
  EXPECT_EQ(take<end_watches>()->watches, (std::vector<end_watches::entry>{{first.slot, false}}));
  auto second = take<enroll_watches>()->watches.at(0);
  registered();
  EXPECT_TRUE(answer()->created());
  nothing_more();
  core.on_dropped(100, {}, out);
  EXPECT_TRUE(answer()->canceled());
  nothing_more();
  registered();
  EXPECT_TRUE(answer()->created());
  EXPECT_EQ(take<order_watcher>()->order.from, 60);
  EXPECT_NE(first.epoch, second.epoch);
}

TEST_F(session, a_watch_of_the_past_starts_after_its_answer) {
  send(create(40));
  EXPECT_FALSE(take<enroll_watches>()->watches.at(0).registered);
  nothing_more();
  registered(100, 40);
  EXPECT_TRUE(answer()->created());
  auto step = take<order_watcher>();
  ASSERT_TRUE(step);
  EXPECT_EQ(step->order.kind, watch_order::what::resume);
  EXPECT_EQ(step->order.from, 40);
  EXPECT_EQ(counters->watches.slow_watches.value(), 1);
  core.on_notice({watch_notice::what::caught_up, 0, step->order.epoch}, out);
  EXPECT_EQ(counters->watches.slow_watches.value(), 0);
}

TEST_F(session, below_the_compacted_revision_a_watch_is_created_and_cancelled) {
  send(create(39));
  take<enroll_watches>();
  registered(100, 40);
  EXPECT_TRUE(answer()->created());
  auto x = answer();
  ASSERT_TRUE(x);
  EXPECT_TRUE(x->canceled());
  EXPECT_EQ(x->compact_revision(), 40);
  EXPECT_EQ(x->header().revision(), 0);
  EXPECT_EQ(x->watch_id(), 0);
  EXPECT_EQ(x->cancel_reason(), "");
  EXPECT_TRUE(take<end_watches>());
  EXPECT_EQ(core.watches(), 0u);
}

TEST_F(session, compaction_behind_a_watcher_that_reads_is_told_once) {
  auto x = open(create(50));
  auto epoch = take<order_watcher>()->order.epoch;
  core.on_notice({watch_notice::what::ended, x.watch, epoch, 80, errc::compacted}, out);
  EXPECT_EQ(answer()->compact_revision(), 80);
  EXPECT_FALSE(take<end_watches>()->confirm);
  core.on_notice({watch_notice::what::ended, x.watch, epoch, 80, errc::compacted}, out);
  nothing_more();
  EXPECT_EQ(counters->watches.slow_watches.value(), 0);
}

TEST_F(session, a_damaged_history_ends_the_stream_so_that_the_client_resumes_elsewhere) {
  const auto x = open(create(50));
  const auto epoch = take<order_watcher>()->order.epoch;
  core.on_notice({watch_notice::what::ended, x.watch, epoch, 0, errc::not_serving}, out);
  ASSERT_EQ(answers().size(), 1u);
  EXPECT_TRUE(answers()[0].ends);
  EXPECT_EQ(answers()[0].error, errc::not_serving);
  EXPECT_TRUE(out.over);
}

TEST_F(session, another_failure_of_the_history_cancels_only_its_watch) {
  open(create());
  const auto x = open(create(50));
  const auto epoch = take<order_watcher>()->order.epoch;
  core.on_notice({watch_notice::what::ended, x.watch, epoch, 0, errc::internal}, out);
  const auto response = answer();
  ASSERT_TRUE(response);
  EXPECT_EQ(response->watch_id(), x.watch);
  EXPECT_TRUE(response->canceled());
  EXPECT_TRUE(response->cancel_reason().starts_with("etcdserver: failed to read the event"));
  EXPECT_EQ(core.watches(), 1u);
  EXPECT_FALSE(out.over);
}

TEST_F(session, events_go_to_the_client) {
  auto x = open(create());
  deliver(x, 101, 10);
  EXPECT_EQ(answer()->events(0).kv().value().size(), 10u);
  EXPECT_EQ(counters->watches.events.value(), 1u);
}

TEST_F(session, what_is_no_request_ends_the_stream) {
  open(create());
  core.on({{call_event::what::message, stream, rpc_method::watch_watch, blob{std::string{"\x0a"}}}},
          out);
  ASSERT_EQ(answers().size(), 1u);
  EXPECT_TRUE(answers()[0].ends);
  EXPECT_EQ(answers()[0].error, errc::malformed_message);
  EXPECT_EQ(
    answers()[0].detail,
    "grpc: failed to unmarshal the received message: proto: cannot parse invalid wire-format data");
  EXPECT_TRUE(out.over);
  EXPECT_TRUE(take<end_watches>());
}

TEST_F(session, a_cancelled_stream_ends_its_watchers) {
  open(create());
  open(create(50));
  take<order_watcher>();
  send(create());
  take<enroll_watches>();
  event(call_event::what::cancel);
  EXPECT_TRUE(out.over);
  EXPECT_EQ(take<end_watches>()->watches.size(), 3u);
  registered();
  nothing_more();
  EXPECT_EQ(counters->watches.watches.value(), 0);
  EXPECT_EQ(counters->watches.slow_watches.value(), 0);
}

} // namespace
} // namespace troupe::watch
