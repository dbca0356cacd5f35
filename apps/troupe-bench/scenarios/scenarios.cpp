#include "apps/troupe-bench/scenarios/scenarios.hpp"

#include "apps/troupe-bench/load/server_usage.hpp"

#include <iostream>
#include <unistd.h>

namespace troupe::bench {

namespace {

process_usage usage_of_self() {
  return usage_of(static_cast<std::uint64_t>(getpid()));
}

} // namespace

outcome run(const settings& chosen) {
  switch (chosen.wanted) {
  case command::put:
  case command::range:
  case command::lease_grant:
    return run_calls(chosen);
  case command::lease_keepalive:
    return run_renewals(chosen);
  case command::watch_create:
    return run_watch_create(chosen);
  case command::watch_fanout:
    return run_fanout(chosen);
  case command::lease_expire:
    return run_expiry(chosen);
  case command::kubernetes:
    return run_kubernetes(chosen);
  case command::kubernetes_nodes:
    return run_kubernetes_nodes(chosen);
  case command::kubernetes_scale:
    return run_kubernetes_scale(chosen);
  case command::queue:
    return run_queue(chosen);
  case command::fleet:
    return run_fleet(chosen);
  case command::help:
    break;
  }
  return {};
}

void handshake(const settings& chosen, const char* word) {
  if (!chosen.handshake)
    return;
  std::cout << word << '\n' << std::flush;
  std::string line;
  std::getline(std::cin, line);
}

std::vector<connection*> connect_all(event_loop& loop, const settings& chosen, std::uint64_t count,
                                     std::int32_t stream_window) {
  std::vector<connection*> result;
  for (std::uint64_t i = 0; i < count; ++i)
    result.push_back(&loop.connect(chosen.endpoints[i % chosen.endpoints.size()], stream_window));
  loop.log_in(*result.front());
  return result;
}

void prepare(event_loop& loop, call_load load, const std::string& what) {
  loop.add(load);
  loop.finish([&] { return load.finished(); }, what);
  loop.remove(load);
  const auto result = load.take(clock::now());
  if (result.failed > 0)
    throw run_failed(what + " failed: " + result.errors.begin()->first);
}

void add_faults(outcome& to, const std::string& section, const std::string& name,
                std::uint64_t count) {
  to.figures.add(section, name, unit::count, static_cast<double>(count));
  to.good = to.good && count == 0;
}

void add_load(outcome& to, const std::string& section, const load_result& load) {
  to.figures.add(section, load);
  to.good = to.good && load.failed == 0;
}

usage_watch::usage_watch(std::uint64_t pid) : pid_{pid}, self_{usage_of_self()} {
  if (pid_ != 0)
    server_ = usage_of(pid_);
}

void usage_watch::add_to(report& figures) const {
  if (pid_ != 0)
    figures.add("server", server_, usage_of(pid_));
  figures.add("load generator", self_, usage_of_self());
}

double usage_watch::resident_growth() const {
  return pid_ == 0 ? 0 : usage_of(pid_).resident_bytes - server_.resident_bytes;
}

} // namespace troupe::bench
