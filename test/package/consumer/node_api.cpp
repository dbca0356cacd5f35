// Uses the stable headers outside <troupe/>.
// Launches a node, and prints the first change that a local and a remote subscription get.
// Usage: node_api DATA_DIR CLIENT_PORT PEER_PORT

#include "actors/node/node.hpp"
#include "actors/node/node_config.hpp"
#include "actors/watch/remote_subscription.hpp"
#include "actors/watch/subscription.hpp"
#include "messages/subscription.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <chrono>
#include <future>
#include <iostream>
#include <string>

int main(int argc, char** argv) {
  if (argc != 4)
    return 2;
  std::promise<std::string> local;
  std::promise<std::string> remote;

  troupe::node_config config;
  config.data_dir = argv[1];
  config.listen_client = {{"127.0.0.1", static_cast<std::uint16_t>(std::stoi(argv[2]))}};
  config.listen_peer = {{"127.0.0.1", static_cast<std::uint16_t>(std::stoi(argv[3]))}};
  config.listen_subscription = {{"127.0.0.1", 0}};
  config.advertise_client_urls = {std::string{"http://127.0.0.1:"} + argv[2]};
  config.advertise_peer_urls = {std::string{"http://127.0.0.1:"} + argv[3]};
  const auto node = troupe::node::launch(config);
  if (!node->await_ready(std::chrono::seconds{60}))
    return 1;

  const auto on_events = [&](const troupe::watch::watch_events& events) {
    local.set_value(std::string{events[0].change.kv.value});
  };
  const auto in_process =
    node->subscribe({.keys = {"services/", "services0"}}, 1, {.on_events = on_events});

  caf::actor_system_config system_config;
  troupe::watch::prepare_subscriptions(system_config);
  caf::actor_system system{system_config};
  const auto port = node->subscription_addresses().front().port;
  const auto face = troupe::watch::connect(system, "127.0.0.1", port);
  const auto as_actor = troupe::watch::subscribe(
    system, face, {.key = "services/", .range_end = "services0", .start_revision = 1},
    {.on_changes = [&](const troupe::changes_v1& x) { remote.set_value(x.events.at(0).kv.value); },
     .on_lost = [](const troupe::lost_v1&) {}});

  std::cout << "ready\n" << std::flush;
  std::cout << "local " << local.get_future().get() << '\n';
  std::cout << "remote " << remote.get_future().get() << '\n';
  node->shutdown(std::chrono::seconds{5});
}
