// Delivers one configuration change to 100,000 subscribers through two relays.
//
// Output:
//   100000 subscribers received the change
//   the cluster serves 2 watchers

#include <array>
#include <boost/asio/ip/tcp.hpp>
#include <iostream>
#include <latch>
#include <stdexcept>
#include <string>
#include <troupe/troupe.hpp>
#include <vector>

/// Reads the number of watchers from a member's metrics.
int watchers_of(const troupe::node& member) {
  const auto address = member.client_addresses().front();
  boost::asio::ip::tcp::iostream http{address.host, std::to_string(address.port)};
  http << "GET /metrics HTTP/1.0\r\n\r\n" << std::flush;
  for (std::string line; std::getline(http, line);)
    if (line.starts_with("etcd_debugging_mvcc_watcher_total "))
      return std::stoi(line.substr(line.find(' ')));
  throw std::runtime_error{"cannot read the metrics"};
}

int main() {
  constexpr int subscribers = 100'000;
  std::latch received{subscribers};

  troupe::log_to_outputs(troupe::log_level::error);
  const auto cluster = troupe::cluster::launch(3);

  // Each relay holds one watch on the cluster. In production it is a process: `troupe relay`.
  const troupe::relay_config config{.endpoints = cluster->endpoints(), .prefixes = {"config/"}};
  const std::array relays{troupe::relay::launch(config), troupe::relay::launch(config)};
  std::vector<troupe::cache::subscription> subscriptions;
  for (const auto& relay : relays) {
    const auto store = troupe::client::connect({.endpoints = relay->endpoints()});
    const troupe::cache settings{store, troupe::kv::prefix("config/")};
    for (int i = 0; i < subscribers / 2; ++i)
      subscriptions.push_back(settings.subscribe([&](const troupe::kv::changes& update) {
        received.count_down(std::ssize(update.events));
      }));
  }

  cluster->connect().put("config/log-level", "debug");
  received.wait();
  std::cout << subscribers << " subscribers received the change\n";

  int watchers = 0;
  for (std::size_t i = 0; i < cluster->size(); ++i)
    watchers += watchers_of(cluster->member(i));
  std::cout << "the cluster serves " << watchers << " watchers\n";
}
