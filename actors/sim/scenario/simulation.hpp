#pragma once

#include "actors/sim/checks/history.hpp"
#include "actors/sim/cluster/fault_script.hpp"
#include "actors/sim/cluster/planted_bugs.hpp"
#include "actors/sim/core/timeline.hpp"
#include "actors/sim/scenario/overload.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <ostream>
#include <set>
#include <string>
#include <vector>

namespace troupe::sim {

/// One run of a cluster under faults, with everything that can be asked of it afterwards.
struct simulation_plan {
  unsigned nodes = 3;
  std::uint64_t seed = 1;
  /// While faults come and clients work; then everything heals.
  std::chrono::milliseconds span{10'000};
  /// What goes wrong; absent: drawn from the seed, of `kinds`.
  std::optional<fault_script> faults;
  std::set<fault_kind> kinds = all_fault_kinds();
  planted_bug bug = planted_bug::none;
  /// Applied entries that members keep in memory for others, as in `cluster_config`; absent: drawn
  /// from the seed, in three of four runs so few that who was away for a while gets them from the
  /// disk, or needs a snapshot.
  std::optional<std::uint64_t> log_tail_bytes;
  /// As in `node_config`.
  bool leader_lease_reads = false;
  /// Auth is enabled, clients act as limited users, and their permissions change. Absent: in one of
  /// four runs without a planted bug, drawn from the seed, and in all runs with a bug in auth.
  std::optional<bool> auth = {};
  /// As in `cluster_config`. An overload run uses neither.
  bool has_witness = false;
  std::vector<std::uint32_t> priorities = {};
  /// Runs `run_overload` instead, with load and limits in place of `kinds`. A load in `faults` or a
  /// planted bug of section J implies it.
  bool overload = false;
  /// Gets the trace; may be null.
  std::ostream* trace = nullptr;
  /// Fills `simulation_report::timeline`, which takes megabytes.
  bool with_timeline = false;
};

struct simulation_report {
  /// What was violated; empty if nothing was.
  std::string failure;
  /// What went wrong by plan.
  fault_script faults;
  /// Of the trace.
  std::uint64_t hash = 0;
  std::uint64_t lines = 0;
  std::deque<std::string> last_lines;
  sim::timeline timeline;
  sim::history history;

  // How often what should happen did happen.
  std::uint64_t steps = 0;
  std::uint64_t elections = 0;
  std::uint64_t restarts = 0;
  std::uint64_t overwritten = 0;
  /// States taken over from other members.
  std::uint64_t installations = 0;
  /// Entries that a leader sent from its disk, since they were in its memory no more.
  std::uint64_t reread = 0;
  /// States that their members found to be wrong.
  std::uint64_t quarantines = 0;
  /// Configurations that were committed, the founding one among them, and those that were joint.
  std::uint64_t configurations = 0;
  std::uint64_t joint = 0;
  /// Members that ended since they were removed.
  std::uint64_t departures = 0;
  /// Starts that were refused since the log is damaged.
  std::uint64_t refused_logs = 0;
  std::uint64_t witness_writes = 0;
  std::uint64_t witness_restores = 0;
  /// Too many logs are damaged for the others to decide, or a pair has rightly raised the CORRUPT
  /// alarm: nothing is judged but what clients saw.
  bool beyond_help = false;
  std::uint64_t committed = 0;
  std::uint64_t writes = 0;
  std::uint64_t reads = 0;
  std::uint64_t unknown = 0;
  std::uint64_t watch_events = 0;
  /// States that the last linearizability search visited.
  std::uint64_t search_states = 0;
  /// Committed changes of users, roles and permissions.
  std::uint64_t auth_changes = 0;
  /// Calls that failed with "permission denied".
  std::uint64_t denials = 0;
  /// Writes that were admitted and had lost their permission by their place in the log.
  std::uint64_t forbidden_entries = 0;
  /// Calls that succeeded with the token of a login.
  std::uint64_t accepted_tokens = 0;
  /// Puts that were committed while a quota refused them.
  std::uint64_t closed_puts = 0;
  /// Virtual time from healing to the first acknowledged write.
  sim_time recovered_in{0};
  /// Of an overload run, which records no `history`.
  overload_counts overload;
};

/// Draws the plan's witness and priorities from its seed. Two nodes always get a witness; one or
/// three get it in a quarter of the runs. A third of the runs have priorities. With a planted bug,
/// only the witness of two nodes is set.
void draw_topology(simulation_plan& plan);

/// The same report for the same plan. While faults come the oracle judges each step; then
/// everything heals, a write must be acknowledged within a bounded time and all members must come
/// to the same state; last the histories of clients, permissions, leases and watches are judged.
simulation_report simulate(const simulation_plan& plan);

/// For programs that take many runs: memory that one gives back stays with the process for the
/// next.
void keep_memory();

/// Shrinks the script of a failing run with `fault_shrinker`, while the run still fails in any way.
/// @pre simulate(plan) fails.
/// @param progress called before each attempt; may be null.
fault_script shrink(simulation_plan plan, fault_script faults,
                    const std::function<void(std::size_t faults)>& progress);

} // namespace troupe::sim
