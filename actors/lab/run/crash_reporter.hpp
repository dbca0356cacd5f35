#pragma once

#include "actors/lab/core/step_progress.hpp"

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <thread>
#include <vector>

namespace troupe::lab::detail {

/// Writes the seed and the replay command to standard error when a run ends the process or hangs.
///
/// A fatal signal is reported on the run's thread, and then takes its previous action. `exit` and a
/// hang end the process with status 1. Nothing in a process can react to SIGKILL or `_exit`, so a
/// child process waits for those, and reports all runs that were in progress.
class crash_reporter {
  struct slot;

public:
  enum class activity : std::uint8_t {
    none,
    running,
    shrinking,
    /// Has no timeout, because a write to a pipe may block.
    writing_files,
  };

  /// Attributes to a seed what happens on this thread during its lifetime.
  class scope {
  public:
    /// @pre fewer than `jobs` other scopes exist.
    scope(crash_reporter& reporter, std::uint64_t seed, activity doing);
    ~scope();
    scope(const scope&) = delete;
    scope& operator=(const scope&) = delete;

    /// Reports the calling thread's run, if it has one. Async-signal-safe.
    static bool report_current(std::string_view cause);

  private:
    crash_reporter& reporter_;
    slot* slot_ = nullptr;
    /// Lets the signal handler run after a stack overflow.
    std::vector<char> signal_stack_;
    stack_t previous_stack_{};
  };

  /// A `step_timeout` of 0 disables the detection of hangs.
  crash_reporter(std::string name, const std::function<std::string(std::uint64_t)>& replay_of_seed,
                 unsigned jobs, std::chrono::milliseconds step_timeout);
  ~crash_reporter();
  crash_reporter(const crash_reporter&) = delete;
  crash_reporter& operator=(const crash_reporter&) = delete;

private:
  struct slot {
    std::atomic<activity> doing = activity::none;
    std::atomic<std::uint64_t> seed = 0;
    step_progress progress;
  };

  void start_monitor();
  void watch(const std::stop_token& stop, std::chrono::milliseconds step_timeout);
  /// Prints only the first report, and returns when that is complete.
  void report_once(const slot& run, std::string_view property, std::string_view cause);
  void print(std::string_view verdict, const slot& run, std::string_view property,
             std::string_view cause) const;

  const std::string name_;
  /// With a placeholder for the seed, since a signal handler cannot allocate.
  const std::string replay_;
  /// One per job, in memory that is shared with the monitor process.
  std::span<slot> slots_;
  std::atomic<bool> is_reporting_ = false, has_reported_ = false;
  pid_t monitor_ = -1;
  /// The monitor wakes when this is written to or closed.
  int monitor_socket_ = -1;
  std::jthread watchdog_;
};

} // namespace troupe::lab::detail
