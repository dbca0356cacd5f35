#pragma once

#include "actors/sim/core/network.hpp"
#include "actors/sim/core/script_text.hpp"

#include <chrono>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::sim {

enum class fault_kind : std::uint8_t {
  /// The machine stops: what was not synced is lost, in part or whole. It starts again after
  /// `lasts`.
  power_cut,
  /// The same, in the middle of the disk's call number `amount` from then on.
  torn_write,
  /// The process ends and the machine goes on; it starts again after `lasts`.
  kill,
  /// The same, `amount` milliseconds after the member has begun a graceful stop.
  stop,
  /// Nothing of the node runs for a while; its clock goes on.
  pause,
  /// The disk takes nothing for a while.
  stall_disk,
  /// The disk's call number `amount` from then on fails. What the node does then is to end; it
  /// starts again after `lasts`.
  disk_error,
  disk_full,
  /// Its applier or its store actor, chosen at random, does not run for a while.
  stall_apply,
  /// Each write of the log, or each batch of the store, takes about `amount` milliseconds. These,
  /// the stalls and `pause` affect every machine if `node` is 0.
  slow_disk,
  slow_apply,
  /// Directed: what `node` sends to `peer` is lost for a while; 0: everyone.
  cut,
  /// Of `amount` in 100 messages.
  drop,
  duplicate,
  /// Messages take up to `amount` milliseconds longer.
  delay,
  /// The same, and pass each other.
  reorder,
  /// Cut and mended again every `amount` milliseconds.
  flap,
  /// The clock of the node jumps ahead by `amount` milliseconds.
  clock_jump,
  /// It runs at `amount` millionths of the true rate for a while.
  clock_rate,
  /// No fault, but a time when things go wrong: whoever leads is asked to hand over to `node`.
  transfer,
  /// Whoever leads is cut from everybody and does not run for `lasts`; then it runs on, still
  /// alone, for another `amount` milliseconds, and takes itself for the leader.
  strand,
  /// The state of the node silently becomes another than that of the others. Drawn at most once in
  /// a
  /// script: of two that differ from the rest and from each other nobody can tell which is right.
  spoil,
  /// A synced block of the node's Raft log changes; which one says `amount`. If `lasts` is not 0
  /// the power fails at once, and the node starts again on that disk. Never of so many members at a
  /// time that those left could not decide.
  bit_rot,
  /// A voter loses its data, under the same condition. After `lasts` it starts with --auto-rejoin,
  /// and crashes up to `amount` times before it has stored its new id.
  lost_volume,

  // No faults either: what operators do to the membership, at a time when things go wrong. Machines
  // behind those that found the cluster are empty until somebody is added there.
  /// The machine `node` is emptied, unless a member lives there, and joins as a learner; of
  /// add_voter as one that gets its vote once it has caught up.
  add_learner,
  add_voter,
  promote,
  /// 0: whoever leads.
  remove,
  /// Several changes at once, over a joint configuration: all learners that have caught up are
  /// promoted, the member on `node` leaves, and the one on `peer`.
  regroup,

  // Faults of the witness. Only runs that have one draw these.
  /// It refuses all requests for a while.
  witness_down,
  /// The requests of `node` and the responses to `peer` are lost; everything if both are 0.
  witness_cut,
  /// They take up to `amount` milliseconds instead.
  witness_slow,
  witness_delete,
  /// The key gets a record with another cluster id (`amount` 0) or bootstrap id (1), or a value
  /// that
  /// is no record (2). An operator deletes it after `lasts`.
  witness_foreign,
  /// The members reach another location from now on, which has the record of `amount` writes ago.
  witness_copy,
  /// The key returns to a record that is older than what every member has stored, if there is one;
  /// `amount` selects it. The members cannot detect any other restore.
  witness_restore,
  /// Another writer puts the record of `amount` writes ago, as an undo does.
  witness_rewrite,
  /// If `node` is a member of a pair and has every committed entry, its peer is killed and it
  /// restarts with --force-new-cluster. After `lasts` the peer starts again, as soon as the old
  /// record is void or, if `amount` is 1, as soon as it reaches `node`.
  force,

  // Capacity and load. Only overload runs draw these, but for the link of a new member.
  /// Each put takes the store `amount` milliseconds of CPU time; see `store_cpu`.
  slow_cpu,
  /// Directed like `cut`: each link carries `amount` kB per second.
  bandwidth,
  /// Clients begin `amount` writes per second, on `node` or, if that is 0, on all members.
  open_load,
  /// `amount` clients each begin a write when their last one has ended.
  closed_load,
};

/// One thing that goes wrong, and when. Fields that a kind has no use for are 0.
struct fault {
  std::chrono::milliseconds at{0};
  fault_kind kind = fault_kind::pause;
  node_number node = 0;
  node_number peer = 0;
  std::chrono::milliseconds lasts{0};
  std::int64_t amount = 0;
  /// Of a power cut and a torn write. How many of 100 sectors that were not synced stay; -1: drawn.
  std::int64_t kept = -1;
  /// Bits flipped in those that stay.
  std::int64_t flips = 0;
  /// How many flush points of the store before the last one it goes back to, at most.
  std::int64_t lost = 0;
  /// Of a load. Each write has `puts` puts (at least one) of `bytes` each, and `scans` range
  /// deletes.
  std::int64_t puts = 0;
  std::int64_t scans = 0;
  std::int64_t bytes = 0;

  friend bool operator==(const fault&, const fault&) = default;
};

/// All that goes wrong in a run, in the order of time.
using fault_script = std::vector<fault>;

/// What a script may be made of.
struct fault_plan {
  unsigned nodes = 3;
  std::chrono::milliseconds begin{1000};
  std::chrono::milliseconds end{9000};
  unsigned most = 10;
  std::set<fault_kind> kinds;
  bool has_witness = false;
};

/// Every kind that `generate_faults` can draw, which excludes capacity and load.
std::set<fault_kind> all_fault_kinds();

/// Whether this is about who belongs to the cluster.
bool changes_members(fault_kind kind);

bool is_load(fault_kind kind);

bool affects_witness(fault_kind kind);

/// Whether `fault::node` may be 0, for every machine.
bool can_affect_all_machines(fault_kind kind);

/// The highest number of a machine on which a script adds a member; 0 if there is none.
node_number last_added(const fault_script& script);

/// The same for the same seed and plan. Each script uses some of the plan's kinds only, so that
/// rare ones are not always hidden by frequent ones; the membership changes in one of three, on two
/// machines more than the plan's.
fault_script generate_faults(std::uint64_t seed, const fault_plan& plan);

std::string_view name(fault_kind kind);

/// Also accepts the protocol lab's name for a kind. @throws fault_text_error
fault_kind parse_fault_kind(std::string_view name);

/// One fault on a line: "1250 power_cut node=2 lasts=800 kept=50 flips=3"; times in milliseconds.
std::string print(const fault& what);
std::string print(const fault_script& script);

/// The inverse of `print`. Orders the faults by time. @throws fault_text_error
fault_script parse_faults(std::string_view text);

} // namespace troupe::sim
