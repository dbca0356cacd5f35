#pragma once

#include "messages/ids.hpp"

#include <cstdint>
#include <string_view>

namespace troupe {

/// Why a member is degraded, by rising severity. docs/operate/failures.md has the thresholds.
enum class health_cause : std::uint8_t {
  none,
  flush_stalled,
  apply_slow,
  log_slow,
  lagging,
  replication_stalled,
  apply_stalled,
  log_stalled,
};

inline constexpr std::uint8_t health_cause_count =
  static_cast<std::uint8_t>(health_cause::log_stalled) + 1;

/// Returns the name of the enumerator, for metrics and the log.
std::string_view label_of(health_cause cause);

/// Returns what is wrong and what to check.
std::string_view explanation_of(health_cause cause);

/// A member's judgement of itself; sent to the service whenever it changes.
struct member_health {
  health_cause cause = health_cause::none;
  /// False: this member does not follow the cluster's progress, and clients should use another.
  bool serving = true;
  /// False: a write would time out here. Always false while `serving` is. If only this is false,
  /// no other member is known to do better, so the probes fail but no call is refused.
  bool writable = true;
  /// While not `serving`: open watches stay, because this member still applies entries at about
  /// the cluster's rate.
  bool keeps_watches = false;
  /// An fsync of the log has just taken half a second or more, whatever the other members do.
  bool has_slow_log = false;

  friend bool operator==(const member_health&, const member_health&) = default;
};

/// Sent to the voters by a member whose log or store lags, and by them in response.
struct lag_report_v1 {
  member_id from;
  /// The sender's leader; 0 if it has none.
  member_id leader;
  /// Requests a response that covers this much of the recent past. 0 in a response.
  std::uint64_t window_ms = 0;
  /// The longest waits within the requested window: for an fsync, and for an entry to be applied.
  std::uint64_t log_lag_ms = 0;
  std::uint64_t apply_lag_ms = 0;
  log_index applied;
  bool healthy = true;

  friend bool operator==(const lag_report_v1&, const lag_report_v1&) = default;
};

template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, lag_report_v1& x) {
  return f(x.from, x.leader, x.window_ms, x.log_lag_ms, x.apply_lag_ms, x.applied, x.healthy);
}

/// A leader's request for the progress of a follower's store, or the response.
struct apply_progress_v1 {
  member_id from;
  bool is_request = false;
  /// The follower's applied index. In a request, as last reported: the response waits until the
  /// follower is elsewhere.
  log_index applied;
  /// In a request: the index that a quorum has applied.
  log_index quorum_applied;
  /// In a response: see `applied::busy`.
  std::uint64_t busy_ns = 0;
  bool quarantined = false;

  friend bool operator==(const apply_progress_v1&, const apply_progress_v1&) = default;
};

template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, apply_progress_v1& x) {
  return f(x.from, x.is_request, x.applied, x.quorum_applied, x.busy_ns, x.quarantined);
}

} // namespace troupe
