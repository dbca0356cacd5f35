// Runs under `troupe-lab cluster`, and fails unless the client outlives the silence of all its
// connections.

#include <cstdlib>
#include <iostream>
#include <ranges>
#include <string_view>
#include <troupe/client.hpp>
#include <vector>

int main() try {
  using namespace std::chrono_literals;
  const auto endpoints = std::string_view{std::getenv("ETCD_ENDPOINTS")} | std::views::split(',')
                         | std::ranges::to<std::vector<std::string>>();
  const auto store = troupe::client::connect({.endpoints = endpoints});
  // This opens a connection to each member.
  store.call(troupe::kv::get_cluster{});
  // NOLINTNEXTLINE(bugprone-command-processor): the command is fixed.
  if (std::system("curl -sfd '' $TROUPE_LAB_URL/faults/silent_connection") != 0)
    return 2;
  store.get("any", {.timeout = 12s}); // Pings would take 16 s.
  return 0;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
