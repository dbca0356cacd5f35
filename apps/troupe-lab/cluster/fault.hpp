#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

/// `troupe-lab cluster`: runs a user's program against a real cluster with faults.
namespace troupe::lab_cluster {

using std::chrono::milliseconds;

inline constexpr std::size_t member_count = 3;

enum class fault_kind : std::uint8_t {
  compacted_watch,
  silent_connection,
  unknown_outcome,
  lost_lease,
  new_leader,
  stale_member,
  no_quorum,
  full_store,
};

struct fault_type {
  std::string_view name;
  /// The default of `fault::lasts`. 0: the fault has no duration.
  milliseconds lasts;
  bool has_member;
  /// What a correct client does.
  std::string_view advice;
};

/// In the order of `fault_kind`.
extern const std::array<fault_type, 8> fault_types;

struct fault {
  /// Since the first connection of a client.
  milliseconds at{};
  fault_kind kind = {};
  /// For `lost_lease`, the limit.
  milliseconds lasts{};
  std::size_t member = 0;

  const fault_type& type() const {
    return fault_types.at(static_cast<std::size_t>(kind));
  }

  /// The clock of a script stops while a fault takes longer than this.
  milliseconds planned_length() const {
    return kind == fault_kind::lost_lease ? milliseconds{} : lasts;
  }

  bool operator==(const fault&) const = default;
};

/// Ordered by time.
using fault_script = std::vector<fault>;

/// These throw std::invalid_argument. Fields are written `ms=N` and `member=N`.
fault_kind parse_kind(std::string_view name);
fault parse_fault(std::string_view name, std::span<const std::string_view> fields);
fault_script parse_script(std::string_view text);

/// Without its time.
std::string describe(const fault& one);

/// One line, for `parse_script`.
std::string print_script(const fault_script& faults);

/// Returns faults with calm periods between them. No kind repeats before all have occurred.
fault_script draw_faults(std::uint64_t seed, const std::vector<fault_kind>& kinds,
                         milliseconds span);

} // namespace troupe::lab_cluster
