// Runs an example as one of three real processes, each of which embeds a member of the store.

#pragma once

#include <caf/actor_system_config.hpp>
#include <caf/send.hpp>
#include <csignal>
#include <iostream>
#include <random>
#include <syncstream>
#include <troupe/troupe.hpp>

/// What an example needs from a real process, or from a node of the lab.
struct environment {
  troupe::mesh mesh;
  std::minstd_rand random;
  std::function<void(const std::string&)> print;
};

/// Handles `PROGRAM --member 1|2|3 [IP1 IP2 IP3]`: runs the actor `behavior` until Ctrl-C. No
/// port has TLS, so the addresses must be in a trusted network.
template <class Behavior>
int run_member(int argc, char** argv, Behavior behavior) try {
  const std::string number = argc == 3 || argc == 6 ? argv[2] : "";
  if (number != "1" && number != "2" && number != "3")
    throw std::invalid_argument{"usage: " + std::string{argv[0]} + " --member 1|2|3 [IP1 IP2 IP3]"};
  const auto ip_of = [=](int n) {
    return argc == 6 ? argv[2 + n] : "127.0.1." + std::to_string(n);
  };
  const auto ip = ip_of(std::stoi(number));
  sigset_t signals{};
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr); // Before any thread starts.

  troupe::node_config config{.name = "m" + number, .data_dir = "m" + number + ".troupe"};
  config.listen_client = {{ip, 2379}};
  config.listen_peer = {{ip, 2380}};
  config.advertise_client_urls = {"http://" + ip + ":2379"};
  config.advertise_peer_urls = {"http://" + ip + ":2380"};
  for (const int n : {1, 2, 3})
    config.initial_cluster.push_back({"m" + std::to_string(n), {"http://" + ip_of(n) + ":2380"}});
  troupe::log_to_outputs(troupe::log_level::warn);
  const auto member = troupe::node::launch(config);
  {
    caf::actor_system_config actors;
    caf::actor_system system{actors}; // Its destructor waits until the mesh has handed over.
    const auto mesh = troupe::join_mesh(
      system, member->connect(),
      {.listen = ip + ":2390", .ttl = std::chrono::seconds{5}, .allow_unauthenticated = true});
    const auto print = [](const auto& line) {
      std::osyncstream{std::cout} << line << '\n' << std::flush;
    };
    const auto actor =
      system.spawn(behavior, environment{mesh, std::minstd_rand{std::random_device{}()}, print});
    int signal = 0;
    sigwait(&signals, &signal);
    caf::anon_send_exit(actor, caf::exit_reason::user_shutdown);
  }
  member->shutdown(std::chrono::seconds{1});
  return 0;
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 2;
}
