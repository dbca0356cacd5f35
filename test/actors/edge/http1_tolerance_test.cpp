// HTTP/1 as people type it, the limits of that tolerance, and clients that half-close.

#include "actors/edge/sockets/connection.hpp"
#include "actors/grpc/url_text.hpp"

#include <chrono>
#include <gtest/gtest.h>
#include <string>
#include <utility>

using namespace std::chrono_literals;
using namespace troupe;

namespace {

/// One connection that receives `bytes` in pieces of `piece_size`.
struct typed_session {
  explicit typed_session(std::string_view bytes, std::size_t piece_size = 1'000'000) {
    shared.http.gateway_prefixes = {"/v3/"};
    for (std::size_t at = 0; at < bytes.size(); at += piece_size)
      link.receive(bytes.substr(at, piece_size), now, out);
  }

  std::string written() {
    std::vector<char> bytes;
    while (link.wants_write())
      link.write(bytes, bytes.size() + 1'000, now, out);
    return {bytes.begin(), bytes.end()};
  }

  std::string respond(bool streamed = false) {
    link.answer({.call = out.requests.back().call, .body = "ok", .body_goes_on = streamed}, now, 0);
    return written();
  }

  void pass(std::chrono::nanoseconds time) {
    now += time;
    if (link.next_check() <= now)
      link.check(now, out);
  }

  bool is_gone() const {
    return !out.http_events.empty() && out.http_events.back().kind == http_event::what::gone;
  }

  connection_limits limits;
  time_point now{1h};
  heard out;
  edge_shared shared;
  connection link{limits, shared, {}, "10.0.0.1:999", now};
};

TEST(http1_tolerance, accepts_variations_of_one_request) {
  for (const std::string_view bytes : {
         "POST /a?q HTTP/1.1\nHost: h\nContent-Length: 2\n\n\r\n",
         "\r\n\n\r\nPOST /a?q HTTP/1.1\r\nHost: h\r\nContent-Length: 2\r\n\r\n\r\n\n",
         "POST /a?q HTTP/1.2\r\nhOsT:h\r\ncontent-LENGTH: \t2 \r\n\r\n\r\n",
         "POST /a?q HTTP/1.1\nHost: h\nTransfer-Encoding: chunked\n\n2;x=y\r\n\r\n\r\n0\r\n\r\n",
         "POST HTTPS://h/a?q HTTP/1.1\nHost: other\nContent-Length: 2\n\n\r\n",
         "POST /%61?q HTTP/1.1\nHost: h\nContent-Length: 2\nContent-Length: 2\n\n\r\n",
         "POST /a?q HTTP/1.1\nHost: h\nConnection: keep alive;\nContent-Length: 2\n\n\r\n",
       })
    for (std::size_t piece_size = 1; piece_size <= bytes.size(); ++piece_size) {
      SCOPED_TRACE(testing::Message() << bytes << " in pieces of " << piece_size);
      typed_session session{bytes, piece_size};
      ASSERT_EQ(session.out.requests.size(), 1U);
      const auto request = session.out.requests[0];
      ASSERT_EQ(request.host + request.path + "?" + request.query, "h/a?q");
      ASSERT_EQ(request.body.view(), "\r\n");
      ASSERT_TRUE(session.respond().ends_with("ok"));
      ASSERT_FALSE(session.link.finished());
    }
}

TEST(http1_tolerance, closes_after_an_ambiguous_head) {
  for (const std::string head :
       {"GET / HTTP/1.1\r\nHost: h\r\n\n", "GET / HTTP/1.1\r\nHost: h\nA: b\r\n\r\n",
        "GET / HTTP/1.1\r\nHost: h\r\n Content-Length: 27\r\n\r\n"}) {
    typed_session session{head + "GET / HTTP/1.1\r\nHost: h\r\n\r\n"};
    ASSERT_EQ(session.out.requests.size(), 1U) << head;
    EXPECT_NE(session.respond().find("Connection: close"), std::string::npos) << head;
    EXPECT_EQ(session.out.requests.size(), 1U) << head;
    EXPECT_TRUE(session.link.finished()) << head;
  }
}

TEST(http1_tolerance, refuses_ambiguous_framing) {
  const std::string post = "POST / HTTP/1.1\r\nHost: h\r\n";
  const auto chunked = post + "Transfer-Encoding: chunked\r\n\r\n";
  for (const auto& bytes : {
         post + "A: b\nContent-Length: 2\r\n\r\n{}",
         post + "A: b\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
         post + "A: b\rContent-Length: 2\r\n\r\n{}",
         post + "Content-Length : 2\r\n\r\n{}",
         post + "Content-Length:\r\n 2\r\n\r\n{}",
         post + "Content-Length: 2, 3\r\n\r\n{}",
         post + "Content-Length: +2\r\n\r\n{}",
         post + "Transfer-Encoding:\r\n chunked\r\n\r\n0\r\n\r\n",
         post + "Transfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n0\r\n\r\n",
         std::string{"POST / HTTP/1.1\nHost: h\nContent-Length: 2\nContent-Length: 3\n\n{}"},
         chunked + "2\n{}\n0\n\n",
         chunked + "2\n{}\r\n0\r\n\r\n",
         chunked + "2\r\n{}\n0\r\n\r\n",
         chunked + "2\r\n{}\r\n0\r\n\n",
         chunked + "2\r\n{}\r\n0\r\nA: b\n\r\n\r\n",
         chunked + "2;a\n{}\r\n{}\r\n0\r\n\r\n",
         chunked + "2;a=\"\n\"\r\n{}\r\n0\r\n\r\n",
       })
    for (const std::size_t piece_size : {std::size_t{1}, bytes.size()}) {
      typed_session session{bytes, piece_size};
      EXPECT_TRUE(session.written().starts_with("HTTP/1.1 400 ")) << bytes;
      EXPECT_TRUE(session.out.requests.empty()) << bytes;
      EXPECT_TRUE(session.link.finished()) << bytes;
    }
}

TEST(http1_tolerance, blank_lines_count_toward_the_header_limit) {
  EXPECT_TRUE(typed_session{std::string(70'000, '\n')}.written().starts_with("HTTP/1.1 431 "));
}

TEST(http1_tolerance, names_a_missing_host) {
  EXPECT_TRUE(typed_session{"GET / HTTP/1.1\n\n"}.written().ends_with("Host header"));
}

TEST(http1_tolerance, sends_continue_only_to_version_1_1) {
  const std::string fields = "\nHost: h\nExpect: 100-Continue\nContent-Length: 2\n\n";
  EXPECT_EQ(typed_session{"PUT / HTTP/1.1" + fields}.written(), "HTTP/1.1 100 Continue\r\n\r\n");
  EXPECT_EQ(typed_session{"PUT / HTTP/1.0" + fields}.written(), "");
}

TEST(http1_half_close, answers_pipelined_requests_however_long_they_take) {
  typed_session session{"GET /1 HTTP/1.1\nHost: h\n\nGET /2 HTTP/1.1\nHost: h\n\n\n"};
  EXPECT_TRUE(session.link.end_input(session.now));
  for (const auto* path : {"/1", "/2"}) {
    EXPECT_FALSE(session.link.finished());
    session.pass(1h);
    EXPECT_EQ(session.out.requests.back().path, path);
    EXPECT_TRUE(session.respond().ends_with("\r\n\r\nok"));
  }
  EXPECT_TRUE(session.link.finished());
}

TEST(http1_half_close, refuses_a_truncated_request) {
  typed_session session{"PUT / HTTP/1.0\nContent-Length: 3\n\n{}"};
  session.link.end_input(session.now);
  EXPECT_TRUE(session.written().ends_with("400 Bad Request: the request is incomplete"));
  EXPECT_TRUE(session.out.requests.empty());
  EXPECT_TRUE(session.link.finished());
}

TEST(http1_half_close, probes_with_the_start_of_a_lock_response) {
  typed_session session{"POST /v3/lock/lock HTTP/1.0\n\n"};
  session.link.end_input(session.now);
  session.link.end_input(session.now);
  EXPECT_EQ(session.written(), "HTTP/1.");
  EXPECT_TRUE(session.respond().starts_with("0 200 OK\r\n"));
}

TEST(http1_half_close, ends_a_lock_wait) {
  typed_session session{"POST /v3/lock/lock HTTP/1.0\n\n"};
  session.link.end_input(session.now);
  const auto start = session.written();
  session.pass(session.limits.half_close_timeout);
  EXPECT_TRUE(session.is_gone());
  EXPECT_TRUE((start + session.written()).starts_with("HTTP/1.1 503 "));
  EXPECT_TRUE(session.link.finished());
}

TEST(http1_half_close, ends_a_stream_only_when_it_is_idle) {
  typed_session session{"GET /stream HTTP/1.1\nHost: h\n\n"};
  session.link.end_input(session.now);
  session.respond(true);
  const auto call = session.out.requests[0].call;
  session.link.answer(http_body_part{call, "unsent"}, session.now, session.out);
  session.pass(10s);
  EXPECT_EQ(session.written(), "6\r\nunsent\r\n");
  EXPECT_FALSE(session.is_gone());
  session.pass(session.limits.half_close_timeout);
  EXPECT_TRUE(session.is_gone());
  EXPECT_EQ(session.written(), "0\r\n\r\n");
  EXPECT_TRUE(session.link.finished());
}

TEST(url_path, decodes_only_unreserved_characters_and_only_once) {
  EXPECT_EQ(decode_unreserved("/%68e%6c%2F%2541%20%7E"), "/hel%2F%2541%20~");
  for (const auto* malformed : {"/%%34%31", "/%61%4", "/%", "/%-1", "/%4g"})
    EXPECT_EQ(decode_unreserved(malformed), malformed);
}

TEST(url_path, redirects_to_the_clean_path_on_the_same_host) {
  const auto location = [](const char* path, const char* query = "") {
    const auto response = redirect_to_clean_path({.path = path, .query = query});
    return response ? response->headers.at(0).second : "none";
  };
  EXPECT_EQ(location("//v3//kv/put", "a=//"), "/v3/kv/put?a=//");
  EXPECT_EQ(location("/../a/.././health"), "/health");
  EXPECT_EQ(location("///example.com/"), "/example.com/");
  for (const auto* path : {"/health", "/.hidden", "//\\example.com", "/v2/keys//a", "*"})
    EXPECT_EQ(location(path), "none") << path;
}

} // namespace
