#include "actors/sim/scenario/overload.hpp"

#include "actors/sim/scenario/load_clients.hpp"
#include "actors/sim/scenario/service_check.hpp"

#include <algorithm>
#include <deque>
#include <fmt/format.h>
#include <initializer_list>
#include <random>
#include <vector>

namespace troupe::sim {

namespace {

using namespace std::chrono_literals;

/// By then the members have a leader and have raised their feature level.
constexpr std::chrono::milliseconds warm_up = 3s;

class phase_generator {
public:
  phase_generator(std::uint64_t seed, unsigned nodes) : random_(seed), nodes_(nodes) {}

  /// A run changes either its limits or its kind of write. Admitted entries cannot be taken back,
  /// so both changes at once multiply the backlog by up to 25, whatever the pacing does.
  fault_script draw(std::chrono::milliseconds end) {
    const bool limits_change = random_() % 3 != 0;
    draw_write();
    draw_limits(write_.bytes != 0);
    fault_script script;
    for (auto at = warm_up; at < end;) {
      const auto length = std::min(2s + (1ms * static_cast<int>(random_() % 10'000)), end - at);
      auto phase = limits_;
      phase.push_back(draw_load());
      for (auto& each : phase) {
        each.at = at;
        // The end of a limit must come before the start of the next, which it would lift.
        each.lasts = length - 1ms;
        script.push_back(each);
      }
      at += length;
      if (limits_change)
        draw_limits(write_.bytes != 0);
      else
        draw_write();
    }
    return script;
  }

private:
  std::int64_t one_of(std::initializer_list<std::int64_t> all) {
    return std::data(all)[random_() % all.size()];
  }

  node_number node_or_all() {
    return random_() % 2 == 0 ? 0 : 1 + static_cast<node_number>(random_() % nodes_);
  }

  void draw_write() {
    // Large values are costly to simulate.
    if (random_() % 4 == 0)
      write_ = {.puts = 1, .bytes = 20'000};
    else
      write_ = {.puts = one_of({1, 1, 5}), .scans = one_of({0, 0, 1})};
  }

  void draw_limits(bool with_slow_links) {
    limits_.clear();
    std::vector<std::int64_t> put_ms;
    for (node_number node = 1; node <= nodes_; ++node) {
      put_ms.push_back(overload_cpu_per_put.count() * one_of({10, 10, 10, 15, 20, 50, 50}) / 10);
      if (put_ms.back() != overload_cpu_per_put.count())
        limits_.push_back({.kind = fault_kind::slow_cpu, .node = node, .amount = put_ms.back()});
    }
    std::ranges::sort(put_ms);
    quorum_put_ms_ = put_ms[nodes_ / 2];
    if (!with_slow_links)
      return;
    fault links{
      .kind = fault_kind::bandwidth, .node = node_or_all(), .amount = one_of({500, 1250})};
    if (random_() % 2 == 0)
      std::swap(links.node, links.peer);
    limits_.push_back(links);
  }

  fault draw_load() {
    auto load = write_;
    load.kind = random_() % 2 == 0 ? fault_kind::open_load : fault_kind::closed_load;
    load.node = node_or_all();
    const auto write_ms = quorum_put_ms_ * (load.puts + (store_cpu::puts_per_scan * load.scans));
    // Closed-loop clients offer as many seconds of work at a time.
    const auto percent_of_capacity = one_of({50, 100, 200, 300, 1000, 1000});
    load.amount = std::max<std::int64_t>(10 * percent_of_capacity / write_ms, 1);
    return load;
  }

  std::mt19937_64 random_;
  unsigned nodes_;
  fault write_;
  fault_script limits_;
  std::int64_t quorum_put_ms_ = 0;
};

class overload_run {
public:
  overload_run(cluster& members, std::uint64_t seed) : cluster_(members), seed_(seed) {}

  overload_counts take(const fault_script& script) {
    cluster_.serve({&rpc_});
    auto end = warm_up;
    for (const auto& each : script) {
      plan(each);
      end = std::max(end, each.at + each.lasts);
    }
    cluster_.stage().at(warm_up, [this] { service_.run(); });
    cluster_.run_until(end);
    const auto writes_under_load = total(&load_clients::counts::acknowledged);
    if (cluster_.failure().empty() && recover(end))
      settle();
    return {.writes_under_load = writes_under_load,
            .acknowledged = total(&load_clients::counts::acknowledged),
            .refused = total(&load_clients::counts::refused),
            .unknown = total(&load_clients::counts::unknown),
            .refused_gets = service_.seen().refused_gets,
            .timed_out_gets = service_.seen().timed_out_gets,
            .ended_watches = service_.seen().ended_watches,
            .leader_changes = service_.seen().leader_changes};
  }

private:
  void plan(const fault& what) {
    cluster_.plan(what);
    if (is_load(what.kind))
      loads_.emplace_back(cluster_, rpc_, what, (seed_ * 31) + loads_.size());
  }

  std::uint64_t total(std::uint64_t load_clients::counts::* count) const {
    std::uint64_t sum = 0;
    for (const auto& each : loads_)
      sum += each.seen().*count;
    return sum;
  }

  /// Checks that the throughput returns when the load falls.
  bool recover(std::chrono::milliseconds from) {
    constexpr auto bound = 10s;
    constexpr auto measured = 4s;
    cluster_.heal();
    plan({.at = from,
          .kind = fault_kind::open_load,
          .lasts = bound + measured,
          .amount = 600ms / overload_cpu_per_put});
    const auto& seen = loads_.back().seen();
    cluster_.run_until(from + bound);
    const auto before = seen;
    cluster_.run_until(from + bound + measured);
    const auto offered = seen.offered - before.offered;
    const auto acknowledged = seen.acknowledged - before.acknowledged;
    if (10 * acknowledged < 8 * offered)
      cluster_.report(fmt::format("{} s after the load has fallen, only {} of {} writes succeed",
                                  bound.count(), acknowledged, offered));
    return cluster_.failure().empty();
  }

  /// Waits for the slowest member, and checks that no refused write was executed.
  void settle() {
    const auto is_settled = [this] {
      return total(&load_clients::counts::in_flight) == 0 && cluster_.unsettled().empty();
    };
    for (const auto end = 2 * cluster_.now(); cluster_.now() < end && !is_settled();)
      if (!cluster_.run_until(cluster_.now() + 1s))
        return;
    // Retries that were backing off end, and so do the members' health verdicts.
    if (!cluster_.run_until(cluster_.now() + 5s))
      return;
    if (!is_settled())
      return cluster_.report("the cluster does not become idle: " + cluster_.unsettled());
    cluster_.judge_settled();
    const auto executed = static_cast<std::uint64_t>(cluster_.node(1).data().store->revision() - 1);
    const auto acknowledged = total(&load_clients::counts::acknowledged);
    const auto unknown = total(&load_clients::counts::unknown);
    if (executed < acknowledged || executed > acknowledged + unknown)
      cluster_.report(fmt::format("{} writes were executed, but {} acknowledged and {} unknown",
                                  executed, acknowledged, unknown));
  }

  cluster& cluster_;
  std::uint64_t seed_;
  rpc_client rpc_{cluster_};
  service_check service_{cluster_, rpc_};
  std::deque<load_clients> loads_;
};

} // namespace

fault_script generate_overload(std::uint64_t seed, unsigned nodes, std::chrono::milliseconds span) {
  return phase_generator{seed, nodes}.draw(warm_up + span);
}

overload_counts run_overload(cluster& members, const fault_script& script, std::uint64_t seed) {
  const auto counts = overload_run{members, seed}.take(script);
  members.serve({});
  return counts;
}

} // namespace troupe::sim
