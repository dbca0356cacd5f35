#pragma once

#include "actors/scheduler/opt_in.hpp"

#include <boost/container/small_vector.hpp>
#include <caf/execution_unit.hpp>
#include <caf/fwd.hpp>
#include <caf/resumable.hpp>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace troupe::inlining {

/// Bounds what a thread runs inline before it returns to its own work. Both budgets are checked
/// between steps. A step is one message.
struct limits {
  unsigned steps = 64;
  /// See also `budget_extension`.
  std::chrono::nanoseconds time = std::chrono::microseconds{200};
  /// Actors that may wait for one thread. Further ones go to the scheduler at once.
  std::size_t waiting = 16;
};

/// Lets one thread exceed its time budget now and then. At low load the CPU's caches are cold, so a
/// single request exceeds the budget, and another thread would be no faster.
class budget_extension {
public:
  /// Returns the extra time for a `budget` that has run out: four times the budget, or zero if the
  /// last extension is less than 25 budgets ago.
  std::chrono::nanoseconds take(std::chrono::steady_clock::time_point now,
                                std::chrono::nanoseconds budget);

private:
  std::chrono::steady_clock::time_point last_;
};

enum class thread_kind : std::uint8_t {
  general,
  /// See `actor_class::client`.
  peer_io,
};

/// The class of an actor or an `inline_job`; `scheduled` for any other job.
actor_class class_of_job(caf::resumable& job);

/// The actors that this thread has woken and will run itself. While a queue exists, the schedulers
/// offer it every job that its thread wakes. A thread has at most one, and only that thread uses
/// it.
///
/// A waiting actor cannot run anywhere else, so the thread must not block before it calls `run` or
/// `flush`.
class run_queue {
public:
  /// `context` is the execution unit of this thread, and outlives the queue.
  run_queue(caf::execution_unit& context, thread_kind kind, const limits& bounds);

  /// Calls `flush`.
  ~run_queue();

  run_queue(const run_queue&) = delete;
  run_queue& operator=(const run_queue&) = delete;

  /// The queue of this thread, or null.
  static run_queue* current();

  /// Takes over `job` and its reference, unless the job has not opted in or a limit is reached.
  /// `fallback` gets the job if this thread does not finish it.
  bool offer(caf::resumable* job, caf::scheduler::abstract_coordinator& fallback);

  /// Runs the waiting actors in the order of their wake-ups, each until it is idle, and those that
  /// they wake. Calls `flush` when the budget is spent. Must not be called from a handler.
  void run();

  /// Like `offer` and `run` on a new queue, but `job` gets its first step in any case.
  void run_first(caf::resumable* job, caf::scheduler::abstract_coordinator& fallback);

  /// Passes the waiting actors to their schedulers.
  void flush();

  /// Starts the time budget, unless it is running. `offer` and `take_step` do so too.
  void start_clock();

  /// Charges one step to the budget. Returns false if the budget is spent; from then on all offers
  /// are refused, until `renew`.
  bool take_step();

  /// Restores the full budget.
  void renew();

private:
  struct waiting_job {
    caf::resumable* job = nullptr;
    caf::scheduler::abstract_coordinator* fallback = nullptr;
  };

  bool may_run(caf::resumable& job) const;
  void step();
  void schedule(const waiting_job& entry);

  caf::execution_unit& context_;
  thread_kind kind_;
  limits limits_;
  /// The first one is running, or runs next. Each holds a reference to its job.
  boost::container::small_vector<waiting_job, limits{}.waiting> waiting_;
  unsigned steps_ = 0;
  std::optional<std::chrono::steady_clock::time_point> deadline_;
  bool refuses_offers_ = false;
};

} // namespace troupe::inlining
