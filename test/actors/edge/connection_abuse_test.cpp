// Clients that mean harm (checklist 108).

#include "test/actors/edge/conversation.hpp"

#include <chrono>
#include <gtest/gtest.h>
#include <isa-l/igzip_lib.h>

using namespace troupe;
using namespace troupe::test;

namespace {

constexpr auto watch = "/etcdserverpb.Watch/Watch";
constexpr auto put = "/etcdserverpb.KV/Put";

TEST(abuse, rapid_reset_ends_the_connection) {
  conversation c;
  std::size_t calls = 0;
  const auto begin = std::chrono::steady_clock::now();
  for (int i = 0; i < 100'000 && !c.link.finished(); ++i) {
    auto id = c.peer.call(watch, framed("x"), false);
    c.link.receive(c.peer.output(), c.now, c.out);
    c.peer.reset(id);
    c.link.receive(c.peer.output(), c.now, c.out);
    calls += count(c.take(), what::open);
    c.flush();
  }
  EXPECT_TRUE(c.link.finished());
  // nghttp2 has a clock of its own, of whole seconds.
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
  const auto seconds = static_cast<std::uint64_t>(took.count()) + 2;
  const connection_limits limits;
  EXPECT_LE(calls, limits.reset_burst + seconds * limits.resets_per_second);
}

std::string gzipped(std::string text) {
  std::string packed(text.size() + 1'000, '\0');
  isal_zstream stream;
  isal_deflate_stateless_init(&stream);
  stream.gzip_flag = IGZIP_GZIP;
  stream.next_in = reinterpret_cast<std::uint8_t*>(text.data());
  stream.avail_in = static_cast<std::uint32_t>(text.size());
  stream.next_out = reinterpret_cast<std::uint8_t*>(packed.data());
  stream.avail_out = static_cast<std::uint32_t>(packed.size());
  EXPECT_EQ(isal_deflate_stateless(&stream), COMP_OK);
  packed.resize(stream.total_out);
  return packed;
}

// What a window lets through can take much more room than the window says.
TEST(abuse, messages_of_a_stream_that_unpack_to_very_much_end_it) {
  conversation c;
  const auto message = framed(gzipped(std::string(2'000'000, 'x')), 1);
  ASSERT_LT(3 * message.size(), c.limits.stream_window_bytes);
  auto id = c.peer.call(watch, message, false, {{"grpc-encoding", "gzip"}});
  c.run();
  EXPECT_EQ(count(c.take(), what::message), 1u);
  c.answer({.call = {7, 42, id}});
  c.run();
  c.peer.send(id, message + message + message, false);
  c.run();
  const auto heard = c.take();
  EXPECT_EQ(count(heard, what::message), 2u);
  EXPECT_EQ(count(heard, what::cancel), 1u);
  EXPECT_EQ(c.peer.of(id).status(), "14 etcdserver: too many requests");
}

TEST(abuse, endless_continuation_ends_the_connection) {
  conversation c;
  c.link.receive(preface_and_settings() + frame(1, 0, 1, "\x83"), c.now, c.out);
  std::size_t sent = 0;
  for (; sent < 1'000 && !c.link.finished(); ++sent) {
    c.link.receive(frame(9, 0, 1, std::string(1'000, '\x83')), c.now, c.out);
    c.flush();
  }
  EXPECT_TRUE(c.link.finished());
  EXPECT_LE(sent, 20u);
}

class floods : public testing::TestWithParam<std::string> {};

// A client that reads nothing cannot make us collect answers to its control frames.
TEST_P(floods, end_the_connection) {
  conversation c;
  c.link.receive(preface_and_settings(), c.now, c.out);
  std::size_t sent = 0;
  for (; sent < 100'000 && !c.link.finished(); ++sent)
    c.link.receive(GetParam(), c.now, c.out);
  EXPECT_TRUE(c.link.finished());
  EXPECT_LE(sent, 3'000u);
}

INSTANTIATE_TEST_SUITE_P(all, floods,
                         testing::Values(frame(6, 0, 0, "12345678"), frame(4, 0, 0, ""),
                                         frame(4, 0, 0, std::string{"\0\1\0\0\0\0", 6})));

// Until it has acknowledged the limit, each call beyond it is turned down by a frame.
TEST(abuse, a_client_that_opens_calls_and_reads_nothing_ends_its_connection) {
  conversation c{{.max_concurrent_streams = UINT32_MAX}};
  c.link.receive(preface_and_settings(), c.now, c.out);
  std::size_t calls = 0;
  for (; calls < 200'000 && !c.link.finished(); ++calls) {
    const auto stream = static_cast<std::uint32_t>(2 * calls + 1);
    c.link.receive(frame(1, 4, stream, "\x83"), c.now, c.out);
  }
  EXPECT_TRUE(c.link.finished());
  EXPECT_LE(calls, 110'000u);
}

TEST(abuse, a_broken_frame_is_answered_with_goaway) {
  conversation c;
  c.run();
  // DATA on stream 0.
  c.link.receive(frame(0, 0, 0, "x"), c.now, c.out);
  c.flush();
  ASSERT_EQ(c.peer.goaways.size(), 1u);
  EXPECT_EQ(c.peer.goaways[0].first, std::uint32_t{NGHTTP2_PROTOCOL_ERROR});
  EXPECT_TRUE(c.link.finished());
}

TEST(abuse, after_the_end_nothing_is_heard) {
  conversation c;
  c.run();
  c.link.receive(std::string(100, '\xff'), c.now, c.out);
  c.flush();
  c.peer.call(put, framed("x"));
  c.link.receive(c.peer.output(), c.now, c.out);
  EXPECT_TRUE(c.take().empty());
}

TEST(abuse, tls_is_refused) {
  conversation c;
  c.link.receive(std::string{"\x16\x03\x01\x02\x00", 5}, c.now, c.out);
  EXPECT_TRUE(c.link.finished());
  EXPECT_FALSE(c.link.wants_write());
}

TEST(abuse, a_256_mib_body_leaves_memory_flat) {
  conversation c;
  auto id = c.peer.call(put, std::string{"\0\x10\0\0\0", 5}, false);
  std::size_t peak = 0;
  for (int i = 0; i < 256; ++i) {
    c.peer.send(id, std::string(1 << 20, 'x'));
    c.run();
    peak = std::max(peak, c.link.buffered_bytes());
  }
  EXPECT_LE(peak, 100u);
  EXPECT_TRUE(c.take().empty());
}

} // namespace
