#include "actors/edge/sockets/tls_handshakes.hpp"
#include "test/actors/net/tls_fixture.hpp"
#include "test/support/deadlines.hpp"

#include <algorithm>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <iterator>
#include <map>
#include <thread>

namespace troupe {
namespace {

using namespace std::chrono_literals;
using kind = handshake_event::kind;
using testing::HasSubstr;

struct handshakes : test::tls_fixture {
  void accept(std::uint64_t connection, bool allows_plaintext = false) {
    table.add(connection, {"10.0.0.1:5000", "10.0.0.1", allows_plaintext}, now);
  }

  /// Accepts a connection that sends its ClientHello.
  test::memory_client greet(std::uint64_t connection, const peer::certificate_files& files) {
    test::memory_client client{files};
    accept(connection);
    table.receive(connection, client.exchange(), now);
    return client;
  }

  void collect() {
    for (auto& event : table.take_events()) {
      auto& sent = output[event.connection];
      sent.insert(sent.end(), event.output.begin(), event.output.end());
      if (event.what != kind::progress)
        ended.emplace(event.connection, std::move(event));
    }
  }

  /// Runs steps until there are none, and returns their connections.
  std::vector<std::uint64_t> work() {
    std::vector<std::uint64_t> result;
    for (auto steps = table.take_steps(); !steps.empty(); steps = table.take_steps()) {
      for (auto& step : steps) {
        result.push_back(step.connection);
        step.run(context);
        table.finish(std::move(step), now);
      }
    }
    collect();
    return result;
  }

  /// Sends the client's second flight.
  void answer(std::uint64_t connection, const test::memory_client& client) {
    table.receive(connection, client.exchange(output[connection]), now);
  }

  void pass(std::chrono::nanoseconds time) {
    now += time;
    table.tick(now);
    collect();
  }

  static std::vector<std::string> addresses_of(const std::string& name) {
    return {name == "here.example" ? "10.0.0.1" : "10.0.0.2"};
  }

  tls::tls_context context{options, tls::port::client};
  edge_config config;
  tls_handshakes table{
    config, {[](const std::string&) { return std::vector<std::string>{}; }, addresses_of}};
  time_point now{1h};
  std::map<std::uint64_t, std::vector<char>> output;
  std::map<std::uint64_t, handshake_event> ended;
};

TEST_F(handshakes, keeps_the_order_of_data_that_arrives_during_a_step) {
  const auto client = greet(1, alice);
  work();
  auto flight = client.exchange(output[1]);
  flight += client.encrypt("first ");
  table.receive(1, flight, now);
  EXPECT_FALSE(table.wants_pause(1));
  table.receive(1, client.encrypt("second"), now);
  EXPECT_TRUE(table.wants_pause(1));
  work();
  const auto& event = ended.at(1);
  ASSERT_EQ(event.what, kind::established);
  std::vector<char> buffer;
  EXPECT_EQ(event.stream->decrypt(event.input, buffer, output[1]).plaintext, "first second");
}

TEST_F(handshakes, plaintext_is_served_only_where_the_listener_allows_it) {
  accept(1, true);
  accept(2, false);
  table.receive(1, "GET /", now);
  table.receive(2, "GET /", now);
  EXPECT_THAT(work(), testing::IsEmpty());
  EXPECT_EQ(ended.at(1).what, kind::plaintext);
  EXPECT_EQ(ended.at(1).input, "GET /");
  EXPECT_EQ(ended.at(2).what, kind::failed);
  EXPECT_THAT(std::string(output[2].begin(), output[2].end()), HasSubstr("400 Bad Request"));
}

// CVE-2026-73500
TEST_F(handshakes, the_deadline_holds_for_silent_and_for_slow_clients) {
  accept(1);
  accept(2);
  const auto hello = test::memory_client{}.exchange();
  for (std::size_t second = 0; second < 10; ++second) {
    EXPECT_THAT(ended, testing::IsEmpty());
    table.receive(2, hello.substr(second, 1), now);
    work();
    pass(1s);
  }
  EXPECT_THAT(ended.at(1).error, HasSubstr("timed out"));
  EXPECT_THAT(ended.at(2).error, HasSubstr("timed out"));
}

TEST_F(handshakes, beyond_the_cap_the_newest_waiting_client_gets_the_next_slot) {
  config.max_handshakes = 1;
  accept(1);
  const auto first = greet(2, alice);
  greet(3, alice);
  greet(4, alice);
  EXPECT_THAT(work(), testing::ElementsAre(2U)) << "a silent connection takes no slot";
  EXPECT_FALSE(table.wants_pause(3)) << "a paused connection would not report its end";
  table.receive(3, std::string(4096, 'x'), now);
  EXPECT_TRUE(table.wants_pause(3));
  answer(2, first);
  EXPECT_THAT(work(), testing::ElementsAre(2U, 4U));
  EXPECT_EQ(ended.at(2).what, kind::established);
}

TEST_F(handshakes, a_stalled_client_loses_its_slot_only_to_one_that_waits) {
  config.max_handshakes = 2;
  greet(1, alice);
  greet(2, alice);
  work();
  pass(config.handshake_stall_timeout);
  EXPECT_THAT(ended, testing::IsEmpty());
  greet(3, alice);
  pass(0s);
  EXPECT_THAT(work(), testing::ElementsAre(3U));
  EXPECT_THAT(ended.at(1).error, HasSubstr("stalled"));
  EXPECT_EQ(ended.size(), 1U);
}

TEST_F(handshakes, a_slow_client_keeps_its_slot_while_the_workers_have_a_backlog) {
  config.max_handshakes = 2;
  greet(1, alice);
  work();
  greet(2, alice);
  greet(3, alice);
  pass(config.handshake_stall_timeout);
  EXPECT_THAT(ended, testing::IsEmpty());
}

TEST_F(handshakes, a_step_keeps_its_slot_after_its_connection_timed_out) {
  config.max_handshakes = 1;
  greet(1, alice);
  auto steps = table.take_steps();
  pass(config.handshake_total_timeout);
  EXPECT_THAT(ended.at(1).error, HasSubstr("timed out"));
  greet(2, alice);
  EXPECT_THAT(work(), testing::IsEmpty());
  table.finish(std::move(steps.at(0)), now);
  EXPECT_THAT(work(), testing::ElementsAre(2U));
}

TEST_F(handshakes, a_slow_worker_serves_a_crowd_without_a_wasted_step) {
  constexpr std::size_t crowd = 40;
  config.max_handshakes = 30;
  std::map<std::uint64_t, test::memory_client> clients;
  for (std::uint64_t connection = 1; connection <= crowd; ++connection)
    clients.emplace(connection, greet(connection, alice));
  auto waiting = table.take_steps();
  for (std::size_t steps = 1; steps <= 2 * crowd; ++steps) {
    ASSERT_FALSE(waiting.empty());
    auto step = take_most_urgent(waiting);
    const auto connection = step.connection;
    step.run(context);
    pass(500ms);
    table.finish(std::move(step), now);
    collect();
    ASSERT_EQ(ended.size(), steps / 2);
    if (!ended.contains(connection))
      answer(connection, clients.at(connection));
    std::ranges::move(table.take_steps(), std::back_inserter(waiting));
  }
  for (const auto& [connection, event] : ended)
    EXPECT_EQ(event.what, kind::established) << event.error;
}

TEST_F(handshakes, the_step_of_a_closed_connection_returns_first_and_computes_nothing) {
  greet(1, alice);
  greet(2, alice);
  auto waiting = table.take_steps();
  table.lost(1);
  auto step = take_most_urgent(waiting);
  step.run(context);
  EXPECT_EQ(step.connection, 1U);
  EXPECT_EQ(step.stream, nullptr);
}

TEST_F(handshakes, reports_the_alert_of_a_client_that_has_already_closed) {
  const auto client = greet(1, alice);
  SSL_set_verify(client.ssl(), SSL_VERIFY_PEER, nullptr);
  work();
  answer(1, client);
  table.lost(1);
  work();
  EXPECT_THAT(ended.at(1).error, HasSubstr("unknown ca"));
  EXPECT_EQ(ended.at(1).remote, "10.0.0.1:5000");
}

TEST_F(handshakes, a_connection_that_closes_without_a_byte_is_no_failure) {
  accept(1);
  table.lost(1);
  pass(config.handshake_timeout);
  EXPECT_THAT(ended, testing::IsEmpty());
}

TEST_F(handshakes, checks_the_address_of_a_client_against_its_certificate) {
  config.checks_client_address = true;
  const std::pair<std::string, kind> cases[] = {{"", kind::established},
                                                {"IP:10.0.0.1", kind::established},
                                                {"IP:10.0.0.2", kind::failed},
                                                {"DNS:here.example", kind::established},
                                                {"DNS:there.example", kind::failed}};
  std::uint64_t connection = 0;
  for (const auto& [names, expected] : cases) {
    const auto client = greet(++connection, ca.issue({.alternative_names = names}));
    work();
    answer(connection, client);
    work();
    const auto deadline = std::chrono::steady_clock::now() + test::patience();
    while (!ended.contains(connection) && std::chrono::steady_clock::now() < deadline) {
      std::this_thread::yield();
      pass(0s);
    }
    EXPECT_EQ(ended.at(connection).what, expected) << names;
  }
}

} // namespace
} // namespace troupe
