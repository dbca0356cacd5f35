// How long clients may take, and how a connection ends.

#include "test/actors/edge/conversation.hpp"

#include <array>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::test;

namespace {

constexpr auto put = "/etcdserverpb.KV/Put";
constexpr auto watch = "/etcdserverpb.Watch/Watch";

TEST(limits, whoever_says_nothing_is_let_go) {
  conversation c;
  EXPECT_EQ(c.link.next_check(), c.now + 10s);
  c.link.check(c.now + 10s, c.out);
  EXPECT_TRUE(c.link.finished());
}

TEST(limits, a_preface_without_settings_is_let_go) {
  conversation c;
  c.link.receive("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", c.now, c.out);
  c.flush();
  c.link.check(c.now + 9s, c.out);
  EXPECT_FALSE(c.link.finished());
  c.link.check(c.now + 10s, c.out);
  EXPECT_TRUE(c.link.finished());
}

TEST(limits, a_header_block_that_does_not_end_ends_the_connection) {
  conversation c;
  c.link.receive(preface_and_settings() + frame(1, 0, 1, "\x83"), c.now, c.out);
  c.flush();
  c.link.check(c.now + 9s, c.out);
  EXPECT_FALSE(c.link.finished());
  c.link.check(c.now + 10s, c.out);
  EXPECT_TRUE(c.link.finished());
}

TEST(limits, an_idle_connection_is_kept) {
  conversation c;
  c.peer.call(put, framed("x"));
  c.run();
  c.answer(reply_with(c.take().at(0).call, blob{}));
  c.pass(1h);
  EXPECT_FALSE(c.link.finished());
}

TEST(limits, a_message_that_trickles_in_is_given_up) {
  conversation c;
  auto id = c.peer.call(put, framed("hello").substr(0, 6), false);
  auto stream = c.peer.call(watch, framed("hello").substr(0, 6), false);
  c.run();
  c.take();
  c.pass(59s);
  EXPECT_FALSE(c.peer.of(id).closed);
  c.pass(2s);
  EXPECT_EQ(c.peer.of(id).status(), "4 message took too long to arrive");
  EXPECT_EQ(c.peer.of(stream).status(), "14 message took too long to arrive");
  EXPECT_EQ(count(c.take(), what::cancel), 1u) << "only the stream was known";
}

TEST(limits, a_stream_may_be_silent_between_messages) {
  conversation c;
  auto id = c.peer.call(watch, framed("x"), false);
  c.run();
  c.pass(1h);
  EXPECT_FALSE(c.peer.of(id).closed);
}

TEST(limits, a_silent_client_is_asked_and_then_given_up) {
  conversation c;
  c.peer.call(watch, framed("x"), false);
  c.run();
  c.pass(2h - 1s);
  EXPECT_EQ(c.peer.pings, 0u);
  c.pass(2s);
  EXPECT_EQ(c.peer.pings, 1u);
  c.pass(1h);
  EXPECT_FALSE(c.link.finished()) << "it answered";
  c.now += 2h;
  c.link.check(c.now, c.out);
  c.flush();
  c.now += 20s;
  c.link.check(c.now, c.out);
  EXPECT_TRUE(c.link.finished());
}

TEST(limits, pings_are_answered) {
  conversation c;
  c.peer.ping();
  c.run();
  EXPECT_EQ(c.peer.ping_acks, 1u);
}

TEST(limits, a_bandwidth_probe_of_grpc_go_waits_for_enough_data_or_another_ping) {
  constexpr std::array<std::uint8_t, 8> probe{2, 4, 16, 16, 9, 14, 7, 7};
  conversation c;
  const auto id = c.peer.call(watch, framed("x"), false);
  c.run();
  c.take();
  const auto acks_after_response = [&](std::size_t bytes) {
    c.answer(message_to({7, 42, id}, std::string(bytes, 'x')));
    c.run();
    return c.peer.ping_acks;
  };
  const auto acks_after_ping = [&](const std::uint8_t* payload) {
    c.peer.ping(payload);
    c.run();
    return c.peer.ping_acks;
  };
  acks_after_response(2000);
  EXPECT_EQ(acks_after_ping(probe.data()), 0U);
  EXPECT_EQ(acks_after_response(2000), 0U);
  EXPECT_EQ(acks_after_response(30'000), 1U);
  acks_after_response(40'000);
  EXPECT_EQ(acks_after_ping(probe.data()), 2U) << "a large transfer is measured without delay";
  acks_after_response(2000);
  EXPECT_EQ(acks_after_ping(probe.data()), 2U);
  EXPECT_EQ(acks_after_ping(nullptr), 4U);
}

// As grpc-go: two strikes, and sending anything in between forgives.
TEST(limits, too_many_pings_end_the_connection) {
  conversation c;
  auto id = c.peer.call(watch, framed("x"), false);
  c.run();
  c.take();
  for (int i = 0; i < 3; ++i) {
    c.peer.ping();
    c.pass(1s);
  }
  c.answer(message_to({7, 42, id}, "forgiven"));
  c.run();
  for (int i = 0; i < 3; ++i) {
    c.peer.ping();
    c.pass(1s);
  }
  EXPECT_TRUE(c.peer.goaways.empty());
  for (int i = 0; i < 3; ++i) {
    c.peer.ping();
    c.pass(5s);
  }
  EXPECT_TRUE(c.peer.goaways.empty()) << "as often as allowed";
  c.peer.ping();
  c.pass(1s);
  ASSERT_EQ(c.peer.goaways.size(), 1u);
  EXPECT_EQ(c.peer.goaways[0].first, std::uint32_t{NGHTTP2_ENHANCE_YOUR_CALM});
  EXPECT_EQ(c.peer.goaways[0].second, "too_many_pings");
  EXPECT_TRUE(c.link.finished());
}

TEST(limits, a_tls_port_with_http_answers_pings_until_they_are_a_flood) {
  conversation c;
  c.link.set_transport({.tls = true});
  const auto ping = [&](int count, std::chrono::nanoseconds interval) {
    for (int i = 0; i < count && !c.link.finished(); ++i) {
      c.peer.ping();
      c.pass(interval);
    }
  };
  ping(2'000, 10ms);
  c.peer.call(watch, framed("x"), false);
  ping(2'000, 10ms);
  EXPECT_EQ(c.peer.ping_acks, 4'000U);
  EXPECT_TRUE(c.peer.goaways.empty());
  ping(2'000, 10us);
  ASSERT_EQ(c.peer.goaways.size(), 1U);
  EXPECT_EQ(c.peer.goaways[0].second, "too_many_pings");
}

TEST(limits, a_tls_port_without_http_keeps_the_ping_rule_of_grpc) {
  conversation c;
  c.link.set_transport({.tls = true, .serves_http = false});
  for (int i = 0; i < 4; ++i) {
    c.peer.ping();
    c.pass(1s);
  }
  EXPECT_TRUE(c.link.finished());
}

TEST(limits, a_goaway_with_an_odd_id_ends_the_connection_only_after_its_calls) {
  const auto goaway = frame(NGHTTP2_GOAWAY, 0, 0, std::string{"\0\0\1\1\0\0\0\0bye", 11});
  for (std::size_t cut = 0; cut < goaway.size(); ++cut) {
    conversation c;
    const auto id = c.peer.call(put, framed(goaway));
    c.run();
    c.link.receive(goaway.substr(0, cut), c.now, c.out);
    c.link.receive(goaway.substr(cut) + goaway, c.now, c.out);
    c.run();
    EXPECT_FALSE(c.link.finished());
    const auto calls = c.take();
    EXPECT_EQ(calls.at(0).body.view(), goaway) << "a message is not filtered";
    c.answer_all(calls);
    EXPECT_EQ(c.peer.of(id).status(), "0");
    EXPECT_TRUE(c.link.finished());
    EXPECT_TRUE(c.peer.goaways.empty());
    EXPECT_TRUE(c.shared.warnings.empty());
  }
}

TEST(limits, draining_lets_open_calls_end_and_takes_no_more) {
  conversation c;
  auto open = c.peer.call(put, framed("x"));
  c.run();
  c.take();
  c.link.drain(c.now);
  c.run();
  ASSERT_EQ(c.peer.goaway_last_streams.size(), 1u);
  EXPECT_EQ(c.peer.goaway_last_streams[0], 0x7fffffff) << "first only a notice";
  c.pass(100ms);
  ASSERT_EQ(c.peer.goaway_last_streams.size(), 2u);
  EXPECT_EQ(c.peer.goaway_last_streams[1], open);
  EXPECT_FALSE(c.link.finished());
  c.answer(reply_with({7, 42, open}, blob{std::string{"done"}}));
  c.run();
  EXPECT_EQ(c.peer.of(open).status(), "0");
  EXPECT_TRUE(c.link.finished());
}

TEST(limits, draining_ends_what_would_go_on_for_ever) {
  conversation c;
  const auto open = c.peer.call(watch, framed("x"), false);
  c.run();
  c.take();
  c.link.drain(c.now);
  c.run();
  EXPECT_FALSE(c.link.finished());
  c.pass(100ms);
  c.run();
  EXPECT_EQ(c.peer.of(open).status(), "14 etcdserver: server stopped");
  EXPECT_TRUE(c.link.finished());
}

TEST(limits, draining_gives_lock_calls_a_second_and_sends_renewals_elsewhere) {
  conversation c;
  const auto renewal = c.peer.call("/etcdserverpb.Lease/LeaseKeepAlive", framed("x"), false);
  const auto granted = c.peer.call("/v3lockpb.Lock/Lock", framed("x"));
  const auto waiting = c.peer.call("/v3lockpb.Lock/Lock", framed("x"));
  c.run();
  c.take();
  c.link.drain(c.now);
  c.run();
  c.pass(100ms);
  c.answer(reply_with({7, 42, granted}, blob{std::string{"done"}}));
  c.run();
  EXPECT_FALSE(c.peer.of(renewal).closed);
  EXPECT_EQ(c.peer.of(granted).status(), "0");
  EXPECT_FALSE(c.link.finished());
  c.pass(1s);
  c.run();
  EXPECT_EQ(c.peer.of(renewal).status(), "14 there is no connection available");
  EXPECT_EQ(c.peer.of(waiting).status(), "14 etcdserver: server stopped");
  EXPECT_TRUE(c.link.finished());
}

TEST(limits, draining_answers_the_renewals_in_flight_and_then_ends_their_stream) {
  conversation c;
  const auto id =
    c.peer.call("/etcdserverpb.Lease/LeaseKeepAlive", framed("x") + framed("y"), false);
  c.run();
  c.link.drain(c.now);
  for (const auto* response : {"1", "2"}) {
    c.run();
    c.pass(100ms);
    EXPECT_FALSE(c.peer.of(id).closed);
    c.answer(message_to({7, 42, id}, response));
  }
  c.pass(1ms);
  EXPECT_EQ(c.peer.of(id).data, framed("1") + framed("2"));
  EXPECT_EQ(c.peer.of(id).status(), "14 there is no connection available");
}

TEST(limits, draining_serves_the_calls_that_a_distant_client_sent_before_it_saw_the_goaway) {
  conversation c;
  c.run();
  const auto id = c.peer.call(put, framed("x"));
  const auto in_flight = c.peer.output();
  c.link.drain(c.now);
  c.flush();
  c.link.check(c.now += 2s, c.out);
  c.link.receive(in_flight, c.now, c.out);
  c.answer_all(c.take());
  EXPECT_EQ(c.peer.of(id).status(), "0");
  c.pass(1ms);
  EXPECT_TRUE(c.link.finished());
}

TEST(limits, draining_waits_only_so_long_for_the_acknowledgement) {
  conversation c;
  c.run();
  c.link.drain(c.now);
  c.flush();
  c.link.receive(frame(6, 1, 0, "any ping"), c.now, c.out);
  for (const auto time : {c.limits.goaway_timeout - 1ns, 1ns}) {
    EXPECT_FALSE(c.link.finished());
    c.link.check(c.now += time, c.out);
    c.flush();
  }
  EXPECT_TRUE(c.link.finished());
}

} // namespace
