#pragma once

#include "storage/repair/file_check.hpp"
#include "storage/storage_error.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace troupe::storage {

/// What a scrub keeps across restarts. Times are in seconds since 1970; 0 means never.
struct scrub_progress {
  std::int64_t started = 0;
  std::int64_t finished = 0;
  /// The last file that the running pass has verified. Empty between passes.
  std::string position;
  /// The paths of the files that failed their last check.
  std::set<std::string> damaged;

  friend bool operator==(const scrub_progress&, const scrub_progress&) = default;
};

/// Verifies a member's files in paced passes, in the order of their paths. A file counts as damaged
/// once two checks in a row have failed, and is checked again at doubling intervals. Not
/// thread-safe.
class scrubber {
public:
  static constexpr std::int64_t min_bytes_per_step = std::int64_t{1} << 20;
  static constexpr std::int64_t max_bytes_per_step = std::int64_t{64} << 20;
  /// A pass waits this long after a start, unless the period is shorter.
  static constexpr std::int64_t start_delay_steps = 10;

  /// @param list returns the files that exist now.
  /// @param period_seconds from the start of one pass to that of the next.
  scrubber(std::function<std::vector<stored_file>()> list, std::int64_t period_seconds,
           scrub_progress progress)
      : list_(std::move(list)), period_(period_seconds), progress_(std::move(progress)) {}

  /// Asks for a pass at full speed, which begins with a file that `error` names. There is at most
  /// one a minute, and none while a file of the store is known to be damaged.
  void request_pass(std::string error);

  /// Does one second's work. Returns the error of each file that is newly damaged.
  std::vector<std::string> step(std::int64_t now);

  /// Returns the errors of the files that were skipped since the last call, because their checks
  /// kept failing for another reason than damage.
  std::vector<std::string> take_skipped() {
    return std::exchange(skipped_, {});
  }

  const scrub_progress& progress() const {
    return progress_;
  }

  bool is_in_pass() const {
    return is_in_pass_;
  }

  /// Returns the number of damaged files, without the segments of the Raft log.
  std::int64_t damaged_store_files() const;

private:
  struct task {
    stored_file file;
    /// False for a check out of turn, which does not move the position.
    bool is_of_pass = true;
    bool has_failed = false;
    int other_failures = 0;
  };

  void plan(std::int64_t now);
  void start_pass(std::int64_t now);
  void check_first(const std::function<bool(const std::string& path)>& selects);
  void on_failure(const storage_error& failure, std::vector<std::string>& found);
  void finish_task(std::int64_t now);

  std::function<std::vector<stored_file>()> list_;
  std::int64_t period_;
  scrub_progress progress_;
  std::deque<task> tasks_;
  std::vector<std::string> skipped_;
  /// The running check of the first task, if any.
  file_check check_;
  bool is_in_pass_ = false;
  std::int64_t bytes_per_step_ = min_bytes_per_step;
  /// Negative after a file that cannot be read in pieces.
  std::int64_t budget_ = 0;
  std::optional<std::string> suspicion_;
  /// This and the following times are in steps.
  std::int64_t steps_ = 0;
  std::int64_t paused_until_ = 0;
  std::int64_t next_requested_pass_ = 0;
  std::int64_t next_recheck_ = 0;
  std::int64_t recheck_interval_ = 1;
};

} // namespace troupe::storage
