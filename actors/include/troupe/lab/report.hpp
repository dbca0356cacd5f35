#pragma once

#include <cstdint>
#include <iosfwd>
#include <optional>
#include <set>
#include <string>
#include <troupe/lab/world.hpp>
#include <vector>

namespace troupe::lab {

struct run_options {
  std::uint64_t first_seed = 1;
  std::uint64_t last_seed = 1000;
  /// Runs in parallel. 0: one per CPU.
  unsigned jobs = 0;
  /// Names from `experiment::add_switch`.
  std::set<std::string> switches = {};
  /// Replaces `experiment_options::faults`.
  std::optional<std::vector<std::string>> faults = {};
  /// A fault script to use in place of random faults.
  std::optional<std::string> script = {};
  bool shrink = true;
  /// Files to write for the failed run, or else the last one. Empty: none. A timeline's name ends
  /// in .svg or .html.
  std::string trace = {};
  std::vector<std::string> timelines = {};
};

struct failure {
  /// The name of the property, or what went wrong in the run.
  std::string property = {};
  std::string explanation = {};
  std::uint64_t seed = 0;
  /// True time of the violation in the shrunk run.
  duration at{0};
  /// The shrunk fault script, one fault per entry.
  std::vector<std::string> faults = {};
  /// The command that repeats the shrunk run.
  std::string replay = {};
};

/// The result of `experiment::run`. In GoogleTest: `EXPECT_TRUE(result.passed()) << result;`
struct report {
  std::uint64_t runs = 0;
  /// Of the lowest seed that failed.
  std::optional<lab::failure> failure = {};

  bool passed() const {
    return !failure;
  }
};

std::ostream& operator<<(std::ostream& out, const report& result);

} // namespace troupe::lab
