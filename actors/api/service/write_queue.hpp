#pragma once

#include "actors/admission/fairness/fair_queue.hpp"
#include "actors/admission/fairness/pacing_window.hpp"
#include "messages/clock.hpp"
#include "messages/raft.hpp"
#include "messages/service.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::service {

/// A client's write before it is proposed.
struct pending_write {
  awaited_call caller;
  /// See `write_cost`.
  std::size_t cost = 0;
  /// When it is refused if it still waits for the window.
  time_point overdue_at;
  time_point client_deadline;
};

/// Limits the writes that a member has proposed and not yet answered to those that the cluster
/// answers in a target time. The others wait here, as all do without a leader, and are admitted
/// fairly by cost. A write that is dropped here is certain not to be applied.
class write_queue {
public:
  /// The cost that may be in flight however slowly writes are answered. One scan does not fill it.
  static constexpr std::size_t min_window = scan_cost + (16 * operation_cost);

  /// The same while the log is slow. An fsync takes as long for few writes as for many, so holding
  /// them back would only lower the throughput.
  static constexpr std::size_t slow_log_window = 16 * min_window;

  write_queue(std::chrono::nanoseconds target, std::size_t max_window)
      : target_(target), window_(target, min_window, max_window),
        byte_window_(target, min_window, max_window) {}

  /// Whether a new write may be proposed without waiting.
  bool is_open() const {
    return waiting_.empty() && has_room();
  }

  void set_slow_log(bool is_slow) {
    has_slow_log_ = is_slow;
  }

  void add(flow_id flow, pending_write write);

  /// Drops writes of the heaviest client until the rest is within both bounds.
  void trim(std::size_t max_writes, std::size_t max_bytes, time_point now);

  /// Drops the overdue writes. Call it regularly while there is a leader.
  void drop_overdue(time_point now);

  /// Returns the calls of dropped writes that are due for their refusal. Each has waited for a
  /// while, so that a client that retries at once causes little work.
  std::vector<call_id> take_dropped(time_point now);

  /// Removes the writes whose request timeout ends at or before `limit`, and returns their calls.
  std::vector<call_id> expire(time_point limit);

  /// Returns the next write, if one waits and the window has room. Drops those that might miss
  /// their client's deadline at the current latency.
  std::optional<pending_write> take(time_point now);

  /// Counts a write as in flight, whether it has waited or not. @pre it has its counter.
  void on_proposed(const pending_write& write, time_point now);

  void on_answered(const applied& done, time_point now);

  /// Forgets the writes in flight. Their latency includes an outage, and predicts nothing.
  void restart_window() {
    window_.reset();
    byte_window_.reset();
  }

private:
  bool has_room() const {
    return (window_.is_open() && byte_window_.is_open())
           || (has_slow_log_ && window_.cost() < slow_log_window);
  }

  /// Added to the size of each waiting write, for the memory of its call.
  static constexpr std::size_t call_bytes = 8192;

  std::chrono::nanoseconds target_;
  pacing_window window_;
  /// The same writes by size. Fast scans open `window_` too wide for large values on a slow link.
  pacing_window byte_window_;
  bool has_slow_log_ = false;
  /// As of the last `on_answered`.
  log_index applied_;
  /// When a write was last proposed or answered.
  time_point active_at_;
  fair_queue<pending_write> waiting_;
  /// Walking a long queue is too costly for every tick.
  time_point next_scan_;
  /// Calls to refuse now, and those of `trim` with the time of their refusal. Both are bounded by
  /// the calls that arrive in `target_`.
  std::vector<call_id> dropped_;
  std::deque<std::pair<time_point, call_id>> trimmed_;
};

} // namespace troupe::service
