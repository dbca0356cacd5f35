#include "actors/sim/scenario/simulation.hpp"

#include "actors/sim/checks/lease_check.hpp"
#include "actors/sim/checks/linearizability.hpp"
#include "actors/sim/cluster/cluster.hpp"
#include "actors/sim/core/fault_shrinker.hpp"
#include "actors/sim/scenario/administrator.hpp"
#include "actors/sim/scenario/auth_administrator.hpp"
#include "actors/sim/scenario/clients.hpp"
#include "actors/sim/scenario/liveness_check.hpp"
#include "actors/sim/scenario/login_check.hpp"
#include "actors/sim/scenario/quota_administrator.hpp"
#include "actors/sim/scenario/run_timeline.hpp"
#include "actors/sim/scenario/topology_check.hpp"
#include "actors/sim/scenario/watch_clients.hpp"

#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <malloc.h>
#include <utility>

namespace troupe::sim {

namespace {

using namespace std::chrono_literals;

/// An entry takes 100 to 200 bytes.
std::uint64_t log_tail_of(const simulation_plan& plan) {
  constexpr std::array<std::uint64_t, 4> tails{600, 2000, 6000, 16 << 20};
  return plan.log_tail_bytes.value_or(tails[(plan.seed * 0x9e3779b97f4a7c15 >> 32) % tails.size()]);
}

bool uses_auth(const simulation_plan& plan) {
  if (plan.auth)
    return *plan.auth;
  if (plan.bug != planted_bug::none)
    return plan.bug == planted_bug::skip_apply_check || plan.bug == planted_bug::skip_read_check
           || plan.bug == planted_bug::lose_logins;
  return (plan.seed * 0xd1b54a32d192ed03 >> 32) % 4 == 0;
}

bool uses_quotas(const simulation_plan& plan) {
  if (plan.bug != planted_bug::none)
    return plan.bug == planted_bug::ignore_verdicts;
  return (plan.seed * 0xa0761d6478bd642f >> 32) % 3 == 0;
}

std::string title_of(const simulation_plan& plan) {
  auto title = fmt::format("Troupe, {} nodes, seed {}", plan.nodes, plan.seed);
  for (const auto& each : planted_bugs())
    if (each.bug == plan.bug)
      title += fmt::format(", planted bug {}", each.name);
  return title;
}

fault_script faults_of(const simulation_plan& plan) {
  return plan.faults ? *plan.faults
                     : generate_faults(plan.seed, {.nodes = plan.nodes,
                                                   .end = plan.span - 1000ms,
                                                   .kinds = plan.kinds,
                                                   .has_witness = plan.has_witness});
}

/// Every write takes a block of 4 KiB at least: there are few in a short file, and it goes soon.
cluster_config config_of(const simulation_plan& plan, const fault_script& faults) {
  const auto tail = log_tail_of(plan);
  const bool is_short = tail < (1 << 20);
  return {.nodes = plan.nodes,
          .spares = std::max(last_added(faults), plan.nodes) - plan.nodes,
          .seed = plan.seed,
          .bug = plan.bug,
          .log_tail_bytes = tail,
          .log_segment_bytes = is_short ? std::uint64_t{16} << 10 : std::uint64_t{16} << 20,
          .catch_up_log_bytes = is_short ? std::uint64_t{256} << 10 : std::uint64_t{1} << 30,
          .leader_lease_reads = plan.leader_lease_reads,
          .client_certificates = uses_auth(plan),
          .has_witness = plan.has_witness,
          .priorities = plan.priorities,
          .transfer_wait = 600ms};
}

/// @pre `report.history` is set.
void note_cluster(cluster& ended, const simulation_plan& plan, simulation_report& report) {
  report.failure = ended.failure();
  report.hash = ended.log().hash();
  report.lines = ended.log().lines();
  report.last_lines = ended.log().last_lines();
  if (plan.with_timeline)
    report.timeline = timeline_of(ended, report.history, title_of(plan));
  report.steps = ended.stage().steps();
  const auto& seen = ended.oracle().seen();
  report.elections = seen.elections;
  report.restarts = seen.restarts;
  report.overwritten = seen.overwritten;
  report.installations = ended.installations();
  report.reread = ended.reread();
  report.quarantines = ended.quarantines();
  report.configurations = seen.configurations;
  report.joint = seen.joint;
  report.departures = ended.departures();
  report.refused_logs = ended.refused_logs();
  report.witness_writes = ended.witness().history().size();
  report.witness_restores = ended.witness().restores();
  report.committed = seen.committed;
}

/// Sees many things that differ between runs of a seed's plan, so that few faults meet all kinds.
class run {
public:
  run(const simulation_plan& plan, sim::trace trace)
      : plan_(plan), trace_(std::move(trace)), report_{.faults = faults_of(plan)},
        cluster_(config_of(plan, report_.faults), trace_), administrator_(cluster_),
        auth_administrator_(cluster_, permissions_, plan.seed ^ 0x61757468),
        clients_(cluster_,
                 client_plan{.permissions = uses_auth(plan) ? &permissions_ : nullptr,
                             .requests = &requests_,
                             .authors = &authors_},
                 plan.seed ^ 0x636c69656e7473),
        watchers_(cluster_, 2, plan.seed ^ 0x7761746368657273), random_(plan.seed ^ 0x666c757368) {}

  simulation_report take() {
    if (work() && go_on())
      judge();
    note();
    return std::move(report_);
  }

private:
  bool work() {
    cluster_.serve({&watchers_, &clients_, &requests_, &logins_});
    for (const auto& each : report_.faults)
      if (changes_members(each.kind))
        administrator_.plan(each);
      else
        cluster_.plan(each);
    if (std::ranges::any_of(report_.faults, [](const fault& x) {
          return changes_members(x.kind) || x.kind == fault_kind::bit_rot;
        }))
      administrator_.begin();
    if (uses_auth(plan_)) {
      auth_administrator_.begin();
      logins_.begin();
    }
    if (uses_quotas(plan_))
      quotas_.begin();
    flush_sometimes();
    watchers_.begin();
    clients_.begin();
    liveness_.run_until(plan_.span);
    requests_.run_until(plan_.span);
    return cluster_.run_until(plan_.span);
  }

  /// Stores make flush points by themselves.
  void flush_sometimes() {
    cluster_.stage().after(std::chrono::milliseconds{random_() % 2000 + 1}, [this] {
      auto& node = cluster_.node(1 + static_cast<node_number>(random_() % cluster_.size()));
      if (node.is_up())
        node.flush_silently();
      flush_sometimes();
    });
  }

  /// Everything heals, and the cluster with it. It cannot if a log was damaged while whoever it
  /// would have taken in its place was about to leave.
  bool go_on() {
    watchers_.calm();
    administrator_.tidy_up();
    auth_administrator_.end();
    logins_.end();
    quotas_.end();
    cluster_.heal();
    if (!ends_with_alarm() && cluster_.can_decide() && recover())
      return settle();
    return report_.beyond_help = cluster_.failure().empty();
  }

  /// Without the alarm, a crash or a snapshot must have removed the difference; `settle` checks
  /// that.
  bool ends_with_alarm() {
    if (!cluster_.is_spoiled_pair())
      return false;
    cluster_.run_until(cluster_.now() + 8s, [this] { return cluster_.has_corrupt_alarm(); });
    return cluster_.has_corrupt_alarm();
  }

  /// Liveness: after faults have ended a write succeeds within a few election timeouts.
  bool recover() {
    const auto healed = cluster_.now();
    const auto bound = 20 * cluster_.election_timeout() + 2s;
    const auto written = [this] { return written_; };
    write_last();
    // A leader that was paused may find a change of the members in its mailbox, which needs one
    // whose log was damaged meanwhile.
    cluster_.run_until(healed + cluster_.election_timeout(), written);
    const bool can_decide = cluster_.can_decide();
    const bool lives = cluster_.run_until(healed + bound, written);
    // A late request may give the witness's lock to a member whose log is lost.
    if (lives && !written_ && can_decide && (!plan_.has_witness || cluster_.can_decide()))
      cluster_.report(fmt::format("no write is acknowledged within {} ms of healing",
                                  std::chrono::floor<std::chrono::milliseconds>(bound).count()));
    report_.recovered_in = cluster_.now() - healed;
    return written_ && cluster_.failure().empty();
  }

  void write_last() {
    if (auto leader = cluster_.leader(); leader != 0 && !writing_ && !liveness_.is_writing()) {
      writing_ = true;
      clients_.put_once(leader, [this](bool success) {
        written_ = success;
        writing_ = false;
      });
    }
    if (!written_)
      cluster_.stage().after(20ms, [this] { write_last(); });
  }

  /// No more work: everybody gets an answer or gives up, and all members come to one state.
  bool settle() {
    clients_.end();
    const auto begin = cluster_.now();
    // The longest backoff of a transfer, or of a new witness epoch.
    const auto backoff = plan_.has_witness || !plan_.priorities.empty() ? 20s : 0s;
    bool lives = cluster_.run_until(begin + 15s + backoff, [this] {
      bool due = clients_.is_quiet() && cluster_.now() - checked_ >= 20ms;
      return due && is_level();
    });
    // The change that recover() waits for may come right behind the last write.
    if (!cluster_.can_decide())
      return report_.beyond_help = cluster_.failure().empty();
    if (lives && !clients_.is_quiet())
      cluster_.report("a client is never answered and never gives up");
    if (lives && !is_level())
      cluster_.report("the members do not come to be at one: " + unsettled());
    // Watches hear what is applied a little later; and nobody disturbs whoever leads.
    const auto before = cluster_.oracle().seen();
    cluster_.run_until(cluster_.now() + 1s);
    outlive_leases();
    // The last of them may have changed something this very moment.
    cluster_.run_until(cluster_.now() + 10s,
                       [this] { return cluster_.now() - watchers_.last_change() >= 200ms; });
    const auto& after = cluster_.oracle().seen();
    if (cluster_.failure().empty() && after.elections != before.elections
        && after.configurations == before.configurations)
      cluster_.report("another member comes to lead while nothing goes wrong");
    if (cluster_.failure().empty() && is_level()) {
      cluster_.judge_settled();
      watchers_.check_settled();
      authors_.judge();
      quotas_.judge(watchers_);
    }
    return cluster_.failure().empty();
  }

  /// Nobody renews leases any more: each ends (checklist 61), however often its leader has changed.
  void outlive_leases() {
    constexpr std::chrono::seconds longest{longest_ttl_seconds};
    const bool lives =
      cluster_.run_until(cluster_.now() + longest * 11 / 10 + cluster_.election_timeout() + 1s,
                         [this] { return !cluster_.has_leases(); });
    if (lives && cluster_.has_leases())
      cluster_.report("a lease that nobody renews does not end");
  }

  bool is_level() {
    checked_ = cluster_.now();
    return unsettled().empty();
  }

  std::string unsettled() {
    const auto reason = cluster_.unsettled();
    return reason.empty() ? unsettled_topology(cluster_) : reason;
  }

  /// A long pause of all members leaves dozens of writes unanswered, which have too many orders to
  /// search. These reads fix the order. They only add constraints, so they hide no violation.
  void add_reads_of_stored_changes(std::vector<operation>& operations) const {
    for (const auto& [revision, events] : watchers_.changes())
      for (const auto& each : events) {
        const auto found = each.kind == mvcc::event::type::put
                             ? kv_answer{.count = 1, .kvs = {each.kv}}
                             : kv_answer{};
        operations.push_back({.client = "store",
                              .call = {.success = {{.key = each.kv.key}}, .serializable = true},
                              .result = kv_result{.revision = revision, .answers = {found}}});
      }
  }

  void judge() {
    auto recorded = clients_.recorded();
    const auto access = permissions_.judge(recorded.operations);
    report_.auth_changes = access.changes;
    report_.denials = access.denials;
    report_.forbidden_entries = access.forbidden_entries;
    if (!access.violation.empty())
      return cluster_.report(access.violation);
    constexpr std::uint64_t quick_search = 100'000;
    auto verdict = check_linearizability(recorded.operations, quick_search);
    if (verdict.found == linearizability_verdict::outcome::undecided) {
      if (plan_.bug == planted_bug::none)
        add_reads_of_stored_changes(recorded.operations);
      verdict = check_linearizability(recorded.operations);
    }
    report_.search_states = verdict.states;
    if (verdict.found == linearizability_verdict::outcome::violated)
      cluster_.report("not linearizable: " + verdict.explanation);
    else if (!verdict.holds() && plan_.bug == planted_bug::none)
      cluster_.report("nobody can tell whether it is linearizable: " + verdict.explanation);
    bool clocks_jump = std::ranges::any_of(
      report_.faults, [](const fault& x) { return x.kind == fault_kind::clock_jump; });
    if (clocks_jump)
      return;
    auto broken = check_leases(recorded, {.early = 0.1, .late = {}});
    if (!broken.empty())
      cluster_.report("leases: " + broken.front());
  }

  void note() {
    report_.history = clients_.recorded();
    note_cluster(cluster_, plan_, report_);
    report_.writes = clients_.seen().writes;
    report_.reads = clients_.seen().reads;
    report_.unknown = clients_.seen().unknown;
    report_.watch_events = watchers_.events();
    report_.accepted_tokens = logins_.accepted();
    report_.closed_puts = quotas_.closed_puts();
  }

  const simulation_plan& plan_;
  sim::trace trace_;
  simulation_report report_;
  permission_oracle permissions_;
  cluster cluster_;
  administrator administrator_;
  auth_administrator auth_administrator_;
  login_check logins_{cluster_, plan_.seed ^ 0x6c6f67696e};
  quota_administrator quotas_{cluster_, plan_.seed ^ 0x71756f7461};
  author_check authors_{cluster_};
  request_check requests_{cluster_,
                          [this](node_number node) { return liveness_.connected_for(node); }};
  clients clients_;
  watch_clients watchers_;
  liveness_check liveness_{cluster_, clients_};
  std::mt19937_64 random_;
  bool writing_ = false;
  bool written_ = false;
  sim_time checked_{0};
};

bool is_overload(const simulation_plan& plan) {
  const auto bug = std::ranges::find(planted_bugs(), plan.bug, &bug_entry::bug);
  return plan.overload || (bug != planted_bugs().end() && bug->section == 'J')
         || (plan.faults && std::ranges::any_of(*plan.faults, is_load, &fault::kind));
}

simulation_report run_once(const simulation_plan& plan, sim::trace trace) {
  if (!is_overload(plan))
    return run{plan, std::move(trace)}.take();
  simulation_report report{
    .faults = plan.faults ? *plan.faults : generate_overload(plan.seed, plan.nodes, plan.span)};
  const node_config defaults{};
  cluster members{{.nodes = plan.nodes,
                   .seed = plan.seed,
                   .bug = plan.bug,
                   .heartbeat_interval_ms = defaults.heartbeat_interval_ms,
                   .election_timeout_ms = defaults.election_timeout_ms,
                   .leader_lease_reads = plan.leader_lease_reads,
                   .cpu_per_put = overload_cpu_per_put},
                  trace};
  report.overload = run_overload(members, report.faults, plan.seed);
  report.writes = report.overload.acknowledged;
  report.unknown = report.overload.unknown;
  note_cluster(members, plan, report);
  return report;
}

} // namespace

void draw_topology(simulation_plan& plan) {
  constexpr std::array<std::uint32_t, 4> priorities{0, 50, default_leader_priority, 200};
  std::mt19937_64 random{plan.seed ^ 0x746f706f6c6f6779};
  const bool varies = plan.bug == planted_bug::none;
  plan.has_witness = plan.nodes == 2 || (varies && plan.nodes <= 3 && random() % 4 == 0);
  // One more than the founders, for a member that is added.
  plan.priorities.resize(varies && random() % 3 == 0 ? plan.nodes + 1 : 0);
  for (auto& each : plan.priorities)
    each = priorities.at(random() % priorities.size());
}

simulation_report simulate(const simulation_plan& plan) {
  if (plan.trace || plan.with_timeline)
    return run_once(plan, sim::trace{plan.trace, plan.with_timeline});
  auto report = run_once(plan, sim::trace{});
  // The same again, and this time somebody looks.
  return report.failure.empty() ? report : run_once(plan, sim::trace{nullptr, false});
}

void keep_memory() {
  constexpr int much = 1 << 30;
  mallopt(M_TRIM_THRESHOLD, much);
  mallopt(M_MMAP_THRESHOLD, much);
  mallopt(M_TOP_PAD, 16 << 20);
}

fault_script shrink(simulation_plan plan, fault_script faults,
                    const std::function<void(std::size_t)>& progress) {
  const auto fails = [&](const fault_script& script) {
    if (progress)
      progress(script.size());
    plan.faults = script;
    return !run_once(plan, sim::trace{}).failure.empty();
  };
  // Times stay within those that are drawn. The checks of an overload run depend on its schedule.
  const bool keeps_times = is_overload(plan);
  const auto is_valid = [&](const fault& x) {
    return !keeps_times && x.at >= fault_plan{}.begin && x.at <= plan.span - 1000ms;
  };
  return fault_shrinker<fault>::shrink(std::move(faults), {.fails = fails, .is_valid = is_valid});
}

} // namespace troupe::sim
