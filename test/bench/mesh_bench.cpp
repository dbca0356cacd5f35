// Measures a mesh of actor systems in one process, over loopback and with one embedded member.
//
// Usage: mesh_bench [CALLS [ENTITIES [REMINDERS]]]

#include <algorithm>
#include <caf/all.hpp>
#include <caf/io/middleman.hpp>
#include <ctime>
#include <fmt/format.h>
#include <fstream>
#include <thread>
#include <troupe/troupe.hpp>
#include <unistd.h>

namespace {

using stopwatch = std::chrono::steady_clock;
using adder = caf::typed_actor<caf::replies_to<int>::with<int>>;

adder::behavior_type add(int summand) {
  return {[summand](int number) { return number + summand; }};
}

adder::behavior_type add_as_owner(const troupe::ownership&, int summand) {
  return add(summand);
}

struct bench_config : caf::actor_system_config {
  bench_config() {
    load<caf::io::middleman>();
    // Idle workers of the default policy poll, which would count as CPU time.
    set("scheduler.policy", caf::atom("sharing"));
    set("scheduler.max-threads", std::size_t{2});
  }
};

struct bench_process {
  explicit bench_process(const troupe::cluster& members)
      : mesh{join_mesh(system, members.connect())} {}

  /// Makes `count` calls, `window` at a time, and returns the last result.
  int call(const std::function<adder(int)>& receiver, int count = 1, int window = 1) {
    int result = 0;
    for (int sent = 0; sent < count;) {
      std::vector<decltype(self->request(adder{}, caf::infinite, 0))> pending;
      while (sent < count && std::ssize(pending) < window)
        pending.push_back(self->request(receiver(sent++), caf::infinite, 0));
      for (auto& each : pending)
        each.receive([&](int sum) { result = sum; },
                     [](const caf::error& failure) { throw troupe::kv::to_error(failure); });
    }
    return result;
  }

  bench_config config;
  caf::actor_system system{config};
  troupe::mesh_membership mesh;
  caf::scoped_actor self{system};
};

double microseconds_since(stopwatch::time_point start) {
  return std::chrono::duration<double, std::micro>{stopwatch::now() - start}.count();
}

double median(std::vector<double> values) {
  std::ranges::sort(values);
  return values[values.size() / 2];
}

long resident_bytes() {
  long pages = 0;
  std::ifstream{"/proc/self/statm"} >> pages >> pages;
  return pages * sysconf(_SC_PAGESIZE);
}

void measure_calls(const troupe::cluster& members, bench_process& caller, int calls) {
  bench_process server{members};
  server.mesh.host_singleton("adder", add_as_owner, 1);
  const auto published = server.system.spawn(add, 1);
  const auto port = *server.system.middleman().publish(published, 0, "127.0.0.1");
  const std::map<std::string, adder> handles{
    {"CAF remote actor", *caller.system.middleman().remote_actor<adder>("127.0.0.1", port)},
    {"proxy", caller.mesh.singleton<adder>("adder")}};
  for (const int window : {1, 100}) {
    std::map<std::string, std::vector<double>> elapsed;
    std::map<std::string, std::vector<double>> cpu;
    for (int round = 0; round < 5; ++round)
      for (const auto& handle : handles) {
        const auto start = stopwatch::now();
        const auto cpu_start = std::clock();
        caller.call([&](int) { return handle.second; }, calls, window);
        elapsed[handle.first].push_back(microseconds_since(start) / calls);
        cpu[handle.first].push_back(static_cast<double>(std::clock() - cpu_start) / calls);
      }
    for (const auto& [name, times] : elapsed)
      fmt::print("{}, {} in flight: {:.1f} us per call, {:.1f} us of CPU\n", name, window,
                 median(times), median(cpu[name]));
  }
  caf::anon_send_exit(published, caf::exit_reason::user_shutdown);
}

void measure_moves(const troupe::cluster& members, bench_process& caller) {
  const auto proxy = [&](int) { return caller.mesh.singleton<adder>("moving"); };
  const auto store = members.connect();
  std::unique_ptr<bench_process> owner;
  std::vector<double> times;
  for (int round = 0; round <= 15; ++round) {
    auto next = std::make_unique<bench_process>(members);
    auto offers = store.watch(troupe::kv::prefix("mesh/offers/moving/"));
    next->mesh.host_singleton("moving", add_as_owner, round);
    offers.next();
    const auto start = stopwatch::now();
    if (owner)
      owner->mesh = {};
    while (caller.call(proxy) != round) {
    }
    if (owner)
      times.push_back(microseconds_since(start) / 1000);
    owner = std::move(next);
  }
  fmt::print(
    "from a clean stop to the next owner's response: median {:.1f} ms, at most {:.1f} ms\n",
    median(times), std::ranges::max(times));
}

void measure_entities(bench_process& host, int count) {
  const auto entities =
    host.mesh.host_entities("many", {.idle_timeout = troupe::kv::forever}, add_as_owner, 1);
  const auto before = resident_bytes();
  host.call([&](int id) { return entities[std::to_string(id)]; }, count, 100);
  const auto after = resident_bytes();
  std::vector<adder> plain(count / 10 + 1);
  for (auto& actor : plain)
    actor = host.system.spawn(add, 1);
  host.call([&](int index) { return plain[index]; }, count / 10 + 1, 100);
  fmt::print("{} entities: {} MiB, {} bytes each; a plain CAF actor takes {}\n", count,
             (after - before) >> 20, (after - before) / count,
             (resident_bytes() - after) / std::ssize(plain));
}

adder::behavior_type add_durably(const troupe::durable<int>& me) {
  return {[=](int) { return ++*me; }};
}

adder::behavior_type add_by_commit(adder::stateful_pointer<int> self,
                                   const troupe::ownership& owner) {
  return {[=](int) {
    auto sum = self->make_response_promise<int>();
    const troupe::kv::put write{"counts/" + owner.id(), std::to_string(++self->state)};
    owner.commit(self, troupe::kv::txn{}.then(write),
                 [=](const auto&) mutable { sum.deliver(self->state); });
    return sum;
  }};
}

/// Each caller sends its next request when it has a response.
void call_in_turn(caf::event_based_actor* self, const adder& to, int left) {
  if (left > 0)
    self->request(to, caf::infinite, 0)
      .then([=](int) { call_in_turn(self, to, left - 1); },
            [](const caf::error& failure) { throw troupe::kv::to_error(failure); });
}

void measure_writes(const troupe::cluster& members, bench_process& caller, int calls) {
  bench_process server{members};
  server.mesh.host_entities("durable", {}, add_durably);
  server.mesh.host_entities("commit", {}, add_by_commit);
  for (const auto& [callers, entities] : {std::pair{1, 1}, {100, 1}, {100, 100}})
    for (const std::string name : {"commit", "durable"}) {
      const auto all = caller.mesh.entities<adder>(name);
      caller.call([&](int id) { return all[std::to_string(id)]; }, entities, entities);
      const int each =
        std::max(calls * (name == "durable" && callers > 1 ? 10 : 1) / (callers + 4), 1);
      const auto start = stopwatch::now();
      const auto cpu_start = std::clock();
      std::vector<caf::actor> running;
      running.reserve(callers);
      for (int id = 0; id < callers; ++id)
        running.push_back(
          caller.system.spawn(call_in_turn, all[std::to_string(id % entities)], each));
      caller.self->wait_for(running);
      fmt::print("{}, {} callers, {} entities: {:.0f} writes/s, {:.1f} us of CPU each\n", name,
                 callers, entities, 1e6 * each * callers / microseconds_since(start),
                 static_cast<double>(std::clock() - cpu_start) / (each * callers));
    }
}

using sleeper = adder::extend<caf::reacts_to<troupe::reminder>>;

/// Stores that many reminders, which are due after an hour or more.
sleeper::behavior_type sleep_long(sleeper::pointer self, const troupe::ownership& owner) {
  return {[=](int count) {
            auto promise = self->make_response_promise<int>();
            troupe::kv::txn txn;
            for (int i = 1; i <= count; ++i)
              txn.then(owner.remind("wake", std::chrono::hours{i}));
            owner.commit(self, txn, [=](const auto&) mutable { promise.deliver(count); });
            return promise;
          },
          [](const troupe::reminder&) {}};
}

void measure_reminders(bench_process& host, int count) {
  const auto sleepers =
    host.mesh.host_entities("sleepers", {.idle_timeout = std::chrono::seconds{1}}, sleep_long);
  for (const int stored : {0, count}) {
    for (int id = 0; id < stored / 100; ++id)
      host.self->request(sleepers[std::to_string(id)], caf::infinite, 100)
        .receive([](int) {},
                 [](const caf::error& failure) { throw troupe::kv::to_error(failure); });
    // The store has work to do for a minute after the last write. The measured minute includes
    // one read of the due reminders.
    std::this_thread::sleep_for(std::chrono::seconds{90});
    const auto start = std::clock();
    std::this_thread::sleep_for(std::chrono::minutes{1});
    fmt::print("{} stored reminders: {} ms of CPU in a minute, with the store\n", stored,
               (std::clock() - start) / 1000);
  }
}

} // namespace

int main(int argc, char** argv) {
  troupe::log_to_outputs(troupe::log_level::error);
  const auto members = troupe::cluster::launch(1);
  bench_process caller{*members};
  measure_calls(*members, caller, argc > 1 ? std::stoi(argv[1]) : 10'000);
  measure_writes(*members, caller, argc > 1 ? std::stoi(argv[1]) : 10'000);
  measure_moves(*members, caller);
  if (argc > 3)
    measure_reminders(caller, std::stoi(argv[3]));
  measure_entities(caller, argc > 2 ? std::stoi(argv[2]) : 1'000'000);
}
