#pragma once

#include "actors/runtime/fairness/fair_queue.hpp"
#include "messages/clock.hpp"
#include "messages/raft.hpp"
#include "messages/service.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace troupe::service {

/// A client's write before it is proposed. It has no counter yet.
struct pending_write {
  proposal write;
  awaited_call caller;
};

/// Limits the writes that a member has proposed and not yet answered. The others wait here, as all
/// do without a leader, and are admitted fairly by size. A write that is dropped here is certain
/// not to be applied.
class write_queue {
public:
  /// Added to the size of each write, for the work that does not depend on its size.
  static constexpr std::size_t entry_cost_bytes = 8192;

  explicit write_queue(std::size_t window_bytes) : window_bytes_(window_bytes) {}

  /// Whether a new write may be proposed without waiting.
  bool is_open() const {
    return waiting_.empty() && proposed_ < answered_ + window_bytes_;
  }

  void add(flow_id flow, pending_write write);

  /// Drops writes of the heaviest client until the rest is within both bounds; returns their calls.
  std::vector<call_id> trim(std::size_t max_writes, std::size_t max_bytes);

  /// Drops the writes whose deadline is at or before `limit`, and returns their calls.
  std::vector<call_id> expire(time_point limit);

  /// Returns the next write, if one waits and the window has room.
  std::optional<pending_write> take();

  /// Counts a write as in flight, whether it has waited or not. Returns its cost.
  std::uint64_t on_proposed(const proposal& write);

  /// @param total see `applied::answered_cost`.
  void on_answered(std::uint64_t total);

private:
  std::size_t window_bytes_;
  fair_queue<pending_write> waiting_;
  /// Summed costs since the start. Their difference is in flight.
  std::uint64_t proposed_ = 0;
  std::uint64_t answered_ = 0;
};

} // namespace troupe::service
