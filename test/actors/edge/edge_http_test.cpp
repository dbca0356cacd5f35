#include "test/actors/edge/edge_fixture.hpp"

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::test;

namespace {

struct edge_http_test : edge_fixture {};

TEST_F(edge_http_test, http_requests_go_to_the_pages) {
  start();
  auto a = connect(10);
  offer(a, "GET /health?x=y HTTP/1.1\r\nHost: h\r\n\r\n");
  settle();
  ASSERT_EQ(seen->requests.size(), 1u);
  EXPECT_EQ(seen->requests[0].path, "/health");
  http_response response{.call = seen->requests[0].call};
  response.body = "healthy";
  caf::anon_send(edge, std::move(response));
  settle();
  EXPECT_TRUE(taken_from(a).ends_with("\r\n\r\nhealthy"));
}

TEST_F(edge_http_test, without_pages_nothing_is_found) {
  caf::anon_send_exit(pages, caf::exit_reason::kill);
  pages = nullptr;
  start();
  auto a = connect(10);
  offer(a, "GET /health HTTP/1.1\r\nHost: h\r\n\r\n");
  settle();
  EXPECT_TRUE(taken_from(a).starts_with("HTTP/1.1 404 "));
  pages = system.spawn(record_requests, seen);
}

TEST_F(edge_http_test, an_answer_in_parts_goes_out_as_it_comes_and_its_end_is_told) {
  start();
  auto handle = connect(10);
  offer(handle, "POST /v3/watch HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n"
                "2\r\n{}\r\n");
  settle();
  EXPECT_TRUE(seen->requests.empty());
  ASSERT_EQ(seen->gateway_requests.size(), 1u);
  auto call = seen->gateway_requests[0].call;
  EXPECT_EQ(call.edge, 3u);
  EXPECT_EQ(seen->gateway_requests[0].body.view(), "{}");
  http_response response{.call = call};
  response.body_goes_on = true;
  caf::anon_send(edge, response);
  caf::anon_send(edge, http_body_parts{{{call, "one", false}, {call, "two", false}}});
  settle();
  EXPECT_TRUE(taken_from(handle).ends_with("\r\n\r\n3\r\none\r\n3\r\ntwo\r\n"));
  offer(handle, "1\r\n \r\n");
  settle();
  ASSERT_FALSE(seen->gateway_events.empty());
  EXPECT_EQ(seen->gateway_events.front().kind, http_event::what::writable);
  EXPECT_EQ(seen->gateway_events.back().kind, http_event::what::body);
  EXPECT_EQ(seen->gateway_events.back().body.view(), " ");
  // Silence is no reason to end it.
  pass(200s);
  EXPECT_EQ(counters->connections_open.get(), 1u);
  mpx.impl_ptr(handle)->io_failure(&mpx, caf::io::network::operation::read);
  settle();
  EXPECT_EQ(seen->gateway_events.back().kind, http_event::what::gone);
  EXPECT_EQ(seen->gateway_events.back().call, call);
  // What still comes for it is dropped.
  caf::anon_send(edge, http_body_parts{{{call, "three", true}}});
  settle();
}

TEST_F(edge_http_test, a_client_that_takes_nothing_of_a_stream_is_cut_off) {
  start();
  auto handle = connect(10);
  offer(handle, "POST /v3/watch HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n");
  settle();
  auto call = seen->gateway_requests.at(0).call;
  http_response response{.call = call};
  response.body_goes_on = true;
  caf::anon_send(edge, response);
  caf::anon_send(edge, http_body_parts{{{call, std::string(200'000, 'x'), false}}});
  settle();
  pass(299s);
  EXPECT_EQ(counters->connections_cut.get(), 0u);
  pass(2s);
  EXPECT_EQ(counters->connections_cut.get(), 1u);
  EXPECT_EQ(seen->gateway_events.back().kind, http_event::what::gone);
}

TEST_F(edge_http_test, what_the_header_decides_is_answered_by_the_edge) {
  config.http.hosts = {"a.example"};
  config.http.origins = {"http://b:1"};
  start();
  auto handle = connect(10);
  auto ask = [&](const std::string& text) {
    offer(handle, text);
    settle();
    return taken_from(handle);
  };
  EXPECT_TRUE(ask("OPTIONS /v3/kv/put HTTP/1.1\r\nHost: a.example:1\r\nOrigin: http://b:1\r\n\r\n")
                .starts_with("HTTP/1.1 200 OK\r\nAccess-Control-Allow-Headers: "));
  auto refused = ask("GET /health HTTP/1.1\r\nHost: evil.com\r\nOrigin: http://b:1\r\n\r\n");
  EXPECT_TRUE(refused.starts_with("HTTP/1.1 421 Misdirected Request\r\n"));
  EXPECT_EQ(refused.find("Access-Control"), refused.npos);
  EXPECT_TRUE(seen->requests.empty());
  EXPECT_TRUE(seen->gateway_requests.empty());
  EXPECT_EQ(ask("GET /health HTTP/1.1\r\nHost: a.example\r\n\r\n"), "");
  EXPECT_EQ(seen->requests.size(), 1u);
}

TEST_F(edge_http_test, who_asks_on_and_on_over_http1_and_takes_nothing_is_cut_off) {
  start();
  auto a = connect(10);
  for (int i = 0; i < 1'000; ++i)
    offer(a, "GET /health HTTP/1.1\r\nHost: h\r\n\r\n");
  settle();
  for (std::size_t answered = 0; answered < seen->requests.size(); ++answered) {
    http_response response{.call = seen->requests[answered].call};
    response.body.assign(20'000, 'b');
    caf::anon_send(edge, std::move(response));
    settle();
  }
  EXPECT_LE(seen->requests.size(), 3u);
  EXPECT_LE(mpx.output_buffer(a).size(), config.write_chunk_bytes);
  pass(299s);
  EXPECT_EQ(counters->connections_cut.get(), 0u);
  pass(2s);
  EXPECT_EQ(counters->connections_cut.get(), 1u);
  EXPECT_TRUE(mpx.stopped_reading(a));
}

} // namespace
