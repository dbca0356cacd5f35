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

/// The limits of an exhaustive search.
struct search_bounds {
  /// No limit.
  static constexpr unsigned any = ~0U;

  /// How often each may happen in one run, over all nodes: 0 to 63, or `any`. Request timeouts and
  /// delayed messages count as timers. A reordering is a message that overtakes others on its link.
  unsigned timers = 2;
  unsigned crashes = 1;
  unsigned losses = 0;
  unsigned duplicates = 0;
  unsigned reorderings = 0;
  /// The steps of one run, including the start of each node.
  unsigned depth = any;
  /// Limits the memory. A search that finds more states is incomplete.
  unsigned states = 20'000'000;
};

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
  /// Searches all runs within these bounds, on one thread. Ignores the seeds, `jobs` and `shrink`.
  /// Excludes `faults`, `script` and `schedule`.
  std::optional<search_bounds> exhaustive = {};
  /// Replays the steps that an exhaustive search has reported, in place of the seeds.
  std::optional<std::string> schedule = {};
  /// An exhaustive search or a schedule judges only `always` and `linearizable`. Otherwise a search
  /// is incomplete if it cannot judge another property.
  bool safety_only = false;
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
  /// Each step of a run from `exhaustive` or `schedule`, which has no seed, faults or events.
  std::vector<std::string> steps = {};
};

struct sometimes_count {
  std::string property = {};
  /// The number of runs in which it held.
  std::uint64_t runs = 0;
};

/// What an exhaustive search has covered.
struct search_coverage {
  search_bounds bounds = {};
  /// The distinct states that were checked.
  std::uint64_t states = 0;
  /// Every state within this many steps was checked.
  unsigned depth = 0;
  /// Why the search has no verdict, or empty.
  std::string incomplete = {};
  /// The behavior and the properties that the search leaves out, also within its bounds.
  std::vector<std::string> not_covered = {};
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
  /// Set by an exhaustive search. `reached` then counts states, `steps` the transitions between
  /// them, and `not_judged` has the `sometimes` properties that held in none.
  std::optional<search_coverage> coverage = {};

  /// False for an incomplete exhaustive search too, which has no `failure`.
  bool passed() const {
    return !failure && (!coverage || coverage->incomplete.empty());
  }
};

/// Prints the verdict, and then the `sometimes` counts or the failure. Ends with a newline.
std::ostream& operator<<(std::ostream& out, const report& result);

} // namespace troupe::lab
