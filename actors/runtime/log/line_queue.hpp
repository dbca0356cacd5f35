#pragma once

#include "actors/runtime/log/log_sink.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>

namespace troupe::log {

/// The lines that this process has dropped or failed to write, summed over all outputs.
std::uint64_t dropped_lines();

/// A bounded queue with a thread that writes its lines to one output, so that an output that is
/// slow or never returns blocks no other thread. Thread-safe.
class line_queue {
public:
  /// Makes the line that reports so many dropped lines.
  using drop_report = std::function<line(std::uint64_t dropped)>;

  /// A line is dropped if this much is queued. Errors and audit records have four times the room,
  /// and fatal errors five times.
  static constexpr std::size_t max_bytes = std::size_t{1} << 20;

  /// Both functions run on the queue's thread, which may outlive this object. `report` may be
  /// empty. Unless `awaits_writes` is set, `push` never waits.
  line_queue(sink write, drop_report report, bool awaits_writes);

  /// Does not wait. The thread ends when it has written the remaining lines.
  ~line_queue();

  line_queue(const line_queue&) = delete;
  line_queue& operator=(const line_queue&) = delete;

  /// Queues or drops the line. While the output keeps up, waits until the line is written, so that
  /// a crash does not lose it: for at most 100 ms at once, and 5 % of the time over all callers.
  void push(line next);

  /// Waits until the queue is empty, or until `deadline`. Does not wait again for a write that has
  /// outlasted an earlier flush, or on the thread of any queue.
  void flush(std::chrono::steady_clock::time_point deadline);

private:
  struct state;

  std::shared_ptr<state> state_;
  bool awaits_writes_;
};

} // namespace troupe::log
