// The rules of "How a call moves" in docs/reference/programming.md.

#include "actors/edge/protocol/client_failover.hpp"
#include "test/actors/edge/conversation.hpp"

#include <array>
#include <gmock/gmock.h>

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

constexpr auto put = "/etcdserverpb.KV/Put";
constexpr auto old_c_core = "grpc-python/1.51.1 grpc-c/29.0.0 (linux; chttp2)";
const header_list jetcd{{"user-agent", "grpc-java-netty/1.76.0"}};
const header_list clientv3{{"user-agent", "grpc-go/1.82.1"}, {"client-api-version", "3.7"}};

const grpc_peer::reply& refuse(conversation& c, std::string_view method, const header_list& fields,
                               errc error = errc::not_serving) {
  const auto id = c.peer.call(method, framed("x"), true, fields);
  c.run();
  c.answer(refuse_with(c.take().at(0).call, error));
  c.run();
  return c.peer.of(id);
}

/// Whether the server sends its SETTINGS at once.
bool is_ready(conversation& c) {
  c.link.receive(c.peer.output(), c.now, c.out);
  return c.flush() > 0;
}

TEST(client_failover, depends_on_the_library_and_on_its_target) {
  using enum client_failover;
  constexpr auto c_core = "grpc-python/1.60.0 grpc-c/37.0.0 (linux; chttp2)";
  for (const auto* address : {"10.0.0.1:2379", "[::1]:2379", "localhost:2379"}) {
    EXPECT_EQ(failover_of("app grpc-go/1.82.1", address), after_reset);
    for (const auto* agent : {c_core, old_c_core, "grpc-node-js/1.14.7"})
      EXPECT_EQ(failover_of(agent, address), none);
  }
  EXPECT_EQ(failover_of(c_core, "10.0.0.1:2379,10.0.0.2:2379"), after_goaway);
  EXPECT_EQ(failover_of(old_c_core, "10.0.0.1:2379,10.0.0.2:2379"), after_failed_connect);
  EXPECT_EQ(failover_of(old_c_core, "etcd:2379"), after_goaway);
  EXPECT_EQ(failover_of("grpc-c/", ","), after_goaway);
  for (const auto* agent : {"", "tonic/0.14.2", "grpc-c++-troupe"})
    EXPECT_EQ(failover_of(agent, "etcd:2379"), none);
}

TEST(client_failover, a_refused_call_is_reset_after_a_goaway_that_spares_open_calls) {
  conversation c;
  const auto watch = c.peer.call("/etcdserverpb.Watch/Watch", framed("x"), false, jetcd);
  c.run();
  c.take();
  const auto& refused = refuse(c, put, jetcd);
  EXPECT_EQ(refused.error, std::uint32_t{NGHTTP2_REFUSED_STREAM});
  EXPECT_TRUE(refused.header.empty());
  c.pass(1min);
  c.answer(message_to({7, 42, watch}, "event"));
  c.run();
  EXPECT_THAT(c.peer.goaway_last_streams, testing::ElementsAre(INT32_MAX, watch + 2));
  EXPECT_EQ(c.peer.of(watch).data, framed("event"));
  c.link.drain(c.now);
  c.run();
  c.pass(1ms);
  EXPECT_EQ(c.peer.of(watch).status(), "14 etcdserver: server stopped");
}

TEST(client_failover, the_server_closes_the_connection_after_its_last_call) {
  conversation c;
  const auto open = c.peer.call(put, framed("x"), true, jetcd);
  c.run();
  c.take();
  refuse(c, put, jetcd);
  EXPECT_FALSE(c.link.finished());
  c.answer(reply_with({7, 42, open}, blob{}));
  c.run();
  EXPECT_TRUE(c.link.finished());
}

TEST(client_failover, the_c_core_gets_a_goaway_that_excludes_no_accepted_write) {
  for (const bool is_answered : {false, true}) {
    conversation c;
    std::array<std::int32_t, 4> ids{};
    for (auto& id : ids)
      id = c.peer.call(put, framed("x"), true, {{"user-agent", old_c_core}});
    c.run();
    c.take();
    for (const auto id : {ids[0], ids[2], ids[3]})
      c.answer(refuse_with({7, 42, id}, errc::not_serving));
    if (is_answered)
      c.answer(reply_with({7, 42, ids[1]}, blob{}));
    c.peer.call(put, framed("x"));
    const auto in_flight = c.peer.output();
    c.flush();
    c.link.check(c.now += 150ms, c.out);
    c.link.receive(in_flight, c.now, c.out);
    c.run();
    EXPECT_THAT(c.peer.goaway_last_streams, testing::ElementsAre(INT32_MAX, ids[1]));
    EXPECT_EQ(c.peer.of(ids[0]).error, std::uint32_t{NGHTTP2_REFUSED_STREAM});
    EXPECT_TRUE(c.take().empty());
    c.answer(reply_with({7, 42, ids[1]}, blob{}));
    c.run();
    EXPECT_EQ(c.peer.of(ids[1]).status(), "0");
    EXPECT_TRUE(c.link.finished());
  }
}

TEST(client_failover, clientv3_gets_the_status_except_for_a_stream) {
  conversation c;
  EXPECT_EQ(refuse(c, put, clientv3).status(), "14 there is no connection available");
  EXPECT_TRUE(c.peer.goaways.empty());
  EXPECT_EQ(refuse(c, "/etcdserverpb.KV/RangeStream", clientv3).error,
            std::uint32_t{NGHTTP2_REFUSED_STREAM});
}

TEST(client_failover, no_other_error_makes_a_library_resend_a_call) {
  conversation c;
  for (int i = 1; i <= static_cast<int>(errc::invalid_quota); ++i)
    if (const auto error = static_cast<errc>(i); error != errc::not_serving) {
      EXPECT_FALSE(refuse(c, put, jetcd, error).header.empty());
    }
  EXPECT_TRUE(c.peer.goaways.empty());
  conversation next{c};
  EXPECT_TRUE(is_ready(next));
}

TEST(client_failover, a_stream_that_has_begun_gets_the_status) {
  conversation c;
  const auto id = c.peer.call("/etcdserverpb.KV/RangeStream", framed("x"), true, clientv3);
  c.run();
  c.answer(message_to({7, 42, id}, "part"));
  c.answer(refuse_with({7, 42, id}, errc::not_serving));
  c.run();
  EXPECT_EQ(c.peer.of(id).status(), "14 there is no connection available");
}

TEST(client_failover, new_connections_are_served_late_for_a_while) {
  conversation c;
  refuse(c, put, jetcd);
  conversation waiting{c};
  EXPECT_FALSE(is_ready(waiting));
  waiting.link.check(waiting.now += reconnect_gate::delay, waiting.out);
  EXPECT_TRUE(is_ready(waiting));

  conversation eager{c};
  EXPECT_EQ(eager.peer.of(eager.answer_next(put, "")).status(), "0");

  c.now += reconnect_gate::window;
  conversation later{c};
  EXPECT_TRUE(is_ready(later));
}

TEST(client_failover, only_the_calls_that_waited_for_a_delayed_connection_have_returned) {
  const auto has_returned = [](conversation& on) {
    on.peer.call(put, framed("x"), true, clientv3);
    on.run();
    return on.take().at(0).metadata->has_returned;
  };
  conversation c;
  EXPECT_FALSE(has_returned(c));
  refuse(c, put, jetcd);
  conversation delayed{c};
  delayed.run();
  delayed.pass(reconnect_gate::delay);
  EXPECT_TRUE(has_returned(delayed));
  delayed.pass(reconnect_gate::return_time);
  EXPECT_FALSE(has_returned(delayed));
}

TEST(client_failover, the_login_of_a_watch_with_hasleader_tries_other_endpoints_first) {
  constexpr auto login = "/etcdserverpb.Auth/Authenticate";
  auto fields = clientv3;
  fields.emplace_back("hasleader", "true");
  conversation c;
  EXPECT_EQ(refuse(c, login, fields, errc::no_leader).error, std::uint32_t{NGHTTP2_REFUSED_STREAM});
  conversation returned{c};
  EXPECT_EQ(refuse(returned, login, fields, errc::no_leader).status(), "14 etcdserver: no leader");
}

TEST(reconnect_gate, closes_one_connection_of_the_host_for_each_client_that_needs_it) {
  reconnect_gate gate;
  time_point now{1h};
  for (int i = 0; i < 2; ++i)
    gate.on_refusal("10.0.0.1:1", true, now);
  EXPECT_FALSE(gate.closes("10.0.0.2:2", now));
  for (const bool expected : {true, true, false})
    EXPECT_EQ(gate.closes("10.0.0.1:2", now), expected);
  gate.on_refusal("10.0.0.1:1", true, now);
  gate.on_refusal("10.0.0.2:1", false, now += reconnect_gate::window);
  EXPECT_FALSE(gate.closes("10.0.0.1:2", now));
}

} // namespace
} // namespace troupe::test
