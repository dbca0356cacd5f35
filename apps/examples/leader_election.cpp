// Two schedulers campaign for leadership. Fencing rejects the writes of one that has lost it.
//
// Output:
//   blue leads
//   blue writes: accepted
//   green leads, with a greater fencing token
//   green writes: accepted
//   blue writes: rejected
//   the job is assigned by green

#include <future>
#include <iostream>
#include <string>
#include <troupe/troupe.hpp>

namespace kv = troupe::kv;

/// Writes only if `leadership` still holds when the cluster applies the transaction.
void assign_job(const troupe::client& store, const kv::held_lock& leadership,
                const std::string& name) {
  const auto result = store.commit(kv::txn{}.when(leadership.guard()).then(kv::put{"job", name}));
  std::cout << name << " writes: " << (result.succeeded ? "accepted" : "rejected") << '\n';
}

int main() {
  troupe::log_to_outputs(troupe::log_level::error);
  const auto cluster = troupe::cluster::launch(3);
  const auto blue = cluster->connect();
  const auto green = cluster->connect();

  const auto blue_leadership = blue.campaign("scheduler", "blue");
  std::cout << "blue leads\n";
  auto green_campaign =
    std::async(std::launch::async, [&] { return green.campaign("scheduler", "green"); });
  assign_job(blue, blue_leadership, "blue");

  // Blue loses its lease, as it would after a long pause or a network partition.
  cluster->connect().call(kv::release{blue_leadership.id()});

  // A system outside the store fences by refusing tokens below the highest that it has seen.
  const auto green_leadership = green_campaign.get();
  if (green_leadership.fencing_token() > blue_leadership.fencing_token())
    std::cout << "green leads, with a greater fencing token\n";
  assign_job(green, green_leadership, "green");

  // Blue acts as if it still led.
  assign_job(blue, blue_leadership, "blue");
  std::cout << "the job is assigned by " << green.get("job").value().value << '\n';
}
