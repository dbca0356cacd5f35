// Streams of requests and responses through the JSON gateway.

#include "test/actors/api/gateway/gateway_core_fixture.hpp"

#include <gmock/gmock.h>

namespace troupe::gateway {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;

TEST_F(gateway_core_test, each_object_of_a_stream_is_one_message) {
  auto out = post("/v3/watch", R"({"create_request":{"key":"YQ=="}} {"progress_request":{}})");
  EXPECT_THAT(kinds(out), ElementsAre(what::open, what::message, what::message, what::half_close));
  EXPECT_NE(out.calls[0].metadata, nullptr);
  EXPECT_EQ(out.calls[1].metadata, out.calls[0].metadata);
  etcdserverpb::WatchRequest request;
  ASSERT_TRUE(request.ParseFromString(std::string{out.calls[1].body.view()}));
  EXPECT_EQ(request.create_request().key(), "a");
  EXPECT_TRUE(out.responses.empty()) << "the answer begins with its first line";
  EXPECT_EQ(counted(rpc_method::watch_watch).received.value(), 2U);
}

TEST_F(gateway_core_test, each_message_of_an_answer_is_one_line) {
  auto call = post("/v3/watch", R"({"create_request":{"key":"YQ=="}})").calls.at(0);
  etcdserverpb::WatchResponse created;
  created.set_created(true);
  etcdserverpb::WatchResponse event;
  event.add_events()->mutable_kv()->set_key("a");
  auto out = on(rpc_answers{{part(call, created), part(call, event)}});
  ASSERT_EQ(out.responses.size(), 1U);
  EXPECT_EQ(out.responses[0].status, 200U);
  EXPECT_EQ(out.responses[0].content_type, "application/json");
  EXPECT_TRUE(out.responses[0].body_goes_on);
  ASSERT_EQ(out.parts.size(), 2U) << "there are clients that read a chunk as one object";
  EXPECT_EQ(out.parts[0].call, client);
  EXPECT_EQ(out.parts[0].bytes, "{\"result\":{\"created\":true}}\n");
  EXPECT_EQ(out.parts[1].bytes, "{\"result\":{\"events\":[{\"kv\":{\"key\":\"YQ==\"}}]}}\n");
  EXPECT_FALSE(out.parts[1].last);

  auto next = answer(part(call, event));
  EXPECT_TRUE(next.responses.empty());
  ASSERT_EQ(next.parts.size(), 1U);
  auto end = answer({.call = call.call, .ends = true, .message = {}, .tail = {}});
  ASSERT_EQ(end.parts.size(), 1U);
  EXPECT_EQ(end.parts[0].bytes, "");
  EXPECT_TRUE(end.parts[0].last);
  EXPECT_EQ(core.open_calls(), 0U);
  EXPECT_EQ(counted(rpc_method::watch_watch).sent.value(), 3U);
}

TEST_F(gateway_core_test, a_failure_within_a_stream_is_its_last_line) {
  auto call = watching();
  auto out = answer(refuse_with(call.call, errc::no_leader));
  EXPECT_TRUE(out.responses.empty());
  ASSERT_EQ(out.parts.size(), 1U);
  EXPECT_EQ(out.parts[0].bytes,
            "{\"error\":{\"code\":14,\"message\":\"etcdserver: no leader\"}}\n");
  EXPECT_TRUE(out.parts[0].last);
}

TEST_F(gateway_core_test, a_failure_before_the_first_line_has_a_status) {
  auto call = post("/v3/maintenance/snapshot", "{}").calls.at(0);
  EXPECT_EQ(call.kind, what::request);
  auto out = answer(refuse_with(call.call, errc::unimplemented));
  ASSERT_EQ(out.responses.size(), 1U);
  EXPECT_EQ(out.responses[0].status, 501U);
  EXPECT_EQ(out.responses[0].body, "{\"error\":{\"code\":12,\"message\":\"unimplemented\"}}\n");
  EXPECT_FALSE(out.responses[0].body_goes_on);
}

TEST_F(gateway_core_test, a_stream_without_messages_is_an_empty_answer) {
  auto asked = post("/v3/lease/keepalive", "");
  EXPECT_THAT(kinds(asked), ElementsAre(what::open, what::half_close));
  auto out = answer({.call = asked.calls[0].call, .ends = true, .message = {}, .tail = {}});
  ASSERT_EQ(out.responses.size(), 1U);
  EXPECT_EQ(out.responses[0].status, 200U);
  EXPECT_EQ(out.responses[0].body, "");
  EXPECT_FALSE(out.responses[0].body_goes_on);
}

TEST_F(gateway_core_test, requests_are_handed_on_as_they_arrive) {
  auto first = post("/v3/watch", R"({"create_request":{"key":"YQ=="}} {"create)", {}, client, true);
  EXPECT_THAT(kinds(first), ElementsAre(what::open, what::message));
  EXPECT_THAT(kinds(more(R"(_request":{"key":"Yg=="}})", false)), ElementsAre(what::message));
  EXPECT_THAT(kinds(more(" ", false)), ElementsAre());
  EXPECT_THAT(kinds(more("{}", true)), ElementsAre(what::message, what::half_close));
  EXPECT_THAT(kinds(more("{}", true)), ElementsAre());
  EXPECT_EQ(core.held_bytes(), 0U);
}

TEST_F(gateway_core_test, a_call_opens_with_its_first_request) {
  EXPECT_THAT(kinds(post("/v3/watch", "", {}, client, true)), ElementsAre());
  EXPECT_TRUE(on(http_event{.kind = http_event::what::gone, .call = client}).calls.empty());
  EXPECT_EQ(core.open_calls(), 0U);
}

TEST_F(gateway_core_test, a_stream_that_begins_badly_is_refused) {
  for (const char* body : {R"({"create_request":{"key")", "garbage", R"({"create_request":7})"}) {
    auto out = post("/v3/watch", body);
    EXPECT_TRUE(out.calls.empty()) << body;
    ASSERT_EQ(out.responses.size(), 1U) << body;
    EXPECT_EQ(out.responses[0].status, 400U);
    EXPECT_TRUE(
      out.responses[0].body.starts_with(R"({"code":3,"message":"Failed to decode request: )"))
      << out.responses[0].body;
    EXPECT_EQ(core.open_calls(), 0U);
  }
}

TEST_F(gateway_core_test, a_stream_that_goes_on_badly_keeps_what_it_has) {
  for (const char* rest : {"garbage", R"({"create_request":7})", "{", "[]"}) {
    auto out = post("/v3/watch", std::string{R"({"create_request":{"key":"YQ=="}})"} + rest);
    EXPECT_THAT(kinds(out), ElementsAre(what::open, what::message, what::half_close)) << rest;
    EXPECT_TRUE(out.responses.empty());
    on(http_event{.kind = http_event::what::gone, .call = client});
  }
}

TEST_F(gateway_core_test, only_some_requests_run_ahead_of_the_answers) {
  std::string ten;
  for (int i = 0; i < 10; ++i)
    ten += R"({"ID":"1"})";
  auto out = post("/v3/lease/keepalive", ten);
  ASSERT_EQ(out.calls.size(), 5U) << "open and four";
  EXPECT_EQ(core.held_bytes(), 60U);
  etcdserverpb::LeaseKeepAliveResponse alive;
  auto after = answer(part(out.calls[0], alive));
  EXPECT_EQ(after.calls.size(), 4U);
  EXPECT_THAT(kinds(answer(part(out.calls[0], alive))),
              ElementsAre(what::message, what::message, what::half_close));
  EXPECT_EQ(core.held_bytes(), 0U);
}

TEST_F(gateway_core_test, requests_taken_without_an_answer_make_room_for_others) {
  std::string six;
  for (int i = 0; i < 6; ++i)
    six += R"({"progress_request":{}})";
  auto out = post("/v3/watch", six);
  ASSERT_EQ(out.calls.size(), 5U) << "open and four";
  auto after = answer({.call = out.calls[0].call});
  EXPECT_THAT(kinds(after), ElementsAre(what::message, what::message, what::half_close));
  EXPECT_TRUE(after.responses.empty());
  EXPECT_TRUE(after.parts.empty());
}

TEST_F(gateway_core_test, what_a_stream_makes_us_keep_is_bounded) {
  post("/v3/watch", R"({"create_request":{"key":")" + std::string(1'500, 'A'), {}, client, true);
  EXPECT_GT(core.held_bytes(), 1'500U);
  auto out = more(std::string(500, 'A'), false);
  EXPECT_EQ(out.responses.at(0).status, 400U) << "the object is too large";
  EXPECT_EQ(core.held_bytes(), 0U);

  auto full = std::string(1'900, ' ');
  full[0] = '{';
  for (int i = 0; i < 2; ++i)
    post("/v3/watch", full, {}, {1, 50, i}, true);
  EXPECT_EQ(core.held_bytes(), 3'800U);
  EXPECT_EQ(post("/v3/watch", full, {}, client, true).responses.at(0).status, 429U);
  EXPECT_EQ(core.held_bytes(), 3'800U);
  EXPECT_EQ(core.open_calls(), 2U);
}

TEST_F(gateway_core_test, a_request_of_a_stream_above_the_limit_ends_it) {
  watching();
  on(http_event{.kind = http_event::what::gone, .call = client});
  post("/v3/watch", R"({"create_request":{"key":"YQ=="}})", {}, client, true);
  auto out = more(R"({"create_request":{"key":")" + std::string(1'400, 'A') + "\"}}", false);
  EXPECT_THAT(kinds(out), ElementsAre(what::cancel));
  EXPECT_EQ(out.responses.at(0).status, 429U);
  EXPECT_TRUE(out.responses.at(0).body.starts_with(R"({"error":{"code":8,)"));
}

TEST_F(gateway_core_test, a_client_that_has_read_asks_for_more) {
  auto call = watching();
  auto out = on(http_event{.kind = http_event::what::writable, .call = client});
  EXPECT_THAT(kinds(out), ElementsAre(what::writable));
  EXPECT_EQ(out.calls[0].call, call.call);
}

TEST_F(gateway_core_test, a_deadline_ends_a_stream_with_a_line) {
  auto call = post("/v3/watch", R"({"create_request":{"key":"YQ=="}})", {{"grpc-timeout", "1S"}});
  etcdserverpb::WatchResponse created;
  created.set_created(true);
  answer(part(call.calls.at(0), created));
  gateway_output out;
  core.on_tick(now + 1s, out);
  EXPECT_THAT(kinds(out), ElementsAre(what::cancel));
  ASSERT_EQ(out.parts.size(), 1U);
  EXPECT_EQ(out.parts[0].bytes,
            "{\"error\":{\"code\":4,\"message\":\"context deadline exceeded\"}}\n");
  EXPECT_TRUE(out.parts[0].last);
}

} // namespace
} // namespace troupe::gateway
