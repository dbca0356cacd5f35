#pragma once

#include <atomic>

namespace troupe::lab::detail {

/// Shows a watchdog that the simulation on a thread is advancing.
struct step_progress {
  /// The search for a linearization is bounded, but can take minutes without optimization.
  static constexpr unsigned history_check_timeouts = 30;

  /// The watchdog counts up, and each step resets it.
  std::atomic<unsigned> idle_ticks = 0;
  /// The current step may take this many step timeouts.
  std::atomic<unsigned> allowance = 1;

  /// Null if the thread is not watched.
  static inline thread_local step_progress* of_thread = nullptr;

  static void begin_step(unsigned timeouts = 1) {
    if (of_thread == nullptr)
      return;
    of_thread->idle_ticks.store(0, std::memory_order_relaxed);
    of_thread->allowance.store(timeouts, std::memory_order_release);
  }
};

} // namespace troupe::lab::detail
