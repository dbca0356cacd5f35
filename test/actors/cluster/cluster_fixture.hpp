#pragma once

#include "actors/net/port/tcp_socket.hpp"
#include "actors/node/embedded/channel.hpp"
#include "actors/node/wiring/node_internals.hpp"
#include "test/support/deadlines.hpp"
#include "test/support/fake_transport.hpp"
#include "test/support/faulty_file_system.hpp"

#include <array>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <optional>
#include <string>
#include <sys/socket.h>
#include <thread>
#include <troupe/cluster.hpp>

namespace troupe::test {

using namespace std::chrono_literals;

/// Long enough for a busy machine.
inline const client_options patient{.timeout = 60s};

/// Returns false if `condition` is still false after a minute.
inline bool eventually(const std::function<bool()>& condition) {
  const auto deadline = std::chrono::steady_clock::now() + test::patience();
  while (!condition()) {
    if (std::chrono::steady_clock::now() > deadline)
      return false;
    std::this_thread::sleep_for(2ms);
  }
  return true;
}

/// Returns the exception that `action` throws.
template <class Error = kv::error>
Error error_of(const std::function<void()>& action) {
  try {
    action();
  } catch (const Error& error) {
    return error;
  }
  throw std::logic_error{"the action did not throw"};
}

/// Repeats a put until it succeeds, because the loss of its member leaves its outcome unknown.
inline void put_surely(const client& store, const std::string& key, const std::string& value) {
  ASSERT_TRUE(eventually([&] {
    try {
      return store.put(key, value) > 0;
    } catch (const kv::error&) {
      return false;
    }
  }));
}

/// Returns the value of a metric on a node's client port, or -1.
inline double metric_of(const node& member, const std::string& series) {
  const unique_socket connection{::socket(AF_INET, SOCK_STREAM, 0)};
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(member.client_addresses().front().port);
  const std::string_view request = "GET /metrics HTTP/1.0\r\n\r\n";
  if (::connect(connection.get(), reinterpret_cast<sockaddr*>(&address), sizeof address) != 0
      || ::send(connection.get(), request.data(), request.size(), MSG_NOSIGNAL) < 0)
    return -1;
  std::string page;
  std::array<char, 4096> buffer{};
  for (ssize_t size = 0; (size = ::recv(connection.get(), buffer.data(), buffer.size(), 0)) > 0;)
    page.append(buffer.data(), static_cast<std::size_t>(size));
  const auto at = page.find("\n" + series + " ");
  return at == std::string::npos ? -1 : std::stod(page.substr(at + series.size() + 2));
}

/// A trusted channel to a node, for RPCs and details that the public client does not offer.
struct raw_client {
  explicit raw_client(const node& member)
      : channel(embedded::make_channel(loop, node_internals::port_of(member), true)) {}

  bool run_until(const std::function<bool()>& condition) const {
    return eventually([&] {
      loop->run();
      return condition();
    });
  }

  template <class Request>
  clients::call_status call(const Request& request) const {
    std::optional<clients::call_status> result;
    const auto pending = channel->call(
      {.method = clients::call_of<Request>::method}, blob{request.SerializeAsString()},
      [&](const clients::call_status& status, const blob&) { result = status; });
    EXPECT_TRUE(run_until([&] { return result.has_value(); }));
    return result.value();
  }

  std::shared_ptr<clients::fake::manual_loop> loop = std::make_shared<clients::fake::manual_loop>();
  std::unique_ptr<clients::channel> channel;
};

} // namespace troupe::test
