/// Compares puts through an embedded client with puts over gRPC to the same node.
///
/// Usage: embedded_puts DIRECTORY [SECONDS [ROUNDS]]
///
/// The node's data goes into a temporary directory in DIRECTORY. Each round measures both clients,
/// and the medians are printed. The CPU time is that of the process, so it covers client and node.

#include <algorithm>
#include <atomic>
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/scoped_actor.hpp>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <future>
#include <stdexcept>
#include <string>
#include <troupe/client_actor.hpp>
#include <troupe/cluster.hpp>
#include <troupe/log.hpp>
#include <vector>

namespace {

using steady = std::chrono::steady_clock;

/// Hands out puts of 256 bytes to 10,000 keys until its time is over. Thread-safe.
class workload {
public:
  explicit workload(std::chrono::duration<double> span)
      : end_(steady::now() + std::chrono::duration_cast<steady::duration>(span)) {}

  bool is_over() const {
    return steady::now() >= end_;
  }

  troupe::kv::put next() {
    return {.key = "key/" + std::to_string(count_++ % 10'000), .value = std::string(256, 'v')};
  }

  std::int64_t count() const {
    return count_;
  }

private:
  steady::time_point end_;
  std::atomic<std::int64_t> count_ = 0;
};

void put_from_threads(const troupe::client& store, workload& work, int threads) {
  std::vector<std::future<void>> callers(threads);
  for (auto& caller : callers)
    caller = std::async(std::launch::async, [&] {
      while (!work.is_over())
        store.call(work.next());
    });
  for (auto& caller : callers)
    caller.get();
}

void put_in_sequence(caf::event_based_actor* self, const troupe::client_actor& store,
                     workload* work) {
  if (!work->is_over())
    self->request(store, caf::infinite, work->next())
      .then([=](const troupe::kv::put_result&) { put_in_sequence(self, store, work); },
            [](const caf::error& error) {
              std::fprintf(stderr, "a put failed: %s\n", troupe::kv::to_error(error).what());
            });
}

void put_from_actor(caf::actor_system& system, const troupe::client& store, workload& work,
                    int in_flight) {
  const auto body = [&](caf::event_based_actor* self, const troupe::client_actor& face) {
    for (int i = 0; i < in_flight; ++i)
      put_in_sequence(self, face, &work);
  };
  const caf::scoped_actor waiter{system};
  waiter->wait_for(system.spawn(body, troupe::spawn_client(system, store)));
}

struct scenario {
  const char* name;
  int concurrency;
  bool uses_actor;
};

struct samples {
  std::vector<double> puts_per_second;
  std::vector<double> cpu_us_per_put;
};

void measure(caf::actor_system& system, const troupe::client& store, const scenario& how,
             double seconds, samples& to) {
  const auto first_revision = store.put("start", "");
  const auto start = steady::now();
  const auto start_cpu = std::clock();
  workload work{std::chrono::duration<double>{seconds}};
  if (how.uses_actor)
    put_from_actor(system, store, work, how.concurrency);
  else
    put_from_threads(store, work, how.concurrency);
  const auto cpu_us = 1e6 * static_cast<double>(std::clock() - start_cpu) / CLOCKS_PER_SEC;
  const std::chrono::duration<double> took = steady::now() - start;
  const auto revision = store.put("end", "");
  if (revision != first_revision + work.count() + 1)
    throw std::runtime_error{"the store's revision does not match the number of puts"};
  to.puts_per_second.push_back(static_cast<double>(work.count()) / took.count());
  to.cpu_us_per_put.push_back(cpu_us / static_cast<double>(work.count()));
}

double median(std::vector<double> values) {
  std::ranges::sort(values);
  return (values[(values.size() - 1) / 2] + values[values.size() / 2]) / 2;
}

void run(const char* directory, double seconds, int rounds) {
  troupe::log_to_outputs(troupe::log_level::error);
  const auto use_server_defaults = [](std::size_t, troupe::node_config& config) {
    const troupe::node_config defaults;
    config.memory_budget_bytes = defaults.memory_budget_bytes;
    config.log_segment_bytes = defaults.log_segment_bytes;
    config.quota_bytes = -1;
  };
  const auto cluster = troupe::cluster::launch(
    {.members = 1, .parent_dir = directory, .configure = use_server_defaults});
  const auto embedded = cluster->member(0).connect();
  const auto remote = troupe::client::connect({.endpoints = cluster->endpoints()});
  caf::actor_system_config config;
  config.set("scheduler.policy", caf::atom("sharing"));
  config.set("scheduler.max-threads", 1);
  caf::actor_system system{config};

  std::printf("%-24s %16s %12s %6s %16s %12s\n", "callers", "embedded puts/s", "gRPC puts/s",
              "ratio", "embedded CPU us", "gRPC CPU us");
  for (const auto& how : {scenario{"1 thread", 1, false}, scenario{"64 threads", 64, false},
                          scenario{"1 actor, 256 in flight", 256, true}}) {
    samples local;
    samples grpc;
    for (int round = 0; round < rounds; ++round) {
      measure(system, embedded, how, seconds, local);
      measure(system, remote, how, seconds, grpc);
    }
    const auto local_rate = median(local.puts_per_second);
    const auto grpc_rate = median(grpc.puts_per_second);
    std::printf("%-24s %16.0f %12.0f %6.2f %16.1f %12.1f\n", how.name, local_rate, grpc_rate,
                local_rate / grpc_rate, median(local.cpu_us_per_put), median(grpc.cpu_us_per_put));
  }
}

} // namespace

int main(int argc, char** argv) try {
  const double seconds = argc > 2 ? std::strtod(argv[2], nullptr) : 2;
  const auto rounds = argc > 3 ? std::strtol(argv[3], nullptr, 10) : 3;
  const bool valid_seconds = seconds >= 0.01 && seconds <= 3600;
  if (argc < 2 || argc > 4 || !valid_seconds || rounds < 1 || rounds > 100) {
    std::fputs("usage: embedded_puts DIRECTORY [SECONDS (0.01 to 3600) [ROUNDS (1 to 100)]]\n",
               stderr);
    return 2;
  }
  run(argv[1], seconds, static_cast<int>(rounds));
} catch (const std::exception& error) {
  std::fprintf(stderr, "embedded_puts: %s\n", error.what());
  return 1;
}
