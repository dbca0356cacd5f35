#include "test/sim/handover.hpp"

#include "actors/sim/scenario/clients.hpp"
#include "actors/sim/cluster/cluster.hpp"
#include "actors/sim/core/trace.hpp"

#include <algorithm>
#include <chrono>
#include <random>

namespace troupe::sim {

namespace {

using namespace std::chrono_literals;

class handover {
public:
  explicit handover(const handover_plan& plan)
      : plan_(plan),
        cluster_({.nodes = plan.nodes, .seed = plan.seed, .sync = plan.sync, .way = plan.way},
                 trace_),
        clients_(cluster_, {.clients = 3, .leases = false, .compactions = false}, plan.seed),
        random_(plan.seed ^ 0x68616e646f766572) {
    cluster_.serve({&clients_});
    clients_.begin();
  }

  handover_report take() {
    handover_report report{.bound = 4 * plan_.way + plan_.sync};
    if (!plan_.planned)
      report.bound += 2 * cluster_.election_timeout();
    cluster_.run_until(1s + sim_time{random_() % 1'000'000'000});
    if (plan_.planned)
      come_to_rest();
    const auto old = cluster_.leader();
    if (old == 0) {
      report.failure = "nobody leads after a second";
      return report;
    }
    const auto begin = cluster_.now();
    strike(old);
    constexpr auto patience = 10s;
    cluster_.run_until(begin + patience, [&] { return is_over(old); });
    report.pause = cluster_.now() - begin;
    report.failure = cluster_.failure();
    return report;
  }

private:
  void strike(node_number old) {
    const auto next = 1 + (old - 1 + 1 + random_() % (plan_.nodes - 1)) % plan_.nodes;
    const auto at = std::chrono::floor<std::chrono::milliseconds>(cluster_.now());
    cluster_.plan(plan_.planned
                    ? fault{.at = at, .kind = fault_kind::transfer, .node = unsigned(next)}
                    : fault{.at = at, .kind = fault_kind::kill, .node = old, .lasts = 60s});
  }

  void come_to_rest() {
    clients_.end();
    cluster_.run_until(cluster_.now() + 10s, [this] { return clients_.is_quiet(); });
    cluster_.run_until(cluster_.now() + 10 * (plan_.way + plan_.sync));
  }

  bool is_over(node_number old) {
    // Looking costs more than a step.
    if (!plan_.planned && cluster_.now() < asked_ + 100us)
      return written_;
    asked_ = cluster_.now();
    const auto leader = cluster_.leader();
    if (plan_.planned)
      return leader != 0 && leader != old;
    if (leader != 0 && leader != old && !writing_) {
      writing_ = true;
      clients_.put_once(leader, [this](bool success) {
        written_ = success;
        writing_ = false;
      });
    }
    return written_;
  }

  handover_plan plan_;
  trace trace_;
  cluster cluster_;
  clients clients_;
  std::mt19937_64 random_;
  sim_time asked_{0};
  bool writing_ = false;
  bool written_ = false;
};

} // namespace

handover_report measure_handover(const handover_plan& plan) {
  return handover{plan}.take();
}

} // namespace troupe::sim
