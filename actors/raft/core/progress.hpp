#pragma once

#include "actors/admission/fairness/pacing_window.hpp"
#include "actors/raft/core/follower_lag.hpp"
#include "messages/clock.hpp"
#include "messages/ids.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

namespace troupe::raft {

/// How much may be on its way to one follower (checklist 17).
struct flight_limits {
  std::size_t appends;
  /// Passed by one append at most.
  std::size_t bytes;
  /// Fewer bytes are sent if the follower would take longer than this to acknowledge them.
  /// Heartbeats, read indexes and renewals share the link, and wait behind them.
  std::chrono::nanoseconds delay = std::chrono::milliseconds{500};
  /// `appends` and `bytes` grow with the round trip, `bytes` up to this.
  std::size_t distant_bytes = 0;
};

/// What a leader knows about one follower's log.
///
///   probe --accepted--> replicate        probe: where do the logs meet? one append at a time
///     ^ ^                   |            replicate: appends follow each other unanswered
///     | +-rejected, link lost            snapshot: one is under way; heartbeats only
///   sent or failed
///     |
///   snapshot <--- the next entry is not kept any more, neither in memory nor on disk
struct progress {
  enum class mode : std::uint8_t { probe, replicate, snapshot };

  /// The bytes that may be in flight however slow the link is.
  static constexpr std::size_t min_flight_bytes = 256 << 10;

  explicit progress(const flight_limits& limits)
      : limits_(limits),
        in_flight_(limits.delay, min_flight_bytes, std::max(limits.bytes, limits.distant_bytes)) {}

  mode state = mode::probe;
  /// The next entry to send (paper figure 2, nextIndex); above `match_index`.
  log_index next_index;
  /// The follower's log equals ours up to here, on its disk (matchIndex). Never falls.
  log_index match_index;
  /// The highest commit index it was sent; what is lost is repeated by the heartbeat.
  log_index commit_sent;
  /// The newest read round it answered in this term.
  std::uint64_t read_round = 0;
  /// The leader's tick in which it last answered anything, or became a follower.
  std::uint64_t heard_at = 0;
  /// It elects nobody else before, on the leader's clock.
  time_point bound_until = time_point::min();
  /// It has answered in this term.
  bool has_answered = false;
  /// The connection to it was lost in this term, and has not been established again.
  bool is_disconnected = false;
  /// The entry before `next_index` as of the last append. It may not be in memory any more.
  entry_id last_sent;
  /// Entries for it are being read from our disk.
  bool reading = false;
  /// While a snapshot is under way entries behind this index are kept for what comes after it.
  log_index kept_behind;
  /// Who has just started anew with a snapshot may be silent for a while again: until this tick the
  /// entries behind it are kept all the same. Without them it would need another one.
  std::uint64_t awaited_until = 0;
  /// So many snapshots have failed, one after the other; none is asked for before this tick.
  unsigned snapshots_failed = 0;
  std::uint64_t snapshot_not_before = 0;
  /// It is not in the configuration any more and only has to hear so: until this tick at most.
  bool leaving = false;
  std::uint64_t leaves_at = 0;
  /// A request for its store's progress has had no response. The next is due in this tick.
  bool awaits_progress = false;
  std::uint64_t progress_due_at = 0;
  follower_lag log_lag;
  follower_lag store_lag;
  /// The ticks for which it has been connected, caught up and healthy without a break.
  std::uint64_t steady_for = 0;
  /// For other voters, the tick before which a probe counts as proof that it reaches them.
  std::map<member_id, std::uint64_t> reaches_until;
  /// It counts as stopping before this tick.
  std::uint64_t stopping_until = 0;
  /// The boot and the counter of its newest barrier.
  std::pair<boot_count, std::uint64_t> barrier;

  /// Whether an append with entries may leave now.
  bool may_send_entries() const;

  /// The size of an append that crosses the link well within an election timeout.
  std::size_t append_bytes() const {
    return std::max(in_flight_.limit(), min_flight_bytes) / 4;
  }

  /// An append with the entries after `prev` and up to `last` has left.
  void on_sent(entry_id prev, entry_id last, std::size_t bytes, time_point now);

  /// @param match what the follower says is equal and on its disk.
  /// @param before_first what is kept begins behind it.
  void on_accepted(log_index match, log_index before_first, time_point now);

  /// @param hint the last index at which the logs may still meet.
  void on_rejected(log_index hint);

  /// A heartbeat is due. It repeats a probe without its entries, which could flood a slow link.
  void on_heartbeat();

  /// What was on its way is lost.
  void on_link_lost();

  /// A snapshot is asked for; it will hold everything up to `kept` at least.
  void on_snapshot_wanted(log_index kept);

  /// The follower has started anew with a snapshot up to `at`: its log reaches there, on its disk.
  void on_snapshot_installed(log_index at);

  /// Whoever cannot take one (its disk may be full) is not asked to try all the time: each costs a
  /// checkpoint, and reading all of it. @param pause in ticks, after the first failure; it doubles
  /// with each.
  void on_snapshot_failed(std::uint64_t now, std::uint64_t pause);

private:
  void probe_from(log_index next);
  bool has_room() const;

  bool probe_sent_ = false;
  flight_limits limits_;
  /// The fastest acknowledgement since the last probe. A recent minimum would include a standing
  /// queue, which a wider window only lengthens.
  std::optional<std::chrono::nanoseconds> round_trip_;
  /// The appends that have not been answered, by their last index.
  pacing_window in_flight_;
};

} // namespace troupe::raft
