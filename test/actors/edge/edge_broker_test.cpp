#include "test/actors/edge/edge_fixture.hpp"

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::test;

namespace {

struct edge_broker_test : edge_fixture {};

TEST_F(edge_broker_test, a_round_over_many_connections_is_one_batch_and_answers_return) {
  start();
  auto a = connect(10);
  auto b = connect(11);
  grpc_peer first, second;
  auto ask_first = first.call(put, framed("one"));
  auto also_first = first.call(put, framed("two"));
  auto ask_second = second.call(put, framed("three"));
  offer(a, first.output());
  offer(b, second.output());
  // Both sockets are read before anything else runs.
  mpx.try_read_data(a);
  mpx.try_read_data(b);
  settle();
  ASSERT_EQ(seen->batches.size(), 1u);
  auto events = take_events();
  ASSERT_EQ(events.size(), 3u);
  EXPECT_EQ(events[0].call.edge, 3u);
  EXPECT_EQ(events[0].body.view(), "one");
  EXPECT_EQ(events[2].body.view(), "three");
  EXPECT_NE(events[0].call.connection, events[2].call.connection);

  rpc_answers answers;
  for (const auto& event : events)
    answers.answers.push_back(reply_with(event.call, event.body));
  caf::anon_send(edge, std::move(answers));
  settle();
  exchange(first, a);
  exchange(second, b);
  EXPECT_EQ(first.of(ask_first).data, framed("one"));
  EXPECT_EQ(first.of(also_first).data, framed("two"));
  EXPECT_EQ(second.of(ask_second).data, framed("three"));
  EXPECT_EQ(second.of(ask_second).status(), "0");
  EXPECT_EQ(counters->events.get(), 3u);
  EXPECT_EQ(counters->batches.get(), 1u);
  EXPECT_EQ(counters->connections_open.get(), 2u);
}

TEST_F(edge_broker_test, a_large_answer_is_fed_as_the_socket_takes_it) {
  start();
  auto a = connect(10);
  grpc_peer peer{1'000'000'000};
  peer.open_window(0, 1'000'000'000);
  auto id = peer.call(put, framed("x"));
  exchange(peer, a);
  caf::anon_send(
    edge, rpc_answers{{reply_with(take_events().at(0).call, blob{std::string(1'000'000, 'x')})}});
  settle();
  std::size_t pieces = 0;
  while (peer.of(id).data.size() < 1'000'005) {
    auto piece = taken_from(a);
    ASSERT_FALSE(piece.empty());
    ASSERT_LE(piece.size(), config.write_chunk_bytes + 16'384 + 9);
    peer.input(piece);
    settle();
    ++pieces;
  }
  EXPECT_GE(pieces, 20u);
}

TEST_F(edge_broker_test, a_closed_connection_cancels_its_calls_and_its_number_is_never_used_again) {
  start();
  auto a = connect(10);
  grpc_peer peer;
  peer.call(put, framed("x"));
  exchange(peer, a);
  auto call = take_events().at(0).call;
  mpx.impl_ptr(a)->io_failure(&mpx, caf::io::network::operation::read);
  settle();
  auto events = take_events();
  ASSERT_EQ(events.size(), 1u);
  EXPECT_EQ(events[0].kind, call_event::what::cancel);
  EXPECT_EQ(events[0].call, call);
  EXPECT_EQ(counters->connections_open.get(), 0u);

  // The next connection gets the same place but another number: a late answer does not reach it.
  auto b = connect(11);
  grpc_peer other;
  other.call(put, framed("y"));
  exchange(other, b);
  auto next = take_events().at(0).call;
  EXPECT_EQ(next.stream, call.stream);
  EXPECT_NE(next.connection, call.connection);
  caf::anon_send(edge, rpc_answers{{reply_with(call, blob{std::string{"for the dead"}})}});
  settle();
  exchange(other, b);
  EXPECT_EQ(other.of(next.stream).data, "");
}

TEST_F(edge_broker_test, accepts_so_many_per_tick_and_rejects_those_beyond_the_limit) {
  config.accepts_per_tick = 2;
  config.max_connections = 3;
  start();
  connect(10);
  EXPECT_FALSE(mpx.passive_mode(acceptor));
  connect(11);
  EXPECT_TRUE(mpx.passive_mode(acceptor)) << "two per tick";
  pass(config.tick);
  EXPECT_FALSE(mpx.passive_mode(acceptor));
  auto last = connect(12);
  pass(config.tick);
  EXPECT_TRUE(mpx.stopped_reading(connect(13))) << "three in all";
  EXPECT_EQ(counters->connections_rejected.get(), 1u);
  mpx.impl_ptr(last)->io_failure(&mpx, caf::io::network::operation::read);
  pass(config.tick);
  EXPECT_FALSE(mpx.stopped_reading(connect(14)));
  EXPECT_EQ(counters->connections_open.get(), 3u);
}

TEST_F(edge_broker_test, deadlines_are_kept_by_the_tick) {
  start();
  auto a = connect(10);
  grpc_peer peer;
  auto id = peer.call("/etcdserverpb.KV/Range", framed("x"), true, {{"grpc-timeout", "1S"}});
  exchange(peer, a);
  take_events();
  pass(900ms);
  exchange(peer, a);
  EXPECT_EQ(peer.of(id).status(), "");
  pass(200ms);
  exchange(peer, a);
  EXPECT_EQ(peer.of(id).status(), "4 context deadline exceeded");
  auto events = take_events();
  ASSERT_EQ(events.size(), 1u);
  EXPECT_EQ(events[0].kind, call_event::what::cancel);
}

TEST_F(edge_broker_test, idle_edge_skips_ticks_and_keeps_a_deadline_that_is_set_meanwhile) {
  start();
  auto a = connect(10);
  grpc_peer peer;
  exchange(peer, a);
  pass(3 * config.tick);
  ASSERT_FALSE(sched.clock().schedule().empty());
  EXPECT_GT(sched.clock().schedule().begin()->first - sched.clock().now(), 1s);
  auto id = peer.call("/etcdserverpb.KV/Range", framed("x"), true, {{"grpc-timeout", "300m"}});
  exchange(peer, a);
  pass(250ms);
  exchange(peer, a);
  EXPECT_EQ(peer.of(id).status(), "");
  pass(config.tick);
  exchange(peer, a);
  EXPECT_EQ(peer.of(id).status(), "4 context deadline exceeded");
}

TEST_F(edge_broker_test, calls_without_a_near_deadline_set_no_timer) {
  start();
  auto a = connect(10);
  grpc_peer peer;
  exchange(peer, a);
  pass(3 * config.tick);
  for (int i = 0; i < 5; ++i) {
    peer.call("/etcdserverpb.KV/Range", framed("x"), true, {{"grpc-timeout", "60S"}});
    exchange(peer, a);
    ASSERT_EQ(sched.clock().schedule().size(), 1U);
    EXPECT_GT(sched.clock().schedule().begin()->first - sched.clock().now(), 1s);
    pass(config.tick);
  }
}

TEST_F(edge_broker_test, a_client_that_says_nothing_is_closed) {
  start();
  auto a = connect(10);
  pass(9s);
  EXPECT_FALSE(mpx.stopped_reading(a));
  pass(2s);
  EXPECT_TRUE(mpx.stopped_reading(a));
}

TEST_F(edge_broker_test, a_reader_that_takes_nothing_is_cut_off) {
  start();
  auto a = connect(10);
  grpc_peer peer{1'000'000'000};
  peer.open_window(0, 1'000'000'000);
  peer.call(put, framed("x"));
  exchange(peer, a);
  caf::anon_send(
    edge, rpc_answers{{reply_with(take_events().at(0).call, blob{std::string(1'000'000, 'x')})}});
  settle();
  EXPECT_LE(mpx.output_buffer(a).size(), config.write_chunk_bytes + 16'384 + 9)
    << "the rest waits where it is shared";
  pass(29s);
  EXPECT_FALSE(mpx.stopped_reading(a));
  pass(2s);
  EXPECT_TRUE(mpx.stopped_reading(a));
  EXPECT_EQ(counters->connections_cut.get(), 1u);
}

TEST_F(edge_broker_test, drains_when_the_last_call_has_ended) {
  start();
  auto idle = connect(10);
  auto busy = connect(11);
  grpc_peer quiet, peer;
  exchange(quiet, idle);
  auto id = peer.call(put, framed("x"));
  exchange(peer, busy);
  auto call = take_events().at(0).call;
  caf::anon_send(edge, drain_clients{5s});
  settle();
  pass(config.tick);
  EXPECT_TRUE(mpx.stopped_reading(acceptor));
  pass(3s);
  exchange(quiet, idle);
  EXPECT_EQ(quiet.goaways.size(), 2u);
  EXPECT_TRUE(mpx.stopped_reading(idle));
  EXPECT_FALSE(mpx.stopped_reading(busy));
  caf::anon_send(edge, rpc_answers{{reply_with(call, blob{std::string{"done"}})}});
  settle();
  exchange(peer, busy);
  EXPECT_EQ(peer.of(id).data, framed("done"));
  EXPECT_TRUE(mpx.stopped_reading(busy));
  EXPECT_FALSE(ended);
  pass(config.tick);
  EXPECT_TRUE(ended);
}

TEST_F(edge_broker_test, an_exception_ends_it_with_its_text) {
  start();
  connect(10);
  clock->broken = true;
  pass(config.tick);
  EXPECT_TRUE(ended);
  EXPECT_NE(why.find("the clock stands still"), std::string::npos) << why;
}

TEST_F(edge_broker_test, draining_has_an_end) {
  start();
  auto a = connect(10);
  grpc_peer peer;
  peer.call(put, framed("x"));
  exchange(peer, a);
  caf::anon_send(edge, drain_clients{2s});
  settle();
  pass(1s);
  EXPECT_FALSE(mpx.stopped_reading(a));
  EXPECT_FALSE(ended);
  pass(2s);
  EXPECT_TRUE(mpx.stopped_reading(a));
  EXPECT_TRUE(ended);
}

} // namespace
