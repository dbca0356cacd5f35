#include "actors/client/transport/grpc_session.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <nghttp2/nghttp2.h>
#include <random>

namespace troupe::clients {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre, testing::IsEmpty;

/// Plays the server with handwritten frames. Call N gets the stream 2N - 1 if none is skipped.
class grpc_session_test : public testing::Test {
protected:
  using fields = std::vector<std::pair<std::string, std::string>>;

  static std::string big_endian(std::size_t number, int bytes = 4) {
    std::string result;
    while (bytes-- > 0)
      result += static_cast<char>(number >> (8 * bytes));
    return result;
  }

  static std::string frame(int type, int stream, const std::string& body = "", int flags = 0) {
    return big_endian(body.size(), 3) + big_endian(type, 1) + big_endian(flags, 1)
           + big_endian(stream) + body;
  }

  static std::string headers(int stream, const fields& all, int flags = 0) {
    std::string block;
    for (const auto& [name, value] : all)
      block += big_endian(name.size(), 2) + name + big_endian(value.size(), 1) + value;
    return frame(NGHTTP2_HEADERS, stream, block, flags | NGHTTP2_FLAG_END_HEADERS);
  }

  static std::string head(int stream) {
    return headers(stream, {{":status", "200"}, {"content-type", "application/grpc"}});
  }

  static std::string message(int stream, const std::string& text) {
    return frame(NGHTTP2_DATA, stream, big_endian(text.size(), 5) + text);
  }

  static std::string trailers(int stream, const fields& all = {{"grpc-status", "0"}}) {
    return headers(stream, all, NGHTTP2_FLAG_END_STREAM);
  }

  static std::string stream_limit(int count) {
    return frame(NGHTTP2_SETTINGS, 0,
                 big_endian(NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, 2) + big_endian(count));
  }

  void connect(const grpc_options& options = {}) {
    session.emplace(dial::address{"host", "1"}, options);
    calls = 0;
    session->on_connected(now);
    session->send(now);
  }

  void establish(const grpc_options& options = {}) {
    connect(options);
    EXPECT_THAT(serve(stream_limit(3)), ElementsAre("ready"));
  }

  void start_calls(int count = 1) {
    while (count-- > 0)
      session->call(grpc_call_id{++calls}, {}, blob{"request"});
    flush();
  }

  void flush() {
    for (auto bytes = session->send(now); !bytes.empty();) {
      const auto at = [&](int index) { return static_cast<std::uint8_t>(bytes[index]); };
      ++sent[at(3)];
      bytes.remove_prefix(9 + (at(1) << 8 | at(2)));
    }
  }

  /// Passes `bytes` one at a time. Returns the events, with the end of a call as "CALL: CODE".
  std::vector<std::string> serve(const std::string& bytes = "") {
    for (const char& byte : bytes)
      session->receive({&byte, 1}, now);
    flush();
    std::vector<std::string> result;
    for (const auto& event : session->take_events()) {
      using kind = grpc_event::kind;
      status = event.status ? *event.status : call_status{};
      if (event.what == kind::ended)
        result.push_back(std::to_string(static_cast<int>(event.call)) + ": "
                         + std::to_string(static_cast<int>(status.code))
                         + (status.not_executed ? " not executed" : ""));
      else if (event.what == kind::message)
        result.push_back(event.message);
      else
        result.emplace_back(event.what == kind::ready ? "ready" : "unusable");
      if (event.what == kind::unusable)
        cause = event.cause;
    }
    return result;
  }

  std::vector<std::string> pass(std::chrono::seconds span) {
    session->tick(now += span);
    return serve();
  }

  std::optional<grpc_session> session;
  time_point now;
  std::uint64_t calls = 0;
  /// The number of the client's frames, by type.
  std::map<int, int> sent;
  /// Of the last event.
  call_status status;
  session_end cause = session_end::other;
};

TEST_F(grpc_session_test, sends_no_call_before_the_settings_of_the_server) {
  connect();
  start_calls();
  EXPECT_THAT(pass(1s), IsEmpty());
  EXPECT_THAT(pass(1s), ElementsAre("unusable", "1: 14 not executed"));
  EXPECT_EQ(sent[NGHTTP2_HEADERS], 0);
}

TEST_F(grpc_session_test, lost_connection_leaves_only_sent_calls_in_doubt) {
  establish();
  start_calls(4);
  session->on_disconnected();
  start_calls();
  EXPECT_THAT(serve(), ElementsAre("unusable", "4: 14 not executed", "1: 14", "2: 14", "3: 14",
                                   "5: 14 not executed"));
}

TEST_F(grpc_session_test, waiting_call_starts_when_a_stream_ends_or_is_canceled) {
  establish();
  start_calls(7);
  session->cancel(grpc_call_id{4});
  EXPECT_THAT(serve(head(1) + message(1, "a") + trailers(1)), ElementsAre("a", "1: 0"));
  EXPECT_EQ(sent[NGHTTP2_HEADERS], 4);
  EXPECT_EQ(sent[NGHTTP2_RST_STREAM], 0);
  session->cancel(grpc_call_id{2});
  EXPECT_THAT(serve(head(3) + message(3, "late")), IsEmpty());
  EXPECT_EQ(sent[NGHTTP2_HEADERS], 5);
  EXPECT_EQ(sent[NGHTTP2_RST_STREAM], 1);
  EXPECT_THAT(serve(head(7) + trailers(7)), ElementsAre("5: 0"));
}

TEST_F(grpc_session_test, goaway_refuses_later_streams_and_lets_earlier_ones_complete) {
  establish();
  start_calls(2);
  EXPECT_THAT(serve(frame(NGHTTP2_GOAWAY, 0, big_endian(1) + big_endian(11) + "too_many_pings")),
              ElementsAre("unusable", "2: 14 not executed"));
  EXPECT_EQ(cause, session_end::too_many_pings);
  EXPECT_THAT(serve(head(1) + message(1, "a") + trailers(1)), ElementsAre("a", "1: 0"));
  EXPECT_TRUE(session->closed());
}

TEST_F(grpc_session_test, only_a_refused_stream_without_a_response_was_not_executed) {
  establish();
  start_calls(3);
  const auto reset = [](int stream, int code) {
    return frame(NGHTTP2_RST_STREAM, stream, big_endian(code));
  };
  EXPECT_THAT(serve(reset(1, NGHTTP2_REFUSED_STREAM) + head(3) + reset(3, NGHTTP2_REFUSED_STREAM)
                    + reset(5, NGHTTP2_NO_ERROR)),
              ElementsAre("1: 14 not executed", "2: 14", "3: 13"));
}

TEST_F(grpc_session_test, malformed_response_fails_only_its_call) {
  for (const auto& [response, expected] : fields{
         {headers(1, {{":status", "503"}}) + frame(NGHTTP2_DATA, 1, "<html>"), "1: 14"},
         {headers(1, {{":status", "200"}, {"content-type", "text/html"}}), "1: 2"},
         {head(1) + frame(NGHTTP2_DATA, 1, "", NGHTTP2_FLAG_END_STREAM), "1: 13"},
         {head(1) + trailers(1, {{"grpc-status", ""}}), "1: 2"},
         {head(1) + trailers(1, {{"grpc-status", "256"}}), "1: 2"},
         {head(1) + frame(NGHTTP2_DATA, 1, big_endian(2, 5) + "a") + trailers(1), "1: 13"},
         {head(1) + frame(NGHTTP2_DATA, 1, "\1" + big_endian(1) + "a"), "1: 13"},
       }) {
    establish();
    start_calls(2);
    EXPECT_THAT(serve(response + head(3) + trailers(3)), ElementsAre(expected, "2: 0"));
  }
}

TEST_F(grpc_session_test, decodes_the_status_message) {
  establish();
  start_calls();
  serve(head(1) + trailers(1, {{"grpc-status", "3"}, {"grpc-message", "a+b%0A%25 "}}));
  EXPECT_EQ(status.message, "a+b\n% ");
}

TEST_F(grpc_session_test, oversized_response_does_not_read_as_a_refused_request) {
  establish({.max_receive_bytes = 2});
  start_calls();
  EXPECT_THAT(serve(head(1) + message(1, "abc")), ElementsAre("1: 8"));
  EXPECT_EQ(status.message, "Received message larger than max (3 vs. 2)");
}

TEST_F(grpc_session_test, refuses_oversized_metadata_and_keeps_the_connection) {
  establish();
  session->open(grpc_call_id{++calls}, {.token = std::string(100'000, 't')});
  start_calls();
  EXPECT_THAT(serve(head(1) + trailers(1)), ElementsAre("1: 3 not executed", "2: 0"));
}

TEST_F(grpc_session_test, pings_only_during_calls_and_closes_a_silent_connection) {
  establish({.keepalive_time = 1s});
  EXPECT_EQ(session->next_tick(), time_point::max());
  start_calls();
  pass(9s);
  EXPECT_EQ(sent[NGHTTP2_PING], 0);
  pass(1s);
  serve(frame(NGHTTP2_PING, 0, big_endian(0, 8), NGHTTP2_FLAG_ACK));
  EXPECT_THAT(pass(10s), IsEmpty());
  EXPECT_EQ(sent[NGHTTP2_PING], 2);
  EXPECT_THAT(pass(5s), IsEmpty());
  EXPECT_THAT(pass(1s), ElementsAre("unusable", "1: 14"));
}

TEST_F(grpc_session_test, refills_the_window_only_for_a_stream_that_is_read) {
  establish({.stream_window_bytes = 100, .read_ahead_bytes = 0});
  serve(frame(NGHTTP2_SETTINGS, 0, "", NGHTTP2_FLAG_ACK));
  start_calls();
  serve(head(1) + message(1, "a") + message(1, std::string(80, 'b')));
  EXPECT_EQ(sent[NGHTTP2_WINDOW_UPDATE], 0);
  session->acknowledge(grpc_call_id{1}, grpc_session::read_cost(1) + grpc_session::read_cost(80));
  flush();
  EXPECT_EQ(sent[NGHTTP2_WINDOW_UPDATE], 1);
}

TEST_F(grpc_session_test, reports_a_server_without_http2) {
  connect();
  EXPECT_THAT(serve("HTTP/1.1 400 Bad Request\r\n\r\n"), ElementsAre("unusable"));
  EXPECT_EQ(status.connection_problem, "host:1: the server did not respond with HTTP/2");
}

TEST_F(grpc_session_test, each_call_ends_once_whatever_the_server_sends) {
  for (unsigned seed = 0; seed < 1000; ++seed) {
    std::mt19937 random{seed};
    auto bytes = head(1) + head(3) + message(3, "a") + message(1, "b") + trailers(1)
                 + frame(NGHTTP2_GOAWAY, 0, big_endian(3) + big_endian(0)) + trailers(3);
    bytes[random() % bytes.size()] = static_cast<char>(random() % 10);
    establish();
    start_calls(4);
    session->receive(bytes, now);
    flush();
    session->on_disconnected();
    ASSERT_EQ(
      std::ranges::count(session->take_events(), grpc_event::kind::ended, &grpc_event::what), 4)
      << "seed " << seed;
  }
}

} // namespace
} // namespace troupe::clients
