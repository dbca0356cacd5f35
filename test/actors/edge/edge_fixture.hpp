#pragma once

#include "actors/edge/edge_broker.hpp"
#include "test/actors/edge/grpc_peer.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/io/middleman.hpp>
#include <caf/io/network/test_multiplexer.hpp>
#include <caf/io/scribe.hpp>
#include <caf/scheduler/test_coordinator.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <chrono>
#include <cstdint>
#include <gtest/gtest.h>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::test {

struct set_clock final : troupe::clock {
  time_point now() const override {
    if (broken)
      throw std::runtime_error{"the clock stands still"};
    return time;
  }

  std::int64_t unix_seconds() const override {
    return 0;
  }

  time_point time{std::chrono::hours{1}};
  bool broken = false;
};

/// What an edge has handed on.
struct recording {
  std::vector<call_batch> batches;
  std::vector<http_request> requests;
  std::vector<http_request> gateway_requests;
  std::vector<http_event> gateway_events;
};

inline call_sink::behavior_type record_calls(call_sink::pointer, std::shared_ptr<recording> to) {
  return {[to](const call_batch& batch) { to->batches.push_back(batch); }};
}

inline http_sink::behavior_type record_requests(http_sink::pointer, std::shared_ptr<recording> to) {
  return {[to](const http_request& request) { to->requests.push_back(request); }};
}

inline gateway_sink::behavior_type record_gateway(gateway_sink::pointer,
                                                  std::shared_ptr<recording> to) {
  return {[to](const http_request& request) { to->gateway_requests.push_back(request); },
          [to](const http_event& event) { to->gateway_events.push_back(event); }};
}

struct test_config : caf::actor_system_config {
  test_config() {
    register_messages(*this);
    load<caf::io::middleman, caf::io::network::test_multiplexer>();
    set("scheduler.policy", caf::atom("testing"));
    set("middleman.manual-multiplexing", true);
    set("middleman.attach-utility-actors", true);
  }
};

/// An edge on CAF's test multiplexer: no sockets, no threads, time by hand.
struct edge_fixture : testing::Test {
  using accept_handle = caf::io::accept_handle;
  using connection_handle = caf::io::connection_handle;

  static constexpr std::uint16_t port = 2379;
  static constexpr auto put = "/etcdserverpb.KV/Put";

  edge_fixture() {
    calls = system.spawn(record_calls, seen);
    pages = system.spawn(record_requests, seen);
    gateway = system.spawn(record_gateway, seen);
    config.number = 3;
    config.http.gateway_prefixes = {"/v3/"};
    config.http.streamed_paths = {"/v3/watch"};
  }

  ~edge_fixture() override {
    caf::anon_send_exit(edge, caf::exit_reason::kill);
    caf::anon_send_exit(calls, caf::exit_reason::kill);
    caf::anon_send_exit(pages, caf::exit_reason::kill);
    caf::anon_send_exit(gateway, caf::exit_reason::kill);
    settle();
    sched.clock().cancel_all();
  }

  void start() {
    mpx.provide_acceptor(port, acceptor);
    std::vector<listener> listeners;
    listeners.push_back(listener::by_port(port));
    edge = spawn_edge(system, config, {calls, pages, clock, counters, nullptr, gateway},
                      std::move(listeners));
    edge->attach_functor([this](const caf::error& reason) {
      ended = true;
      why = to_string(reason);
    });
    settle();
    caf::anon_send(edge, serve_clients{});
    settle();
  }

  void settle() {
    while (mpx.try_exec_runnable() || sched.try_run_once() || mpx.try_read_data()) {
    }
  }

  void pass(std::chrono::milliseconds time) {
    for (; time.count() > 0; time -= config.tick) {
      clock->time += config.tick;
      sched.advance_time(config.tick);
      settle();
    }
  }

  connection_handle connect(std::int64_t id) {
    auto handle = connection_handle::from_int(id);
    mpx.add_pending_connect(acceptor, handle);
    mpx.accept_connection(acceptor);
    settle();
    return handle;
  }

  /// Bytes wait in the virtual network until settle() reads them all in one round.
  void offer(connection_handle to, std::string_view bytes) {
    auto& network = mpx.virtual_network_buffer(to);
    network.insert(network.end(), bytes.begin(), bytes.end());
  }

  /// What the broker wrote to a connection; the kernel takes it.
  std::string taken_from(connection_handle handle) {
    auto& buffer = mpx.output_buffer(handle);
    std::string result{buffer.begin(), buffer.end()};
    buffer.clear();
    if (!result.empty())
      mpx.impl_ptr(handle)->data_transferred(&mpx, result.size(), 0);
    return result;
  }

  void exchange(grpc_peer& peer, connection_handle handle) {
    for (;;) {
      auto out = peer.output();
      offer(handle, out);
      settle();
      auto in = taken_from(handle);
      peer.input(in);
      settle();
      if (out.empty() && in.empty())
        return;
    }
  }

  std::vector<call_event> take_events() {
    std::vector<call_event> result;
    for (auto& batch : std::exchange(seen->batches, {}))
      for (auto& event : batch.events)
        result.push_back(event);
    return result;
  }

  test_config cfg;
  caf::actor_system system{cfg};
  caf::scheduler::test_coordinator& sched =
    dynamic_cast<caf::scheduler::test_coordinator&>(system.scheduler());
  caf::io::network::test_multiplexer& mpx =
    dynamic_cast<caf::io::network::test_multiplexer&>(system.middleman().backend());
  accept_handle acceptor = accept_handle::from_int(1);
  std::shared_ptr<set_clock> clock = std::make_shared<set_clock>();
  std::shared_ptr<edge_counters> counters = std::make_shared<edge_counters>();
  std::shared_ptr<recording> seen = std::make_shared<recording>();
  call_sink calls;
  http_sink pages;
  gateway_sink gateway;
  edge_config config;
  edge_actor edge;
  bool ended = false;
  std::string why;
};

} // namespace troupe::test
