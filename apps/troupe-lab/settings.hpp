#pragma once

#include "actors/cli/usage_error.hpp"
#include "actors/sim/cluster/fault_script.hpp"
#include "actors/sim/cluster/planted_bugs.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace troupe::lab_cli {

enum class command : std::uint8_t { help, run, bugs };

/// What the command line says.
struct settings {
  command wanted = command::help;
  /// For command::help: what to print.
  std::string help_text;

  unsigned nodes = 3;
  std::uint64_t first_seed = 1;
  std::uint64_t last_seed = 100;
  unsigned jobs = 1;
  std::chrono::milliseconds span{10'000};
  std::set<sim::fault_kind> kinds;
  /// Read from a file; absent: drawn from each seed.
  std::optional<sim::fault_script> script;
  sim::planted_bug bug = sim::planted_bug::none;
  bool leader_lease_reads = false;
  /// Absent: drawn from each seed.
  std::optional<bool> has_witness;
  std::optional<std::vector<std::uint32_t>> priorities;
  bool overload = false;
  bool shrink = false;
  bool keep_going = false;
  /// Paths; empty: not wanted. Of the first run that fails, else of the last one.
  std::string trace;
  std::string history;
  std::vector<std::string> timelines;
};

/// @param arguments after the program's name.
/// @throws cli::usage_error
settings read_settings(std::span<const std::string> arguments);

} // namespace troupe::lab_cli
