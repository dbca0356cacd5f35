#pragma once

#include <chrono>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <string>
#include <troupe/cache.hpp>
#include <troupe/client.hpp>
#include <troupe/cluster.hpp>
#include <vector>

namespace troupe::conformance {

using namespace std::chrono_literals;

/// The limit for anything that is expected to happen.
inline constexpr std::chrono::milliseconds deadline = 60s;

/// Returns what conformance_test.py has put into the environment under this name, or "".
std::string setting(const std::string& name);

/// Returns the options for the servers of the driver.
client_options default_options();

client connect(const client_options& options = default_options());

/// Returns the cluster in this process, or null if the servers are processes.
cluster* embedded_cluster();

std::size_t member_count();

/// Kills all servers, restarts them, and waits until they accept writes.
void restart_servers();

/// Has the driver pause ('p'), continue ('c'), or kill and restart ('k') a server process.
void control_server(char action, std::size_t member);

/// Polls until the condition holds. Returns false after `deadline`.
bool eventually(const std::function<bool()>& condition);

class suite : public testing::Test {
protected:
  /// Returns a key that no other test uses.
  static std::string key(const std::string& name = {}) {
    return testing::UnitTest::GetInstance()->current_test_info()->name() + ("/" + name);
  }

  client store = connect();
};

/// Matches a function that throws `kv::error` with this code and outcome.
inline auto fails_with(kv::error_code code, kv::outcome outcome = kv::outcome::not_executed) {
  return testing::Throws<kv::error>(testing::AllOf(
    testing::Property(&kv::error::code, code), testing::Property(&kv::error::outcome, outcome)));
}

/// Reads updates until there are at least `count` events.
inline std::vector<kv::event> read_events(kv::subscription<kv::changes>& from, std::size_t count) {
  std::vector<kv::event> events;
  while (events.size() < count)
    for (auto update = from.next(deadline).value(); auto& event : update.events)
      events.push_back(std::move(event));
  return events;
}

} // namespace troupe::conformance
