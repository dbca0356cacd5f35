#pragma once

#include "actors/raft/core/lag_tracker.hpp"
#include "actors/raft/core/quorum.hpp"
#include "messages/health.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

namespace troupe::raft {

/// What Raft needs from the store, at each tick.
struct store_sample {
  std::uint32_t feature_level = 0;
  /// The store's flushes so far.
  std::uint64_t flushes_begun = 0;
  std::uint64_t flushes_done = 0;
};

/// A member's progress at one tick.
struct health_sample {
  member_id leader;
  electorate voters;
  /// Writes of the Raft log.
  std::uint64_t batch = 0;
  std::uint64_t durable_batch = 0;
  log_index commit;
  /// Passed to the applier.
  log_index delivered;
  log_index applied;
  bool quarantined = false;
  store_sample store;
  /// The peer holds the witness's lock, and has been silent for a while.
  bool locked_out = false;
  /// This member of a pair may continue without its peer.
  bool may_act_alone = false;
  bool is_removed = false;
};

/// Judges a member from its log, its store and its link to the leader. Every verdict that refuses
/// calls or moves a leader needs a quorum of other members that does better, so slowness that a
/// quorum shares causes neither. A healthy cluster exchanges no reports.
///
/// Pure. Time is counted in ticks, so a pause of the process is not lag.
class health_monitor {
public:
  using duration = lag_tracker::duration;

  /// @param unit of all thresholds.
  health_monitor(member_id self, duration tick, unsigned election_timeout_ticks, duration unit);

  /// Returns a report for the other voters, if one is due.
  std::optional<lag_report_v1> on_tick(health_sample sample);

  /// Returns the response, if the report requests one.
  std::optional<lag_report_v1> on(const lag_report_v1& report);

  void on_link(member_id peer, bool up);

  /// @param confirmed how much of this member's log the leader knows to match.
  /// @param unconfirmed the leader would know more if it had this member's responses.
  void on_append(member_id leader, log_index confirmed, bool unconfirmed);

  void on_quorum_applied(log_index index) {
    quorum_applied_ = std::max(quorum_applied_, index);
  }

  /// `peer` has applied an entry that its leader had applied before.
  void on_peer_applied(member_id peer, log_index index) {
    peers_[peer].applied = index;
  }

  /// This leader's store is much slower than a quorum's; see `apply_pacer::end_period`.
  void on_slow_store() {
    slow_store_until_ = now_ + 2 * unit_;
  }

  const member_health& verdict() const {
    return verdict_;
  }

  /// The verdict with `has_slow_log`.
  member_health status() const;

  /// Whether a member without a leader should send its clients elsewhere: it was removed, has no
  /// links to a quorum, or has waited longer than an election takes.
  bool is_cut_off() const;

  /// How much longer than usual an election takes if all disks are as slow as this one has been.
  duration fsync_allowance() const;

  /// Whether the other members should get the first chance in an election.
  bool defers_campaign() const;

  /// Whether this member could serve writes without any other. A lagging member counts: it may need
  /// to lead in order to learn what is committed.
  bool can_write() const {
    return (verdict_.writable && log_.stalled_for() < election_timeout_)
           || verdict_.cause == health_cause::lagging;
  }

  /// Whether `peer` follows this member, and waits for its log about as long or longer.
  bool waits_for_log(member_id peer) const;

  /// Whether `peer` has just reported that it is not healthy.
  bool is_degraded(member_id peer) const;

  /// For a leader. Returns whether a transfer is due, and then starts the rate limit.
  bool take_handover();

private:
  struct peer_lag {
    /// Until when its last response shows that it has a much faster log.
    duration faster_until{0};
    duration lagged_at{0};
    duration waits_for_log_until{0};
    duration degraded_until{0};
    duration responded_at{0};
    /// Until when its last report shows a store that waits about as long as this member's.
    duration store_stalled_until{0};
    log_index applied;
  };

  /// The recent past over which logs are compared.
  duration window() const;
  lag_report_v1 report_over(duration window) const;
  /// Whether the voters with faster logs can commit without this member's.
  bool has_faster_quorum() const;
  /// Whether this member and enough others for a quorum wait equally long for their stores.
  bool is_quorum_stalled() const;
  /// The last index that the leader and enough other peers for a quorum have applied.
  log_index applied_by_peers() const;
  member_health judge() const;

  member_id self_;
  duration tick_;
  duration election_timeout_;
  duration unit_;
  /// The lag from which this member compares itself with the voters.
  duration notable_lag_;
  duration now_{0};
  health_sample sample_;
  lag_tracker log_;
  lag_tracker apply_;
  lag_tracker flush_;
  /// The wait for the entries that a quorum has applied, whether or not they have arrived here.
  lag_tracker behind_;
  log_index quorum_applied_;
  duration caught_up_at_{0};
  duration slow_store_until_{0};

  /// Voters only.
  std::map<member_id, peer_lag> peers_;
  /// When a peer last responded after a silence. It may have applied its entries long before.
  duration contact_at_{0};
  duration next_report_{0};
  /// A peer that has applied less is idle or behind, not faster.
  log_index faster_peer_applied_;

  std::set<member_id> links_down_;
  log_index confirmed_;
  duration last_append_{0};
  /// When this member last had a leader, and links to a quorum.
  duration had_leader_at_{0};
  duration had_quorum_at_{0};
  /// When replication last made progress, or had none to make.
  duration replicated_at_{0};

  member_health verdict_;
  duration verdict_confirmed_at_{0};
  std::optional<duration> last_handover_;
};

} // namespace troupe::raft
