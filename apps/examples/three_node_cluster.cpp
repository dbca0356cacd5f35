// Runs three members in this process. Writes and a watch continue after the leader stops.
//
// Output:
//   watched: hello
//   stopped the leader
//   watched: hello again
//   the restarted member reads: hello again

#include <iostream>
#include <troupe/troupe.hpp>

int main() {
  troupe::log_to_outputs(troupe::log_level::error);
  const auto cluster = troupe::cluster::launch(3);

  // This client calls the members without a socket, and fails over between them.
  const auto store = cluster->connect();
  auto watch = store.watch("greeting");
  const auto print_changes = [&] {
    for (const auto& event : watch.next().events)
      std::cout << "watched: " << event.current.value << '\n';
  };

  store.put("greeting", "hello");
  print_changes();

  const auto old_leader = cluster->leader();
  cluster->stop(old_leader);
  std::cout << "stopped the leader\n";

  cluster->leader(); // Waits for the election.
  store.put("greeting", "hello again");
  print_changes();

  // Reads are linearizable, so the member catches up before it responds.
  cluster->restart(old_leader);
  const auto greeting = cluster->connect(old_leader).get("greeting");
  std::cout << "the restarted member reads: " << greeting.value().value << '\n';
}
