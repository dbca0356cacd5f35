#pragma once

#include "actors/admission/fairness/fair_queue.hpp"
#include "actors/read/fiber.hpp"
#include "storage/mvcc/scan_meter.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

namespace troupe::read {

struct slice_limits {
  /// The `scan_meter::work` after which a read is suspended. A page of 500 small keys fits:
  /// interleaving such pages costs a third more CPU time.
  std::uint64_t slice_work = 1024 * mvcc::scan_meter::work_per_key;
  /// Reads that have started and not finished. A further one waits until one of them finishes.
  std::size_t max_started = 64;
  std::size_t max_started_per_client = 16;
  /// The bytes that started reads, other than the oldest, have scanned and so may hold. Beyond it,
  /// a read with more than an equal share gives its turns to the oldest; beyond twice that, all do.
  std::uint64_t shared_bytes = std::uint64_t{32} << 20;
  /// The size of the queued requests, with 1 KiB more for each. Beyond it, the heaviest client's
  /// newest read is dropped.
  std::size_t max_queued_bytes = std::size_t{256} << 20;
};

/// Shares one thread among reads, in slices of equal work, in the order of a `fair_queue`. It uses
/// no clock, so the order is deterministic.
class read_scheduler {
public:
  /// @param meter counts the work of the reads, and outlives the scheduler. Its `pause` must call
  /// `suspend`.
  read_scheduler(mvcc::scan_meter& meter, slice_limits limits) : meter_(meter), limits_(limits) {}

  /// Queues a read. Returns the calls that were dropped to make room, which may include this one.
  /// @param keeps_data false if its memory does not grow with what it scans.
  std::vector<call_id> add(flow_id flow, call_id call, std::size_t request_bytes,
                           std::function<void()> read, bool keeps_data = true);

  /// Drops the reads of a call, and unwinds one that has started. Not for a running read to call.
  void cancel(flow_id flow, call_id call);

  bool empty() const {
    return queue_.empty();
  }

  /// Runs one slice of a long read, or short reads that add up to one. Rethrows their exceptions.
  void run_slice();

  /// Suspends the running read until its next turn.
  void suspend() {
    running_->suspend();
  }

private:
  struct job {
    std::uint64_t client = 0;
    call_id call;
    /// Moves to `stack` at the start.
    std::function<void()> read;
    /// Null before the start and after the end.
    std::unique_ptr<fiber> stack;
    bool keeps_data = true;
    std::uint64_t keys = 0;
    std::uint64_t bytes = 0;

    bool is_finished() const {
      return !read && !stack;
    }
  };

  /// These two return the work that they did.
  std::uint64_t take_turn(job& next);
  std::uint64_t advance(job& chosen);
  void start(job& chosen);
  bool holds_too_much(const job& started) const;

  mvcc::scan_meter& meter_;
  slice_limits limits_;
  /// A job that finishes in another's turn stays here until its own.
  fair_queue<std::unique_ptr<job>> queue_;
  /// Oldest first, but those that keep no data last: they may take minutes.
  std::vector<job*> started_;
  /// At most `max_started`.
  std::vector<std::unique_ptr<fiber>> idle_stacks_;
  fiber* running_ = nullptr;
};

} // namespace troupe::read
