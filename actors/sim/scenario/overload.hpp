#pragma once

#include "actors/sim/cluster/fault_script.hpp"

#include <chrono>
#include <cstdint>

namespace troupe::sim {

class cluster;

/// The CPU time of a put in an overload run. A capacity of 100 puts per second is cheap to exceed.
inline constexpr std::chrono::milliseconds overload_cpu_per_put{10};

/// What the clients of an overload run saw.
struct overload_counts {
  /// Writes that were acknowledged before the script ended.
  std::uint64_t writes_under_load = 0;
  // Attempts to write in the whole run, by outcome.
  std::uint64_t acknowledged = 0;
  std::uint64_t refused = 0;
  std::uint64_t unknown = 0;
  // Of the `service_check`, over all members.
  std::uint64_t refused_gets = 0;
  std::uint64_t timed_out_gets = 0;
  std::uint64_t ended_watches = 0;
  std::uint64_t leader_changes = 0;
};

/// Draws phases of a few seconds that last `span` in all. Each has a load of 0.5 to 10 times the
/// capacity of a quorum, and either other CPU speeds and bandwidths or another kind of write.
fault_script generate_overload(std::uint64_t seed, unsigned nodes, std::chrono::milliseconds span);

/// Runs the script on a new cluster, with a `service_check` from the third second on. Then offers
/// 60 % of the capacity, which must be served again after 10 s. Violations go to the cluster, which
/// must not run afterwards.
overload_counts run_overload(cluster& members, const fault_script& script, std::uint64_t seed);

} // namespace troupe::sim
