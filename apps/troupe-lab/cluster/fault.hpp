#pragma once

#include "actors/sim/core/script_text.hpp"

#include <array>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

/// `troupe-lab cluster`: runs a user's program against a real cluster with faults.
namespace troupe::lab_cluster {

using std::chrono::milliseconds;

inline constexpr std::size_t member_count = 3;
/// As `fault::member`: the one with the most watchers, and then connections.
inline constexpr std::size_t busiest_member = member_count;

enum class fault_kind : std::uint8_t {
  compacted_watch,
  silent_connection,
  unknown_outcome,
  lost_lease,
  new_leader,
  stale_member,
  no_quorum,
  full_store,
  compaction,
  one_lost_lease,
};

struct fault_type {
  std::string_view name;
  /// The default of `fault::lasts`. 0: the fault has no duration.
  milliseconds lasts;
  bool has_member;
  /// Of six random faults, this many are long.
  unsigned long_of_six;
  /// What a correct client does.
  std::string_view advice;
};

/// In the order of `fault_kind`.
extern const std::array<fault_type, 10> fault_types;

struct fault {
  /// Since the first connection of a client.
  milliseconds at{};
  fault_kind kind = {};
  /// If it waits for leases, the limit.
  milliseconds lasts{};
  std::size_t member = 0;
  /// For `one_lost_lease`: counts the leases by the age of their keys, and wraps around.
  std::size_t lease = 0;
  /// For `unknown_outcome`: the clients' packet with which it begins, counted from 1. A client
  /// that reads before it writes would otherwise lose only reads. 0: at once.
  std::size_t packet = 0;

  const fault_type& type() const {
    return fault_types.at(static_cast<std::size_t>(kind));
  }

  bool waits_for_leases() const {
    return kind == fault_kind::lost_lease || kind == fault_kind::one_lost_lease;
  }

  /// The clock of a script stops while a fault takes longer than this.
  milliseconds planned_length() const {
    return waits_for_leases() ? milliseconds{} : lasts;
  }

  bool operator==(const fault&) const = default;
};

/// What a fault did to the program.
struct fault_outcome {
  fault_kind kind = {};
  std::string text = {};
  /// It met what it aims at, such as a watch or a lease.
  bool is_hit = false;
  /// What a correct client does about its effect; empty if it had none.
  std::string_view advice = {};
};

/// Ordered by time.
using fault_script = std::vector<fault>;

/// These throw std::invalid_argument.
fault_kind parse_kind(std::string_view name);
fault parse_fault(milliseconds at, const sim::script_entry& entry);
fault_script parse_script(std::string_view text);

/// Without its time.
std::string describe(fault one);

/// One line, for `parse_script`.
std::string print_script(const fault_script& faults);

/// Returns faults with calm periods between them. No kind repeats before all have occurred,
/// except that a compaction also precedes every second other fault. None lasts over `longest`.
fault_script draw_faults(std::uint64_t seed, const std::vector<fault_kind>& kinds,
                         milliseconds span, milliseconds longest);

} // namespace troupe::lab_cluster
