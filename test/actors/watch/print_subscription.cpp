// Subscribes to a range and prints one line per callback, until its input ends.
// Usage: print_subscription PORT KEY RANGE_END START PROGRESS_MS USER PASSWORD TOKEN

#include "actors/watch/remote_subscription.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <iostream>
#include <limits>
#include <string>

int main(int argc, char** argv) {
  if (argc != 9)
    return 2;
  std::cin.tie(nullptr);
  std::cout << std::unitbuf;
  caf::actor_system_config config;
  troupe::watch::prepare_subscriptions(config);
  caf::actor_system system{config};
  troupe::watch::remote_calls calls{
    .on_started = [](const auto& x) { std::cout << "started " << x.revision << '\n'; },
    .on_changes =
      [](const auto& x) {
        for (const auto& event : x.events)
          std::cout << "changed " << event.kv.key << '\n';
      },
    .on_lost = [](const auto& x) { std::cout << "lost " << static_cast<int>(x.reason) << '\n'; },
    .progress_interval = std::chrono::milliseconds{std::stoi(argv[5])}};
  if (calls.progress_interval.count() > 0)
    calls.on_progress = [](const auto& x) { std::cout << "progress " << x.upto << '\n'; };
  const auto node =
    troupe::watch::connect(system, "127.0.0.1", static_cast<std::uint16_t>(std::stoi(argv[1])));
  const auto subscription = troupe::watch::subscribe(
    system, node, {.key = argv[2], .range_end = argv[3], .start_revision = std::stoll(argv[4])},
    calls, {argv[6], argv[7], argv[8]});
  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
}
