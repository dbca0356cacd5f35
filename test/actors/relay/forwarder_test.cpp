#include "actors/relay/forwarder.hpp"
#include "test/actors/relay/upstream_fixture.hpp"

namespace troupe::relays {
namespace {

using event_kind = call_event::what;

struct forwarder_test : testing::Test {
  forwarder_test() {
    upstream.loop->run();
    start({});
  }

  void start(forwarder_config config) {
    subject = std::make_shared<forwarder>(
      callers, *upstream.monitor, std::move(config),
      forwarder_handlers{
        .on_header = [this](const auto& header) { noted_revision = header.revision(); },
        .on_compaction = [this](std::int64_t revision) { compacted = revision; },
        .send =
          [this](std::vector<rpc_answer>&& more) {
            answers.insert(answers.end(), more.begin(), more.end());
          }});
  }

  void send(event_kind kind, rpc_method method, std::int32_t stream, const std::string& body = {}) {
    subject->on({{.kind = kind,
                  .call = {0, 1, stream},
                  .method = method,
                  .body = blob{body},
                  .metadata = std::make_shared<call_metadata>(metadata),
                  .deadline = deadline}});
  }

  void request(rpc_method method, std::int32_t stream, const std::string& body = {}) {
    send(event_kind::request, method, stream, body);
    upstream.loop->run();
  }

  scripted_upstream upstream{2};
  clients::connection callers{upstream.loop,
                              upstream.monitor->make_channels(upstream_identity::anonymous),
                              {.ride_out_outages = false}};
  std::shared_ptr<forwarder> subject;
  call_metadata metadata;
  time_point deadline = time_point::max();
  std::vector<rpc_answer> answers;
  std::int64_t noted_revision = 0;
  std::int64_t compacted = 0;
};

TEST_F(forwarder_test, every_method_carries_the_callers_metadata_and_disables_the_certificate) {
  metadata = {.token = "t", .require_leader = true, .relay_path = other_id};
  deadline = upstream.loop->now() + 5s;
  std::int32_t stream = 0;
  for (const auto& shape : rpc_shapes()) {
    if (shape.method == rpc_method::watch_watch || shape.service == "grpc.health.v1.Health")
      continue;
    send(shape.client_stream ? event_kind::open : event_kind::request, shape.method, ++stream);
    const auto call =
      (shape.server_stream ? upstream.servers[0]->streams : upstream.calls()).back();
    EXPECT_EQ(call->headers.method, shape.method);
    EXPECT_EQ(call->headers.token, "t");
    EXPECT_EQ(call->headers.deadline, deadline);
    EXPECT_TRUE(call->headers.require_leader);
    EXPECT_THAT(call->headers.metadata,
                testing::ElementsAre(testing::Pair("troupe-relay-path", other_id),
                                     testing::Pair("troupe-relay-path", own_id),
                                     testing::Key("grpcgateway-accept")));
    send(event_kind::cancel, shape.method, stream);
    EXPECT_TRUE(call->canceled) << shape.name;
  }
}

TEST_F(forwarder_test, write_of_unknown_outcome_is_not_repeated_and_keeps_its_status) {
  request(rpc_method::kv_put, 1);
  upstream.servers[0]->disconnect();
  upstream.loop->advance(30s);
  EXPECT_THAT(upstream.calls(1), testing::IsEmpty());
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_EQ(answers[0].grpc_status, static_cast<int>(grpc_code::unavailable));
  EXPECT_EQ(answers[0].detail, clients::fake::broken_connection().message);
}

TEST_F(forwarder_test, passes_on_no_status_that_makes_clientv3_repeat_a_sent_write) {
  for (const auto code : {grpc_code::canceled, grpc_code::deadline_exceeded}) {
    answers.clear();
    request(rpc_method::kv_put, 1);
    upstream.calls().back()->end({.code = code});
    upstream.loop->run();
    EXPECT_EQ(answers.at(0).error, errc::timeout);
    EXPECT_EQ(answers.at(0).grpc_status, 0);
  }
}

TEST_F(forwarder_test, reports_the_revision_and_the_compaction_of_a_response) {
  etcdserverpb::CompactionRequest compact;
  compact.set_revision(7);
  request(rpc_method::kv_compact, 1, compact.SerializeAsString());
  etcdserverpb::CompactionResponse response;
  response.mutable_header()->set_revision(9);
  upstream.calls().at(0)->respond(response);
  upstream.loop->run();
  EXPECT_EQ(noted_revision, 9);
  EXPECT_EQ(compacted, 7);
  EXPECT_EQ(answers.at(0).message.view(), response.SerializeAsString());
  EXPECT_FALSE(answers.at(0).only_read);
}

TEST_F(forwarder_test, rejects_calls_beyond_its_memory_without_sending_them) {
  start({.max_held_bytes = 100'000});
  const std::string body(40'000, 'x');
  for (const auto stream : {1, 2, 3})
    request(rpc_method::kv_put, stream, body);
  EXPECT_EQ(upstream.calls().size(), 2U);
  EXPECT_EQ(answers.at(0).error, errc::too_many_requests);
  send(event_kind::cancel, rpc_method::kv_put, 1);
  request(rpc_method::kv_put, 4, body);
  EXPECT_EQ(upstream.calls().size(), 3U);
}

TEST_F(forwarder_test, long_lived_calls_leave_upstream_streams_for_other_calls) {
  start({.max_long_lived_calls = 2});
  for (const auto stream : {1, 2, 3})
    request(rpc_method::lock_lock, stream);
  EXPECT_EQ(upstream.calls().size(), 2U);
  EXPECT_EQ(answers.at(0).error, errc::too_many_requests);
  request(rpc_method::lock_unlock, 4);
  EXPECT_EQ(upstream.calls().size(), 3U);
  send(event_kind::cancel, rpc_method::lock_lock, 1);
  request(rpc_method::lock_lock, 5);
  EXPECT_EQ(upstream.calls().size(), 4U);
}

TEST_F(forwarder_test, large_list_responses_lower_the_concurrency_of_lists_only) {
  start({.max_response_bytes = 1 << 20});
  etcdserverpb::RangeRequest list;
  list.set_range_end("z");
  for (std::int32_t stream = 1; stream <= 20; ++stream)
    request(rpc_method::kv_range, stream, list.SerializeAsString());
  const auto first = upstream.calls();
  ASSERT_EQ(first.size(), 8U);
  etcdserverpb::RangeResponse large;
  large.add_kvs()->set_value(std::string(1 << 20, 'x'));
  for (const auto& call : first)
    call->respond(large);
  upstream.loop->run();
  EXPECT_EQ(upstream.calls().size(), 9U);
  EXPECT_TRUE(answers.at(0).only_read);
  request(rpc_method::kv_put, 21);
  EXPECT_EQ(upstream.calls().back()->headers.method, rpc_method::kv_put);
}

TEST_F(forwarder_test, waiting_calls_fail_together_when_no_endpoint_is_reachable) {
  for (auto* server : upstream.servers)
    server->disconnect();
  for (std::int32_t stream = 1; stream <= 30; ++stream)
    request(rpc_method::maintenance_snapshot, stream);
  upstream.loop->advance(6s);
  ASSERT_EQ(answers.size(), 30U);
  EXPECT_EQ(answers.back().detail, "relay: no upstream endpoint is reachable: connection refused");

  metadata.require_leader = true;
  request(rpc_method::kv_put, 31);
  EXPECT_EQ(answers.back().error, errc::no_leader);
}

TEST_F(forwarder_test, stream_waits_for_the_client_to_read) {
  request(rpc_method::maintenance_snapshot, 1);
  const auto stream = upstream.servers[0]->streams.at(0);
  for (int i = 0; i < 3; ++i)
    stream->respond(blob{std::string(100'000, 'x')});
  stream->end({});
  for (std::size_t read = 1; read < 3; ++read) {
    upstream.loop->run();
    ASSERT_EQ(answers.size(), read);
    EXPECT_TRUE(answers.back().wants_writable);
    send(event_kind::writable, rpc_method::maintenance_snapshot, 1);
  }
  upstream.loop->run();
  ASSERT_EQ(answers.size(), 4U);
  EXPECT_TRUE(answers.back().ends);
  EXPECT_EQ(answers.back().error, errc::none);
}

TEST_F(forwarder_test, stream_ends_when_its_unwritten_requests_exceed_the_memory) {
  start({.max_held_bytes = 100'000});
  send(event_kind::open, rpc_method::lease_keep_alive, 1);
  for (int i = 0; i < 2000; ++i)
    send(event_kind::message, rpc_method::lease_keep_alive, 1, "id");
  upstream.loop->run();
  ASSERT_EQ(answers.size(), 1U);
  EXPECT_EQ(answers[0].error, errc::too_many_requests);
  EXPECT_TRUE(upstream.servers[0]->streams.at(0)->canceled);
}

TEST(forwarded_stream, holds_responses_back_while_many_requests_are_unwritten) {
  clients::fake::manual_loop loop;
  clients::fake::scripted_channel channel{loop};
  forwarded_stream stream{{}, channel.open({}, {})};
  std::vector<rpc_answer> out;
  for (int i = 0; i < 1000; ++i)
    stream.write(blob{"request"});
  stream.on_response(blob{"response"}, out);
  EXPECT_THAT(out, testing::IsEmpty());
  for (int i = 0; i < 1000; ++i)
    stream.on_written(out);
  EXPECT_EQ(out.size(), 1U);
  EXPECT_EQ(stream.held_bytes(), 0U);
}

} // namespace
} // namespace troupe::relays
