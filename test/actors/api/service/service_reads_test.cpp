#include "test/actors/api/service/service_fixture.hpp"

namespace troupe::service {
namespace {

using namespace std::chrono_literals;

struct service_reads_test : service_fixture {};

TEST_F(service_reads_test, linearizable_reads_share_a_round_and_run_at_its_index) {
  auto first = call(rpc_method::kv_range, range("a"));
  ASSERT_TRUE(first.to_confirm);
  EXPECT_TRUE(first.points.empty());
  service_output out;
  core.on(read_index_reply{.round = first.to_confirm->round, .index = {6}}, start, out);
  EXPECT_TRUE(out.points.empty());
  core.on(applied{.upto = {{2}, {6}}}, out);
  ASSERT_EQ(out.points.size(), 1u);
  EXPECT_EQ(out.points[0].call.stream, 1);
}

TEST_F(service_reads_test, serializable_read_needs_no_round) {
  auto request = range("a");
  request.set_serializable(true);
  auto out = call(rpc_method::kv_range, request);
  EXPECT_FALSE(out.to_confirm);
  EXPECT_EQ(out.points.size(), 1u);
}

TEST_F(service_reads_test, reads_of_many_keys_go_to_the_reader_of_lists) {
  auto request = range("a");
  request.set_range_end("b");
  request.set_serializable(true);
  auto out = call(rpc_method::kv_range, request);
  EXPECT_TRUE(out.points.empty());
  EXPECT_EQ(out.lists.size(), 1u);
}

TEST_F(service_reads_test, reads_wait_for_a_leader_as_long_as_their_time_allows) {
  auto first = call(rpc_method::kv_range, range("a"));
  service_output out;
  core.on(read_index_reply{.round = first.to_confirm->round, .error = errc::not_leader}, start,
          out);
  EXPECT_TRUE(out.answers.empty());
  EXPECT_FALSE(out.to_confirm) << "a refusal is not asked again at once";
  core.on_tick(start + 1s, out);
  EXPECT_TRUE(out.to_confirm);
  service_output late;
  core.on_tick(start + 7s, late);
  ASSERT_EQ(late.answers.size(), 1u);
  EXPECT_EQ(late.answers[0].error, errc::timeout);
  EXPECT_FALSE(out.retried_round);
  EXPECT_EQ(late.retried_round, out.to_confirm->round);
  EXPECT_EQ(late.reads_without_index, 1u);
}

TEST_F(service_reads_test, reads_of_a_round_outlast_its_leader) {
  auto first = call(rpc_method::kv_range, range("a"));
  service_output out;
  core.on(read_index_reply{.round = first.to_confirm->round, .error = errc::leader_changed}, start,
          out);
  EXPECT_TRUE(out.answers.empty());
  EXPECT_TRUE(hear({.term = {3}, .leader = {9}}).to_confirm);
}

TEST_F(service_reads_test, read_may_wait_for_its_reader_as_long_as_its_client_does) {
  auto request = range("a");
  request.set_serializable(true);
  const auto last_begin = [&](time_point client_waits_until) {
    service_output out;
    core.on({{{.call = {.stream = 1},
               .method = rpc_method::kv_range,
               .body = blob{request.SerializeAsString()},
               .deadline = client_waits_until}}},
            start, out);
    return out.points.at(0).deadline;
  };
  EXPECT_EQ(last_begin(start + 1s), start + 1s);
  EXPECT_EQ(last_begin(start + 1h), start + 1h);
  EXPECT_EQ(last_begin(time_point::max()), start + 1min);
}

TEST_F(service_reads_test, read_only_transaction_is_not_proposed) {
  etcdserverpb::TxnRequest request;
  *request.add_success()->mutable_request_range() = range("a");
  auto out = call(rpc_method::kv_txn, request);
  EXPECT_TRUE(out.to_propose.empty());
  EXPECT_TRUE(out.to_confirm);
  *request.add_success()->mutable_request_put() = put("b");
  EXPECT_EQ(call(rpc_method::kv_txn, request).to_propose.size(), 1u);
}

TEST_F(service_reads_test, waiting_reads_are_bounded) {
  service_core bounded{{.max_waiting_reads = 1}, {{{2}, {5}}, {{2}, {5}}}};
  service_output out;
  call_event event{.call = {.stream = 1},
                   .method = rpc_method::kv_range,
                   .body = blob{range("a").SerializeAsString()}};
  bounded.on({{event, event}}, start, out);
  ASSERT_EQ(out.answers.size(), 1u);
  EXPECT_EQ(out.answers[0].error, errc::too_many_requests);
}

TEST_F(service_reads_test, cancelled_stream_never_reaches_a_reader) {
  etcdserverpb::RangeRequest request = range("a");
  request.set_range_end("z");
  call_event ask{.call = {.stream = 1},
                 .method = rpc_method::kv_range_stream,
                 .body = blob{request.SerializeAsString()}};
  call_event cancel{
    .kind = call_event::what::cancel, .call = {.stream = 1}, .method = rpc_method::kv_range_stream};
  service_output out;
  core.on({{ask, cancel}}, start, out);
  ASSERT_FALSE(out.to_confirm) << "nobody waits for a round";
  EXPECT_TRUE(out.lists.empty());
  EXPECT_TRUE(out.stream_events.empty());
}

TEST_F(service_reads_test, stream_that_runs_is_cancelled_at_its_reader) {
  call_event cancel{
    .kind = call_event::what::cancel, .call = {.stream = 1}, .method = rpc_method::kv_range_stream};
  service_output out;
  core.on({{cancel}}, start, out);
  ASSERT_EQ(out.stream_events.size(), 1u);
  EXPECT_TRUE(out.stream_events[0].cancelled);
}

TEST_F(service_reads_test, snapshot_is_of_this_member_and_waits_for_nobody) {
  call_event ask{.call = {.stream = 1}, .method = rpc_method::maintenance_snapshot};
  service_output out;
  core.on({{ask}}, start, out);
  EXPECT_FALSE(out.to_confirm) << "no read round";
  ASSERT_EQ(out.lists.size(), 1u) << "it takes long";
  EXPECT_EQ(out.lists[0].method, rpc_method::maintenance_snapshot);
  for (auto kind : {call_event::what::writable, call_event::what::cancel}) {
    out = {};
    core.on({{{.kind = kind, .call = {.stream = 1}, .method = rpc_method::maintenance_snapshot}}},
            start, out);
    ASSERT_EQ(out.stream_events.size(), 1u);
    EXPECT_EQ(out.stream_events[0].cancelled, kind == call_event::what::cancel);
  }
}

TEST_F(service_reads_test, hashes_run_where_lists_do_and_end_with_their_clients) {
  auto out = call(rpc_method::maintenance_hash_kv, etcdserverpb::HashKVRequest{});
  ASSERT_EQ(out.lists.size(), 1u);
  EXPECT_EQ(out.lists[0].deadline, time_point::max()) << "it takes as long as it takes";
  service_output gone;
  core.on({{{.kind = call_event::what::cancel,
             .call = out.lists[0].call,
             .method = rpc_method::maintenance_hash_kv}}},
          start, gone);
  ASSERT_EQ(gone.stream_events.size(), 1u);
  EXPECT_TRUE(gone.stream_events[0].cancelled);
}

} // namespace
} // namespace troupe::service
