#pragma once

#include "actors/raft/core/quorum.hpp"
#include "messages/health.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>

namespace troupe::raft {

/// Paces a leader's log by time. It admits entries while the leader's store, and those of a quorum,
/// have less than a target time of work left. Each store's speed is the cost that it applied,
/// divided by the time that it was busy, so neither the network nor idle time distorts it. Pure.
class apply_pacer {
public:
  using duration = std::chrono::nanoseconds;

  /// Bounds the cost, and so the memory, of the leader's unapplied entries.
  static constexpr std::int64_t max_window = std::int64_t{32} << 20;
  /// The window of a store whose speed is not known yet. It can double with each report.
  static constexpr std::int64_t initial_window = std::int64_t{64} << 10;

  /// @param applied the leader's applied index. Every later entry is passed to `on_append`.
  apply_pacer(member_id self, duration target, log_index applied);

  void on_append(std::size_t cost);

  /// Takes a follower's report, or the leader's own progress.
  /// @param response_time see `applied::response_time`; of the leader only.
  void on_progress(const apply_progress_v1& report, duration response_time = {});

  /// Recomputes the limit. Call it after `on_progress` and at each tick.
  /// @param has_slow_log entries wait for fsyncs rather than for a store, so more may share each.
  void update(const electorate& voters, bool has_slow_log = false);

  bool has_room() const {
    return total_ < limit_;
  }

  /// Whether there is room with one more window, which prioritized commands may use.
  bool has_reserve() const {
    return total_ < limit_ + stores_.at(self_).window;
  }

  /// The last index that this member is known to have applied.
  log_index applied_by(member_id id) const;

  /// Whether this member has reported, and is not quarantined.
  bool has_state(member_id id) const {
    return stores_.contains(id) && stores_.at(id).is_sound();
  }

  /// Whether this member's store was so slow in the last period that, as the leader, it would hand
  /// over; see `end_period`.
  bool is_slow(member_id id) const {
    return stores_.contains(id) && stores_.at(id).is_slow;
  }

  /// Whether this member's window is half full, so that a new report may soon be needed.
  bool wants_report(member_id id);

  /// The last index that a quorum of members with a valid state has applied.
  log_index quorum_applied() const {
    return quorum_applied_;
  }

  /// Ends a period of comparison. Returns true if, in this period and the one before, the leader's
  /// store was mostly busy and a quorum of followers applied the same entries in a third of the
  /// time.
  bool end_period(const electorate& voters, duration length);

private:
  struct store {
    log_index applied;
    duration busy{0};
    bool has_reported = false;
    bool quarantined = false;
    bool is_slow = false;
    /// The cost that it applies in the target time.
    std::int64_t window = initial_window;
    /// The `total_` up to which it has room.
    std::int64_t granted = initial_window;
    /// Since `window` was last computed.
    std::int64_t sample_cost = 0;
    duration sample_busy{0};
    duration period_busy{0};
    /// `quorum_applied_` at its last report, and its `busy` when that had last changed.
    log_index seen_quorum_applied;
    duration busy_at_quorum_progress{0};

    bool is_sound() const {
      return has_reported && !quarantined;
    }
  };

  store& store_of(member_id id);
  /// Returns `total_` as it was when `index` was appended.
  std::int64_t total_at(log_index index) const;
  void measure(store& reporting, std::int64_t cost, duration busy) const;

  member_id self_;
  duration target_;
  /// The summed cost of the entries of this term, and of those that were unapplied at its start.
  std::int64_t total_ = 0;
  /// `total_` at each index from `first_` on. The oldest are dropped, and then extrapolated.
  std::deque<std::int64_t> totals_{0};
  log_index first_;
  /// No entry counts for less. The windows were measured on recent entries, and entries with a much
  /// lower estimate may take just as long.
  std::int64_t min_cost_ = 0;
  std::map<member_id, store> stores_;
  std::size_t voters_ = 1;
  /// The `total_` up to which a quorum has room, and up to which the leader has room too.
  std::int64_t quorum_limit_ = initial_window;
  std::int64_t limit_ = initial_window;
  log_index quorum_applied_;
  /// The leader's applied index at the start of the period.
  log_index period_start_;
  unsigned slow_periods_ = 0;
};

} // namespace troupe::raft
