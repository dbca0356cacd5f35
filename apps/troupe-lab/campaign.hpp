#pragma once

#include "actors/sim/scenario/simulation.hpp"
#include "apps/troupe-lab/settings.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace troupe::lab_cli {

/// A run that failed.
struct finding {
  std::uint64_t seed = 0;
  sim::simulation_report report;
};

/// All runs of a command line.
struct campaign {
  std::uint64_t runs = 0;
  /// By seed; one at most unless it is to go on.
  std::vector<finding> findings;
  /// The run that files are written of.
  std::uint64_t shown_seed = 0;

  // Sums over the runs.
  std::uint64_t steps = 0;
  std::uint64_t elections = 0;
  std::uint64_t restarts = 0;
  std::uint64_t committed = 0;
  /// Changes of the membership among them.
  std::uint64_t changes = 0;
  std::uint64_t calls = 0;
  std::uint64_t watch_events = 0;
  std::uint64_t witness_writes = 0;
  std::uint64_t witness_restores = 0;
  /// See `simulation_report`.
  std::uint64_t beyond_help = 0;
};

/// The plan of one seed.
sim::simulation_plan plan_of(const settings& chosen, std::uint64_t seed);

/// Called after each run, on any thread, one at a time. @param total runs that are to be.
using campaign_progress = std::function<void(const campaign& so_far, std::uint64_t total)>;

/// @param progress may be null.
campaign run_all(const settings& chosen, const campaign_progress& progress);

/// Creates the output files that are missing, and leaves the contents of the others.
/// @throws cli::usage_error
void check_writable(const settings& chosen);

/// Writes the files that were asked for, of one run. @throws std::runtime_error
void write_files(const settings& chosen, std::uint64_t seed);

/// For people: what was found and in how many runs.
std::string summary(const settings& chosen, const campaign& done);

} // namespace troupe::lab_cli
