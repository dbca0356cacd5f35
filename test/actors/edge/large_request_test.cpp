// The flow-control windows and buffers that a connection gives to large requests.

#include "actors/grpc/grpc_wire.hpp"
#include "test/actors/edge/conversation.hpp"

#include <gtest/gtest.h>

namespace troupe::test {
namespace {

constexpr auto put_path = "/etcdserverpb.KV/Put";

/// Counts the flights in which the client sends its requests. The server responds between them.
int flights_to_send(conversation& c) {
  int flights = 0;
  for (; c.peer.unsent() > 0 && flights < 1'000; ++flights) {
    c.link.receive(c.peer.output(), c.now, c.out);
    c.flush();
  }
  return flights;
}

TEST(large_requests, a_large_request_takes_two_round_trips) {
  conversation c;
  c.run();
  // Each size meets the connection window as the earlier requests left it.
  for (const std::size_t size : {1'400'000, 65'536, 300'000, 2'097'152, 2'097'152, 1'400'000}) {
    c.peer.call(put_path, framed(std::string(size, 'l')));
    EXPECT_EQ(flights_to_send(c), 2) << size;
    const auto requests = c.take();
    ASSERT_EQ(requests.size(), 1U);
    EXPECT_EQ(requests[0].body.size(), size);
    c.answer_all(requests);
  }
}

TEST(large_requests, concurrent_large_requests_share_their_round_trips) {
  conversation c;
  c.run();
  for (int i = 0; i < 10; ++i)
    c.peer.call(put_path, framed(std::string(1'400'000, 'l')));
  EXPECT_EQ(flights_to_send(c), 2);
  EXPECT_EQ(count(c.take(), what::request), 10U);
}

TEST(large_requests, a_burst_beyond_the_request_limit_waits_instead_of_failing) {
  conversation c;
  c.shared.max_requests = 8'000'000;
  c.run();
  for (int i = 0; i < 20; ++i)
    c.peer.call(put_path, framed(std::string(1'000'000, 'l')));
  for (int round = 0; round < 5; ++round) {
    c.run();
    const auto requests = c.take();
    ASSERT_EQ(count(requests, what::request), 4U) << round;
    c.answer_all(requests);
  }
  EXPECT_EQ(c.shared.large_requests, 0U);
}

TEST(large_requests, each_connection_may_send_one_while_another_holds_the_room) {
  conversation busy;
  busy.shared.max_requests = 8'000'000;
  busy.run();
  for (int i = 0; i < 8; ++i)
    busy.peer.call(put_path, framed(std::string(1'000'000, 'l')));
  busy.run();
  {
    conversation other{busy};
    other.run();
    for (int i = 0; i < 2; ++i)
      other.peer.call(put_path, framed(std::string(1'000'000, 'l')));
    for (int i = 0; i < 2; ++i) {
      other.run();
      const auto requests = other.take();
      ASSERT_EQ(count(requests, what::request), 1U);
      if (i == 0)
        other.answer_all(requests);
    }
  }
  EXPECT_EQ(busy.shared.large_requests, 4'000'000U);
}

TEST(large_requests, a_large_http_body_takes_two_round_trips) {
  conversation c;
  c.shared.http.gateway_prefixes = {"/v3/"};
  c.run();
  header_list header{
    {":method", "POST"}, {":scheme", "http"}, {":path", "/v3/kv/put"}, {":authority", "member"}};
  c.peer.submit(header, std::string(1'900'000, 'j'), true);
  EXPECT_EQ(flights_to_send(c), 2);
  header.emplace_back("content-length", "1900000");
  c.peer.submit(header, std::string(1'900'000, 'j'), true);
  EXPECT_EQ(flights_to_send(c), 2);
  EXPECT_EQ(c.out.requests.size(), 2U);
}

TEST(large_requests, announcements_without_data_hold_little_and_delay_no_other_connection) {
  conversation idle;
  conversation other{idle};
  const auto message = framed(std::string(2'000'000, 'l'));
  std::vector<std::int32_t> ids(1'000);
  for (auto& id : ids)
    id = idle.peer.call(put_path, message.substr(0, grpc_prefix_size), false);
  idle.run();
  EXPECT_LE(idle.shared.requests, ids.size() * 1'000);

  other.run();
  other.peer.call(put_path, message);
  EXPECT_EQ(flights_to_send(other), 2);
  EXPECT_EQ(count(other.take(), what::request), 1U);

  // Eight messages fit `max_assembly_bytes`. The next stream has only its first window.
  idle.peer.send(ids[7], std::string(1'000'000, 'l'));
  idle.peer.send(ids[8], std::string(1'000'000, 'l'));
  idle.run();
  EXPECT_EQ(idle.peer.unsent(), 1'000'000 - (65'535 - grpc_prefix_size));
  // It gets a whole window as soon as one of the eight ends.
  idle.peer.reset(ids[0]);
  EXPECT_EQ(flights_to_send(idle), 2);
}

TEST(large_requests, an_announcement_allocates_in_proportion_to_the_bytes_received) {
  const auto message = framed(std::string(2'000'000, 'l'));
  message_assembler assembler;
  assembler.reset(message.size());
  auto start = std::string_view{message}.substr(0, grpc_prefix_size + 10);
  ASSERT_EQ(assembler.feed(start), message_assembler::result::more);
  EXPECT_LE(assembler.take().capacity(), 100U);
}

TEST(large_requests, an_abandoned_message_frees_its_buffer) {
  const auto message = framed(std::string(2'000'000, 'l'));
  message_assembler assembler;
  assembler.reset(message.size());
  auto start = std::string_view{message}.substr(0, 1'000'000);
  ASSERT_EQ(assembler.feed(start), message_assembler::result::more);
  assembler.reset(message.size());
  EXPECT_LE(assembler.take().capacity(), 100U);
}

TEST(large_requests, an_oversized_announcement_is_refused_without_a_larger_window) {
  conversation c;
  c.run();
  const auto id = c.peer.call(put_path, framed(std::string(2'097'153, 'l')));
  c.link.receive(c.peer.output(), c.now, c.out);
  c.flush();
  EXPECT_EQ(c.peer.of(id).status(),
            "8 grpc: received message larger than max (2097153 vs. 2097152)");
  EXPECT_LT(c.peer.output().size(), 70'000U);
}

TEST(large_requests, a_large_message_leaves_the_window_of_a_client_stream_small) {
  conversation c{{.max_unread_bytes = 200'000}};
  auto flood = framed(std::string(1'000'000, 'l'));
  for (int i = 0; i < 1'000; ++i)
    flood += framed(std::string(1'000, 'w'));
  c.peer.call("/etcdserverpb.Watch/Watch", flood, false);
  c.run();
  const auto messages = count(c.take(), what::message);
  EXPECT_GE(messages, 1U);
  EXPECT_LE(messages, 1U + 65'535 / 1'005);
}

} // namespace
} // namespace troupe::test
