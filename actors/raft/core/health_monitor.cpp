#include "actors/raft/core/health_monitor.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace troupe::raft {

namespace {

/// Two lags count as equal unless they differ by this factor.
constexpr int lag_ratio = 4;

// In multiples of `health_monitor::unit_`.
constexpr double stalled_after = 1.5;
constexpr int slow_after = 3;
constexpr int lagging_after = 3;
constexpr int far_behind_after = 5;
constexpr int replication_stalled_after = 2;
constexpr int unwritable_after = 4;
constexpr int leaderless_after = 3;
/// Longer than a link's pause between two attempts to connect.
constexpr double disconnected_after = 0.5;
/// A flush or a large request can take several seconds on a healthy member.
constexpr int long_work_stalled_after = 15;
constexpr double recovered_after = 0.5;
constexpr int stalled_handover_interval = 5;
constexpr int slow_handover_interval = 30;

auto severity_of(const member_health& health) {
  return std::tuple{!health.serving, !health.writable, health.cause};
}

/// Bounds a peer's figure, so that arithmetic on it cannot overflow.
lag_tracker::duration reported_duration(std::uint64_t ms) {
  return lag_tracker::duration{std::min(ms, std::uint64_t{1} << 40)};
}

} // namespace

health_monitor::health_monitor(member_id self, duration tick, unsigned election_timeout_ticks,
                               duration unit)
    : self_(self), tick_(tick), election_timeout_(tick * election_timeout_ticks), unit_(unit),
      notable_lag_(std::max(2 * tick, std::min(unit_ / 10, election_timeout_ / 3))),
      log_(std::max(2 * tick, unit_ / 10)), apply_(unit_), flush_(unit_), behind_(unit_) {}

std::optional<lag_report_v1> health_monitor::on_tick(health_sample sample) {
  now_ += tick_;
  sample_ = std::move(sample);
  log_.sample(now_, sample_.batch, sample_.durable_batch);
  apply_.sample(now_, sample_.delivered.value, sample_.applied.value);
  flush_.sample(now_, sample_.store.flushes_begun, sample_.store.flushes_done);
  // On a congested link, the leader's messages are too old to show how far the quorum is.
  if (sample_.leader != member_id{} && sample_.leader != self_ && !peers_.empty())
    on_quorum_applied(applied_by_peers());
  behind_.sample(now_, quorum_applied_.value, sample_.applied.value);
  if (behind_.lag() < recovered_after * unit_)
    caught_up_at_ = now_;
  std::erase_if(peers_, [&](const auto& each) { return !sample_.voters.contains(each.first); });
  if (now_ - last_append_ >= election_timeout_)
    replicated_at_ = now_;
  if (sample_.leader != member_id{})
    had_leader_at_ = now_;
  if (sample_.may_act_alone || links_down_.empty()
      || is_quorum(sample_.voters, [&](member_id id) { return !links_down_.contains(id); }))
    had_quorum_at_ = now_;

  const auto next = judge();
  const bool improves = severity_of(next) < severity_of(verdict_);
  if (!improves)
    verdict_confirmed_at_ = now_;
  if (!improves || now_ - verdict_confirmed_at_ >= recovered_after * unit_)
    verdict_ = next;

  if (std::max({log_.lag(), apply_.lag(), behind_.lag()}) < notable_lag_ || now_ < next_report_)
    return std::nullopt;
  next_report_ = now_ + election_timeout_ / 4;
  faster_peer_applied_ = std::min(sample_.applied + 1, sample_.commit);
  auto report = report_over(window());
  report.window_ms = static_cast<std::uint64_t>(window().count());
  return report;
}

std::optional<lag_report_v1> health_monitor::on(const lag_report_v1& report) {
  auto& peer = peers_[report.from];
  const auto until = [&](bool holds) { return holds ? now_ + election_timeout_ : duration{0}; };
  const auto log_lag = reported_duration(report.log_lag_ms);
  if (report.window_ms != 0)
    peer.lagged_at = now_;
  // A response has the peer's past peak; only its own requests show that it still lags.
  peer.waits_for_log_until = until(report.leader == self_ && log_lag >= notable_lag_
                                   && lag_ratio * log_lag > log_.stalled_for()
                                   && now_ - peer.lagged_at < unwritable_after * unit_);
  peer.degraded_until = until(!report.healthy);
  peer.store_stalled_until =
    until(4 * reported_duration(report.apply_lag_ms) >= 3 * std::max(apply_.stalled_for(), unit_));
  if (report.window_ms != 0)
    return report_over(reported_duration(report.window_ms));
  if (now_ - std::exchange(peer.responded_at, now_) >= election_timeout_)
    contact_at_ = now_;
  peer.faster_until = until(report.healthy && report.applied >= faster_peer_applied_
                            && lag_ratio * log_lag <= log_.peak(window()));
  return std::nullopt;
}

void health_monitor::on_link(member_id peer, bool up) {
  if (up)
    links_down_.erase(peer);
  else
    links_down_.insert(peer);
}

void health_monitor::on_append(member_id leader, log_index confirmed, bool unconfirmed) {
  last_append_ = now_;
  const bool progressed = std::exchange(confirmed_, confirmed) != confirmed;
  // Responses that wait for this member's own fsync say nothing about the link. Late ones are no
  // fault while the quorum needs this member's store.
  const bool is_needed = confirmed >= quorum_applied_;
  const bool blocked =
    (unconfirmed && !is_needed && log_.lag() < notable_lag_) || links_down_.contains(leader);
  if (progressed || !blocked)
    replicated_at_ = now_;
}

member_health health_monitor::status() const {
  auto result = verdict_;
  result.has_slow_log = 2 * log_.peak(window()) >= unit_;
  return result;
}

bool health_monitor::is_cut_off() const {
  return sample_.is_removed || now_ - had_leader_at_ >= leaderless_after * unit_ + fsync_allowance()
         || now_ - had_quorum_at_ >= disconnected_after * unit_;
}

// The voter's fsync follows the candidate's, and may wait for an earlier one.
health_monitor::duration health_monitor::fsync_allowance() const {
  return std::min(3 * log_.peak(long_work_stalled_after * unit_), 10 * election_timeout_);
}

log_index health_monitor::applied_by_peers() const {
  log_index newest;
  for (const auto& [id, peer] : peers_)
    newest = std::max(newest, peer.applied);
  return reached_by_quorum(sample_.voters, [&](member_id id) {
    return id == sample_.leader  ? newest
           : peers_.contains(id) ? peers_.at(id).applied
                                 : log_index{};
  });
}

bool health_monitor::defers_campaign() const {
  return verdict_.cause != health_cause::none || log_.stalled_for() >= election_timeout_;
}

bool health_monitor::waits_for_log(member_id peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && now_ < found->second.waits_for_log_until;
}

bool health_monitor::is_degraded(member_id peer) const {
  const auto found = peers_.find(peer);
  return found != peers_.end() && now_ < found->second.degraded_until;
}

bool health_monitor::take_handover() {
  const auto now = judge();
  // Members flush at different times, and a leader only slightly slower can lag behind a large
  // request, so neither shows that another does better.
  const bool stalled = !now.serving && now.cause != health_cause::lagging;
  const bool helps = stalled || now_ < slow_store_until_
                     || (log_.slow_for() >= slow_after * unit_ && has_faster_quorum());
  const auto interval = (stalled ? stalled_handover_interval : slow_handover_interval) * unit_;
  const bool has_recovered = std::max(log_.lag(), apply_.lag()) < notable_lag_;
  if (!helps || has_recovered || (last_handover_ && now_ - *last_handover_ < interval))
    return false;
  last_handover_ = now_;
  return true;
}

health_monitor::duration health_monitor::window() const {
  // The cap lets a member notice that only the others have recovered from a long stall.
  return std::min(log_.lag() + unit_, long_work_stalled_after * unit_);
}

lag_report_v1 health_monitor::report_over(duration window) const {
  return {.from = self_,
          .leader = sample_.leader,
          .log_lag_ms = static_cast<std::uint64_t>(log_.peak(window).count()),
          .apply_lag_ms = static_cast<std::uint64_t>(apply_.peak(window).count()),
          .applied = sample_.applied,
          .healthy = verdict_.cause == health_cause::none && !sample_.quarantined};
}

bool health_monitor::has_faster_quorum() const {
  return is_quorum(sample_.voters, [&](member_id id) {
    const auto found = peers_.find(id);
    return found != peers_.end() && now_ < found->second.faster_until;
  });
}

bool health_monitor::is_quorum_stalled() const {
  return is_quorum(sample_.voters, [&](member_id id) {
    const auto found = peers_.find(id);
    return id == self_ || (found != peers_.end() && now_ < found->second.store_stalled_until);
  });
}

member_health health_monitor::judge() const {
  using enum health_cause;
  const auto behind = behind_.lag();
  const bool log_hangs = log_.stalled_for() >= stalled_after * unit_
                         || (verdict_.cause == log_stalled && log_.lag() >= unit_);
  if (log_hangs && has_faster_quorum())
    return {.cause = log_stalled, .serving = false, .writable = false};
  // A large request stalls every store, so the quorum must have passed it much sooner. A member
  // that was behind already cannot tell how long the quorum took, and waits longer. Stores that
  // all stall at once may stop at different entries.
  if (const auto stall = apply_.stalled_for();
      stall >= (behind > stall + unit_ ? unwritable_after : stalled_after) * unit_
      && behind >= unit_ && lag_ratio * (std::min(stall, now_ - contact_at_) - behind) <= stall
      && !is_quorum_stalled())
    return {.cause = apply_stalled, .serving = false, .writable = false};
  if (sample_.locked_out || last_append_ - replicated_at_ >= replication_stalled_after * unit_)
    return {.cause = replication_stalled, .serving = false, .writable = false};
  // Lag that the log explains counts only if the others' logs are faster: their disks may be as
  // slow, and only an fsync ahead.
  if (behind >= (verdict_.serving ? lagging_after : 1) * unit_
      && behind > (has_faster_quorum() ? log_.stalled_for() : log_.peak(window()))) {
    // At the quorum's pace, the slowest of equal members drifts behind. Its watches are only late.
    const bool keeps_up = behind < far_behind_after * unit_ || 2 * behind < now_ - caught_up_at_;
    return {.cause = lagging, .serving = false, .writable = false, .keeps_watches = keeps_up};
  }

  if (log_.stalled_for() >= unwritable_after * unit_)
    return {.cause = log_stalled, .writable = false};
  if (apply_.stalled_for() >= long_work_stalled_after * unit_)
    return {.cause = apply_stalled, .writable = false};

  if (log_.slow_for() >= slow_after * unit_ && (verdict_.cause == log_slow || has_faster_quorum()))
    return {.cause = log_slow};
  if (now_ < slow_store_until_)
    return {.cause = apply_slow};
  return {.cause = flush_.stalled_for() >= long_work_stalled_after * unit_ ? flush_stalled : none};
}

} // namespace troupe::raft
