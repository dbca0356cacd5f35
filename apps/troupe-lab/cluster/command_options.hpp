#pragma once

#include "apps/troupe-lab/cluster/fault.hpp"

#include <optional>

namespace troupe::lab_cluster {

/// The command line of `troupe-lab cluster`.
struct command_options {
  /// Empty: serve until interrupted.
  std::vector<std::string> program;
  std::uint64_t first_seed = 1;
  std::uint64_t last_seed = 1;
  bool is_search = false;
  std::vector<fault_kind> kinds;
  milliseconds span{};
  milliseconds longest{};
  /// Replaces the seed's faults.
  std::optional<fault_script> script;
  /// 0: no limit.
  std::chrono::seconds timeout{};
  std::uint16_t port = 0;
  std::string timeline;
  bool serves_v2 = false;
};

/// Returns nothing after it has printed the help. @throws std::exception
std::optional<command_options> read_options(std::span<const std::string> arguments);

} // namespace troupe::lab_cluster
