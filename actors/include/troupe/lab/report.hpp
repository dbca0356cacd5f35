#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iosfwd>
#include <optional>
#include <set>
#include <string>
#include <troupe/lab/world.hpp>
#include <vector>

namespace troupe::lab {

struct run_options {
  /// Each seed of this inclusive range is one run.
  std::uint64_t first_seed = 1;
  std::uint64_t last_seed = 1000;
  /// Runs in parallel. 0: one per CPU.
  unsigned jobs = 0;
  /// Names from `experiment::add_switch`.
  std::set<std::string> switches = {};
  /// Replaces `experiment_options::faults`.
  std::optional<std::vector<std::string>> faults = {};
  /// The text of a fault script, which every seed uses in place of random faults. Excludes
  /// `faults`.
  std::optional<std::string> script = {};
  /// Reduces the faults of a failed run to those that the same property needs to fail.
  bool shrink = true;
  /// Files to write for the failed run, or else the last one. Empty: none. A timeline's name ends
  /// in .svg or .html.
  std::string trace = {};
  std::vector<std::string> timelines = {};
  /// No further seed starts after this much real time; raise `last_seed` too. 0: no limit.
  std::chrono::milliseconds time{0};
  /// A handler or checker that takes more real time is a hang. The history checkers of a run get 30
  /// times as long. 0: no limit.
  std::chrono::milliseconds step_timeout{10'000};
};

struct failure {
  /// The name of the property, or what went wrong in the run.
  std::string property = {};
  std::string explanation = {};
  /// For a `sometimes` property, the last seed.
  std::uint64_t seed = 0;
  /// True time of the violation in the shrunk run.
  duration at{0};
  /// The shrunk fault script, one fault per entry.
  std::vector<std::string> faults = {};
  /// The number of faults before shrinking.
  std::size_t original_faults = 0;
  /// The last notes, operations, faults and crashes before the violation.
  std::vector<std::string> events = {};
  /// "NAME: STATE" for each node with a printable state, at the violation.
  std::vector<std::string> states = {};
  /// Repeats the shrunk run: a shell command from `experiment::main`, and a call with its options,
  /// as C++ source, from `experiment::run`.
  std::string replay = {};
  /// No run reached this `sometimes` property. `at`, the faults, events and states are then empty,
  /// and `replay` repeats all runs.
  bool unreached = false;
};

struct sometimes_count {
  std::string property = {};
  /// The number of runs in which it held.
  std::uint64_t runs = 0;
};

/// The result of `experiment::run`. Without a time limit, it does not depend on the number of jobs.
/// In GoogleTest: `EXPECT_TRUE(result.passed()) << result;`
struct report {
  /// The name of the experiment.
  std::string name = {};
  /// The seeds up to the one that failed. Repeated runs do not count.
  std::uint64_t runs = 0;
  /// Sums over all runs, or 0 if one of them failed.
  std::uint64_t faults = 0;
  std::uint64_t messages = 0;
  std::uint64_t steps = 0;
  /// Of the lowest seed that failed.
  std::optional<lab::failure> failure = {};
  /// The `sometimes` properties that a single seed, a script or a search that ran out of time did
  /// not reach, which is no failure.
  std::vector<std::string> not_judged = {};
  /// For each `sometimes` property. Empty if a run failed.
  std::vector<sometimes_count> reached = {};

  bool passed() const {
    return !failure;
  }
};

/// Prints the verdict, and then the `sometimes` counts or the failure. Ends with a newline.
std::ostream& operator<<(std::ostream& out, const report& result);

} // namespace troupe::lab
