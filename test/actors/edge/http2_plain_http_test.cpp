// Plain HTTP requests on an HTTP/2 connection.

#include "test/actors/edge/http2_conversation.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::IsEmpty;
using testing::SizeIs;

constexpr auto gone = http_event::what::gone;
constexpr auto writable = http_event::what::writable;

TEST(http2_plain_http, dispatches_a_request_and_sends_its_response) {
  http2_conversation c;
  const auto id =
    c.request("POST", "/v3/kv/put?a=%20", "{}", true,
              {{"content-type", "application/json"}, {"host", "other"}, {"x-empty", ""}});
  auto request = c.take_requests().at(0);
  EXPECT_EQ(request.call, (call_id{7, 42, id}));
  EXPECT_EQ(request.method, "POST");
  EXPECT_EQ(request.path, "/v3/kv/put");
  EXPECT_EQ(request.query, "a=%20");
  EXPECT_EQ(request.host, "member:1");
  EXPECT_EQ(request.remote, "10.0.0.1:999");
  EXPECT_EQ(request.body.view(), "{}");
  EXPECT_FALSE(request.body_goes_on);
  EXPECT_THAT(request.headers, ElementsAre(http_header{"content-type", "application/json"},
                                           http_header{"x-empty", ""}));

  c.respond(id, "done");
  const auto& reply = c.peer.of(id);
  EXPECT_EQ(c.status(id), "200");
  EXPECT_EQ(reply.field("content-type"), "text/plain");
  EXPECT_EQ(reply.field("content-length"), "4");
  EXPECT_EQ(reply.field("date"), "Tue, 15 Nov 1994 08:12:31 GMT");
  EXPECT_EQ(reply.data, "done");
  EXPECT_THAT(reply.trailer, IsEmpty());
  EXPECT_TRUE(reply.closed);
  EXPECT_EQ(reply.error, 0U);
  EXPECT_THAT(c.out.http_events, IsEmpty());
  EXPECT_FALSE(c.link.is_grpc());
  request = {};
  EXPECT_EQ(c.link.buffered_bytes() + *c.shared.under_way + c.shared.output->used(), 0U);
}

TEST(http2_plain_http, mixes_concurrent_requests_and_grpc_calls) {
  http2_conversation c;
  const auto first = c.request("GET", "/health");
  const auto second = c.request("POST", "/v3/kv/range", "{}");
  const auto call = c.answer_next("/etcdserverpb.KV/Put", "put");
  EXPECT_THAT(c.take_requests(), SizeIs(2));
  c.respond(second, std::string(300'000, 'b'));
  EXPECT_FALSE(c.peer.of(first).closed);
  c.respond(first, "a");
  EXPECT_EQ(c.peer.of(first).data, "a");
  EXPECT_EQ(c.peer.of(second).data, std::string(300'000, 'b'));
  EXPECT_EQ(c.peer.of(call).data, framed("put"));
  EXPECT_EQ(c.peer.of(call).status(), "0");
  EXPECT_TRUE(c.link.is_grpc());
}

TEST(http2_plain_http, head_gets_the_length_without_the_body) {
  http2_conversation c;
  const auto id = c.request("HEAD", "/version");
  c.respond(id, "12345");
  EXPECT_EQ(c.peer.of(id).field("content-length"), "5");
  EXPECT_EQ(c.peer.of(id).data, "");
  EXPECT_TRUE(c.peer.of(id).closed);
  EXPECT_EQ(c.peer.of(id).error, 0U);
}

TEST(http2_plain_http, each_stream_has_its_own_cors_origin) {
  http2_conversation c;
  c.shared.http.origins = {"http://a"};
  const auto listed = c.request("GET", "/version", "", true, {{"origin", "http://a"}});
  const auto foreign = c.request("GET", "/version", "", true, {{"origin", "http://b"}});
  c.respond(listed, "");
  c.respond(foreign, "");
  EXPECT_EQ(c.peer.of(listed).field("access-control-allow-origin"), "http://a");
  EXPECT_EQ(c.peer.of(foreign).field("access-control-allow-origin"), "");
}

TEST(http2_plain_http, sends_100_continue) {
  http2_conversation c;
  const auto id = c.request("POST", "/v3/kv/put", "", false, {{"expect", "100-continue"}});
  EXPECT_EQ(c.status(id), "100");
  c.peer.send(id, "{}", true);
  c.run();
  c.respond(id, "done");
  EXPECT_EQ(c.status(id), "200");
  EXPECT_EQ(c.peer.of(id).data, "done");
}

TEST(http2_plain_http, streams_both_bodies) {
  http2_conversation c;
  const auto id = c.request("POST", "/v3/watch", "one", false);
  EXPECT_TRUE(c.take_requests().at(0).body_goes_on);
  EXPECT_EQ(c.take_body(), "one");
  c.respond(id, "", true);
  EXPECT_THAT(c.take_events(writable), SizeIs(1));
  c.part(id, "1");
  EXPECT_EQ(c.peer.of(id).data, "1");
  EXPECT_EQ(c.peer.of(id).field("content-length"), "");

  c.pass(1h);
  c.peer.send(id, "two", true);
  c.run();
  const auto rest = c.take_events(http_event::what::body).at(0);
  EXPECT_EQ(rest.body.view(), "two");
  EXPECT_TRUE(rest.last);
  c.part(id, "2");
  c.part(id, "", true);
  EXPECT_EQ(c.peer.of(id).data, "12");
  EXPECT_TRUE(c.peer.of(id).closed);
  EXPECT_THAT(c.take_events(gone), IsEmpty());
}

TEST(http2_plain_http, reports_writable_only_when_the_client_has_read) {
  http2_conversation c{{}, 1'000, false};
  const auto id = c.request("POST", "/v3/maintenance/snapshot");
  c.respond(id, std::string(100'000, 'x'), true);
  EXPECT_THAT(c.take_events(writable), IsEmpty());
  c.peer.open_window(id, 50'000);
  c.run();
  EXPECT_THAT(c.take_events(writable), SizeIs(1));
}

TEST(http2_plain_http, reset_and_lost_connection_cancel_requests) {
  http2_conversation c;
  const auto first = c.request("POST", "/v3/lock/lock", "{}");
  const auto second = c.request("POST", "/v3/watch", "{}", false);
  c.request("POST", "/v3/kv/put", "not dispatched", false);
  c.peer.reset(first);
  c.run();
  EXPECT_EQ(c.take_events(gone).at(0).call.stream, first);
  c.respond(first, "late");
  EXPECT_EQ(c.status(first), "");
  c.link.lost(c.out);
  const auto events = c.take_events(gone);
  ASSERT_THAT(events, SizeIs(1));
  EXPECT_EQ(events[0].call.stream, second);
}

TEST(http2_plain_http, drain_ends_streamed_requests_and_waits_for_others) {
  http2_conversation c;
  const auto begun = c.request("POST", "/v3/watch", "{}", false);
  const auto silent = c.request("POST", "/v3/watch", "", false);
  const auto unary = c.request("POST", "/v3/kv/put", "{}");
  c.respond(begun, "created", true);
  c.link.drain(c.now);
  c.run();
  c.pass(1s);
  c.pass(1s);
  EXPECT_THAT(c.take_events(gone), SizeIs(2));
  EXPECT_TRUE(c.peer.of(begun).closed);
  EXPECT_EQ(c.peer.of(begun).error, 0U);
  EXPECT_EQ(c.status(silent), "503");
  EXPECT_FALSE(c.link.finished());
  c.respond(unary, "done");
  EXPECT_EQ(c.peer.of(unary).data, "done");
  EXPECT_TRUE(c.link.finished());
}

TEST(http2_plain_http, closes_an_idle_connection_unless_it_carried_grpc) {
  http2_conversation c;
  const auto id = c.request("POST", "/v3/lock/lock", "{}");
  c.pass(10min);
  c.respond(id, "done");
  c.pass(74s);
  EXPECT_FALSE(c.link.finished());
  c.pass(1s);
  EXPECT_TRUE(c.link.finished());
  EXPECT_EQ(c.peer.goaways.at(0).first, 0U);
  EXPECT_THAT(c.shared.warnings, IsEmpty());

  http2_conversation mixed;
  mixed.respond(mixed.request("GET", "/health"), "ok");
  mixed.answer_next("/etcdserverpb.KV/Put", "put");
  mixed.pass(10min);
  EXPECT_FALSE(mixed.link.finished());
}

TEST(http2_plain_http, the_grpc_ping_policy_does_not_apply) {
  http2_conversation c;
  c.respond(c.request("GET", "/health"), "ok");
  for (int i = 0; i < 10; ++i) {
    c.peer.ping();
    c.run();
  }
  EXPECT_EQ(c.peer.ping_acks, 10U);
  EXPECT_FALSE(c.link.finished());
}

// -- limits

TEST(http2_plain_http, refuses_malformed_requests) {
  http2_conversation c{{.max_header_fields = 3}};
  const auto post = [&](const header_list& fields) {
    return c.status(c.request("POST", "/v3/kv/put", "{}", true, fields));
  };
  EXPECT_EQ(c.status(c.request("GET", "health")), "400");
  EXPECT_EQ(c.status(c.request("GET", "/a b")), "400");
  for (const auto* length : {"1", "3", "-2", "2x", ""})
    EXPECT_EQ(post({{"content-length", length}}), "400") << length;
  EXPECT_EQ(post({{"content-length", "3"}, {"content-length", "2"}}), "400");
  EXPECT_EQ(post(header_list(4, {"x", "y"})), "431");
  EXPECT_THAT(c.out.requests, IsEmpty());
  EXPECT_EQ(c.link.buffered_bytes(), 0U);
}

TEST(http2_plain_http, limits_the_body) {
  http2_conversation c{{.max_http_body_bytes = 200'000}};
  EXPECT_EQ(c.status(c.request("POST", "/v3/kv/put", "", false, {{"content-length", "200001"}})),
            "413");
  EXPECT_EQ(c.status(c.request("POST", "/v3/kv/put", std::string(200'001, 'x'))), "413");
  c.pass(1s);
  EXPECT_EQ(c.link.buffered_bytes(), 0U);
  c.request("POST", "/v3/kv/put", std::string(200'000, 'x'));
  EXPECT_EQ(c.take_requests().at(0).body.size(), 200'000U);
}

TEST(http2_plain_http, an_incomplete_body_times_out) {
  http2_conversation c;
  const auto id = c.request("POST", "/v3/kv/put", "{", false);
  c.pass(59s);
  EXPECT_EQ(c.status(id), "");
  c.pass(1s);
  EXPECT_EQ(c.status(id), "408");
  EXPECT_FALSE(c.peer.of(id).closed) << "curl needs time to read the response";
  c.pass(1s);
  EXPECT_EQ(c.link.open_calls(), 0U);
}

TEST(http2_plain_http, large_bodies_take_turns) {
  http2_conversation c{{.max_http_body_bytes = 500'000, .max_assembly_bytes = 600'000}};
  const auto first = c.request("POST", "/v3/kv/put", std::string(400'000, 'a'), false);
  c.request("POST", "/v3/kv/put", std::string(400'000, 'b'));
  EXPECT_THAT(c.out.requests, IsEmpty());
  EXPECT_LT(c.link.buffered_bytes(), 520'000U);
  c.peer.send(first, "", true);
  c.run();
  EXPECT_THAT(c.out.requests, SizeIs(2));
}

TEST(http2_plain_http, refuses_requests_over_the_request_budget) {
  http2_conversation c{{.max_partial_bytes = 30'000}};
  EXPECT_EQ(c.status(c.request("POST", "/v3/kv/put", std::string(40'000, 'x'), false)), "503");
  c.shared.max_requests = 25'000;
  EXPECT_EQ(c.status(c.request("POST", "/v3/kv/put", std::string(15'000, 'x'))), "");
  EXPECT_EQ(c.status(c.request("POST", "/v3/kv/put", std::string(15'000, 'x'))), "503");
  EXPECT_GE(*c.shared.under_way, 15'000U);
  EXPECT_LT(*c.shared.under_way, 16'000U) << "the refused request is not counted";
  c.out.requests.clear();
  EXPECT_EQ(*c.shared.under_way, 0U);
}

TEST(http2_plain_http, a_streamed_body_waits_for_responses) {
  http2_conversation c{{.max_unread_bytes = 100'000}};
  const auto id = c.request("POST", "/v3/watch", std::string(1'000'000, 'x'), false);
  EXPECT_LE(c.take_body().size(), 170'000U);
  c.respond(id, "", true);
  c.part(id, "1");
  EXPECT_GT(c.take_body().size(), 100'000U);
  c.pass(60s);
  EXPECT_THAT(c.take_events(gone), SizeIs(1));
  EXPECT_EQ(c.peer.of(id).error, std::uint32_t{NGHTTP2_INTERNAL_ERROR});
}

TEST(http2_plain_http, a_closed_window_resets_a_response_but_not_a_watch) {
  http2_conversation c{{}, 0, false};
  const auto range = c.request("POST", "/v3/kv/range", "{}");
  const auto watch = c.request("POST", "/v3/watch", "{}");
  c.pass(5min);
  c.respond(range, "unread");
  c.respond(watch, "unread", true);
  c.pass(59s);
  EXPECT_FALSE(c.peer.of(range).closed);
  c.pass(1s);
  EXPECT_EQ(c.peer.of(range).error, std::uint32_t{NGHTTP2_INTERNAL_ERROR});
  EXPECT_FALSE(c.peer.of(watch).closed);
}

TEST(http2_plain_http, resets_a_stream_with_too_much_unsent) {
  http2_conversation c{{.max_stream_unsent_bytes = 1'000}, 0, false};
  const auto id = c.request("POST", "/v3/watch", "{}");
  c.respond(id, std::string(2'000, 'x'), true);
  c.part(id, "more");
  EXPECT_THAT(c.take_events(gone), SizeIs(1));
  EXPECT_EQ(c.peer.of(id).error, std::uint32_t{NGHTTP2_INTERNAL_ERROR});
  EXPECT_EQ(c.shared.output->used(), 0U);
}

TEST(http2_plain_http, eviction_resets_only_the_stalled_stream) {
  http2_conversation c{{}, 0, false};
  const auto watch = c.request("POST", "/v3/watch", "{}");
  const auto other = c.request("POST", "/v3/lock/lock", "{}");
  c.respond(watch, std::string(10'000, 'x'), true);
  std::vector<output_holder> holders;
  c.link.list_output(holders, c.now);
  ASSERT_THAT(holders, SizeIs(1));
  EXPECT_EQ(holders[0].stream, watch);
  EXPECT_TRUE(holders[0].is_watch);
  EXPECT_GE(holders[0].bytes, 10'000U);
  c.link.evict(watch, c.now, c.out);
  EXPECT_EQ(c.shared.output->used(), 0U);
  c.run();
  EXPECT_THAT(c.take_events(gone), SizeIs(1));
  EXPECT_TRUE(c.peer.of(watch).closed);
  EXPECT_FALSE(c.peer.of(other).closed);
}

TEST(http2_plain_http, unread_responses_stay_near_the_output_budget) {
  const auto budget = std::make_shared<output_budget>(1'000'000);
  http2_conversation c{{}, 0, false};
  c.shared.output = budget;
  for (int i = 0; i < 100; ++i)
    c.request("POST", "/v3/kv/range", "{}");
  for (const auto& request : c.take_requests())
    c.respond(request.call.stream, std::string(50'000, 'x'));
  EXPECT_LT(budget->used(), 1'100'000U);
  EXPECT_EQ(c.status(199), "503");
  EXPECT_EQ(c.status(c.request("POST", "/v3/kv/range", "{}")), "503");
  c.request("GET", "/health");
  EXPECT_EQ(c.take_requests().at(0).path, "/health");
}

TEST(http2_plain_http, pages_wait_for_a_slot_that_a_reset_does_not_free) {
  http2_conversation c{{.max_page_requests = 2}};
  const auto first = c.request("GET", "/metrics");
  const auto second = c.request("GET", "/metrics");
  const auto third = c.request("GET", "/metrics");
  const auto fourth = c.request("GET", "/metrics");
  c.request("POST", "/v3/kv/put", "{}");
  EXPECT_THAT(c.take_requests(), SizeIs(3));
  c.peer.reset(first);
  c.run();
  EXPECT_THAT(c.take_requests(), IsEmpty());
  c.respond(first, "dropped");
  EXPECT_EQ(c.take_requests().at(0).call.stream, third);
  c.respond(second, "sent");
  EXPECT_EQ(c.take_requests().at(0).call.stream, fourth);
}

TEST(http2_plain_http, cve_2023_44487_rapid_reset_closes_the_connection) {
  http2_conversation c{{.reset_burst = 100, .resets_per_second = 1}};
  for (int i = 0; i < 10'000 && !c.link.finished(); ++i) {
    c.peer.reset(c.request("GET", "/metrics"));
    c.run();
  }
  EXPECT_TRUE(c.link.finished());
  EXPECT_THAT(c.out.requests, SizeIs(c.limits.max_page_requests));
}

TEST(http2_plain_http, cve_2023_45288_endless_headers_close_the_connection) {
  http2_conversation c;
  // HPACK for GET, http and "/", then accept-encoding over and over.
  c.link.receive(preface_and_settings() + frame(1, 0, 1, "\x82\x86\x84"), c.now, c.out);
  int frames = 0;
  for (; frames < 1'000 && !c.link.finished(); ++frames) {
    c.link.receive(frame(9, 0, 1, std::string(1'000, '\x90')), c.now, c.out);
    c.flush();
    ASSERT_LT(c.link.buffered_bytes(), 2 * c.limits.max_header_bytes);
  }
  EXPECT_LE(frames, 20);
  EXPECT_THAT(c.out.requests, IsEmpty());
}

} // namespace
} // namespace troupe::test
