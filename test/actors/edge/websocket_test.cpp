// WebSocket framing, limits and backpressure. gateway/websocket_test.py covers the handshake's
// rules and the calls, with a client library.

#include "actors/edge/protocol/websocket_upgrade.hpp"
#include "actors/edge/sockets/connection.hpp"

#include <algorithm>
#include <chrono>
#include <gtest/gtest.h>
#include <random>
#include <string>
#include <utility>
#include <vector>

namespace troupe::test {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;

/// A client's frame. `first` is its first byte: the final bit and the opcode.
std::string masked_frame(int first, std::string_view payload) {
  const std::string mask = "\x01\x80\xfe\x7f";
  auto result = websocket_text_header(payload.size()) + mask;
  result[0] = static_cast<char>(first);
  result[1] = static_cast<char>(result[1] | 0x80);
  for (std::size_t i = 0; i < payload.size(); ++i)
    result += static_cast<char>(payload[i] ^ mask[i % 4]);
  return result;
}

/// A connection that has been upgraded. `early` arrives together with the handshake.
struct open_websocket {
  explicit open_websocket(const std::string& early = {}) {
    receive("GET /v3/watch HTTP/1.1\r\nHost: h\r\nConnection: keep-alive, Upgrade\r\n"
            "Upgrade: WebSocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: a2V5\r\n\r\n"
            + early);
    auto& request = out.requests.at(0);
    call = request.call;
    EXPECT_TRUE(is_websocket_upgrade(request));
    link.answer(upgrade_to_websocket(request, shared.http), now, 0);
    EXPECT_TRUE(written().starts_with("HTTP/1.1 101 Switching Protocols\r\n"));
  }

  void receive(std::string_view bytes) {
    link.receive(bytes, now, out);
  }

  void send(std::string line) {
    link.answer(http_response{.call = call, .body_goes_on = true}, now, 0);
    link.answer(http_body_part{call, std::move(line)}, now, out);
  }

  void pass(std::chrono::nanoseconds time) {
    now += time;
    if (link.next_check() <= now)
      link.check(now, out);
  }

  std::string written() {
    std::vector<char> bytes;
    while (link.wants_write())
      link.write(bytes, bytes.size() + 10'000, now, out);
    return {bytes.begin(), bytes.end()};
  }

  std::string body() const {
    std::string result;
    for (const auto& event : out.http_events)
      result += event.body.view();
    return result;
  }

  bool has_reported(http_event::what kind) const {
    return std::ranges::count(out.http_events, kind, &http_event::kind) > 0;
  }

  void expect_closed(int status) {
    const auto frame = written();
    ASSERT_GE(frame.size(), 4U);
    EXPECT_EQ(frame[0], '\x88');
    EXPECT_EQ(static_cast<unsigned char>(frame[2]) * 256 + static_cast<unsigned char>(frame[3]),
              status);
    EXPECT_TRUE(has_reported(http_event::what::gone));
    EXPECT_TRUE(link.finished());
    EXPECT_EQ(shared.requests, 0U);
  }

  connection_limits limits{.max_http_body_bytes = 100'000, .max_unread_bytes = 80'000};
  time_point now{1h};
  heard out;
  edge_shared shared;
  connection link{limits, shared, {.edge = 7, .connection = 42}, "10.0.0.1:999", now};
  call_id call;
};

TEST(websocket, assembles_messages_however_their_bytes_arrive) {
  const std::string medium(126, 'm');
  const std::string large(70'000, 'l');
  const auto bytes = masked_frame(0x01, "a\xc3") + masked_frame(0x8a, "") + masked_frame(0x00, "")
                     + masked_frame(0x80, "\xa9") + masked_frame(0x81, medium)
                     + masked_frame(0x82, large);
  const auto expected = "early\na\xc3\xa9\n" + medium + "\n" + large + "\n";
  for (const std::size_t step : {1U, 7U, 100'000U}) {
    open_websocket socket{masked_frame(0x81, "early")};
    EXPECT_EQ(socket.body(), "early\n");
    for (std::size_t at = 0; at < bytes.size(); at += step) {
      socket.receive(std::string_view{bytes}.substr(at, step));
      ASSERT_FALSE(socket.link.wants_pause());
    }
    EXPECT_EQ(socket.body(), expected);
    socket.pass(24h);
    EXPECT_FALSE(socket.link.finished());
  }
}

TEST(websocket, sends_each_line_as_a_message_with_the_shortest_length) {
  open_websocket socket;
  for (const auto& [size, header] : {std::pair{125U, "\x81\x7d"s},
                                     {126U, "\x81\x7e\0\x7e"s},
                                     {65'535U, "\x81\x7e\xff\xff"s},
                                     {65'536U, "\x81\x7f\0\0\0\0\0\1\0\0"s}}) {
    socket.send(std::string(size, 'x') + "\n");
    EXPECT_EQ(socket.written(), header + std::string(size, 'x'));
  }
}

TEST(websocket, closes_with_a_status_that_names_the_fault) {
  const std::string half(50'001, 'x');
  for (const auto& [bytes, status] :
       {std::pair{masked_frame(0x88, ""), 1000},
        {"\x81\1x"s, 1002},
        {masked_frame(0xc1, "x"), 1002},
        {masked_frame(0x83, "x"), 1002},
        {masked_frame(0x80, "x"), 1002},
        {masked_frame(0x01, "x") + masked_frame(0x81, "x"), 1002},
        {masked_frame(0x09, "x"), 1002},
        {masked_frame(0x89, std::string(126, 'x')), 1002},
        {masked_frame(0x81, "\xff"), 1007},
        {"\x81" + std::string(9, '\xff'), 1009},
        {masked_frame(0x01, half) + masked_frame(0x80, half), 1009}}) {
    open_websocket socket;
    socket.receive(bytes + masked_frame(0x81, "late"));
    socket.expect_closed(status);
    EXPECT_EQ(socket.body(), "");
    EXPECT_EQ(socket.shared.warnings.size(), status == 1000 ? 0U : 1U);
  }
}

TEST(websocket, keeps_one_pong_for_a_client_that_does_not_read) {
  open_websocket socket;
  for (int i = 0; i < 1'000; ++i)
    socket.receive(masked_frame(0x89, std::to_string(i)));
  EXPECT_EQ(socket.written(), "\x8a\3"s + "999");
}

TEST(websocket, an_unfinished_message_times_out_although_events_are_sent) {
  open_websocket socket;
  socket.receive(masked_frame(0x01, "x"));
  socket.pass(59s);
  socket.receive(masked_frame(0x00, "x"));
  socket.send("event\n");
  socket.written();
  socket.pass(1s);
  socket.expect_closed(1008);
}

TEST(websocket, is_not_read_while_too_many_requests_have_no_response) {
  open_websocket socket;
  socket.receive(masked_frame(0x81, std::string(90'000, 'x')));
  EXPECT_TRUE(socket.link.wants_pause());
  socket.send("response\n");
  EXPECT_FALSE(socket.link.wants_pause());
}

TEST(websocket, unsent_messages_are_charged_and_hold_back_the_producer) {
  open_websocket socket;
  socket.send(std::string(200'000, 'x'));
  std::vector<char> some;
  socket.link.write(some, 1'000, socket.now, socket.out);
  EXPECT_GE(socket.shared.output->used(), 199'000U);
  EXPECT_FALSE(socket.has_reported(http_event::what::writable));
  socket.written();
  EXPECT_TRUE(socket.has_reported(http_event::what::writable));
  EXPECT_EQ(socket.shared.output->used(), 0U);
}

TEST(websocket, is_closed_when_the_edge_holds_too_many_requests) {
  const auto whole = masked_frame(0x81, std::string(5'000, 'x'));
  for (const auto& bytes : {whole, whole.substr(0, 4'000)}) {
    open_websocket socket;
    socket.shared.max_requests = 1'000;
    socket.receive(bytes);
    socket.expect_closed(1013);
  }
}

TEST(websocket, mutated_frames_leave_no_bytes_behind) {
  const auto valid = masked_frame(0x01, "ab") + masked_frame(0x89, "p") + masked_frame(0x80, "c")
                     + masked_frame(0x82, std::string(126, 'x'));
  for (unsigned seed = 0; seed < 2'000; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random{seed};
    auto bytes = valid;
    for (int i = 0; i < 3; ++i)
      bytes[random() % 32] = static_cast<char>(random());
    open_websocket socket;
    socket.receive(bytes);
    socket.pass(socket.limits.body_timeout);
    const auto reply = socket.written();
    EXPECT_EQ(socket.link.finished(), socket.has_reported(http_event::what::gone));
    EXPECT_TRUE(!socket.link.finished() || reply.starts_with('\x88'));
    EXPECT_EQ(socket.shared.requests, 0U);
  }
}

} // namespace
} // namespace troupe::test
