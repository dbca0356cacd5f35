#include "actors/raft/core/apply_pacer.hpp"

#include "messages/raft.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace troupe::raft {

apply_pacer::apply_pacer(member_id self, duration target, log_index applied)
    : self_(self), target_(target), first_(applied), stores_{{self, {.applied = applied}}},
      period_start_(applied) {}

void apply_pacer::on_append(std::size_t cost) {
  totals_.push_back(total_ += std::max(static_cast<std::int64_t>(cost), min_cost_));
  if (totals_.size() > 2 * max_window / operation_cost) {
    totals_.pop_front();
    first_ = first_ + 1;
  }
}

void apply_pacer::on_progress(const apply_progress_v1& report, duration response_time) {
  auto& reporting = store_of(report.from);
  const auto done = total_at(report.applied) - total_at(reporting.applied);
  // Bounds a peer's figure, so that arithmetic on it cannot overflow.
  const duration busy{std::min(report.busy_ns, std::uint64_t{1} << 60)};
  // Both fall when the member restarts.
  if (reporting.has_reported && done >= 0 && busy >= reporting.busy) {
    const auto worked = std::min<duration>(busy - reporting.busy, std::chrono::hours{1});
    measure(reporting, done, worked);
    reporting.period_busy += worked - response_time;
  }
  // A follower that is far behind when the quorum starts to need it would stop all writes until it
  // has caught up. So it grants a share of its progress. All shares together stay below one.
  // While a quorum ahead of it still progresses, that share would only add to the quorum's backlog.
  if (std::exchange(reporting.seen_quorum_applied, quorum_applied_) != quorum_applied_)
    reporting.busy_at_quorum_progress = busy;
  const bool is_needed =
    report.applied >= quorum_applied_ || busy - reporting.busy_at_quorum_progress >= 2 * target_;
  const auto share =
    std::clamp<std::int64_t>(done / static_cast<std::int64_t>(voters_ + 1), 0, reporting.window);
  const auto trickle = std::min(total_, std::max(reporting.granted, quorum_limit_)) + share;
  reporting.granted = total_at(report.applied) + reporting.window;
  if (report.from != self_ && is_needed)
    reporting.granted = std::max(reporting.granted, trickle);
  reporting.applied = report.applied;
  reporting.busy = busy;
  reporting.has_reported = true;
  reporting.quarantined = report.quarantined;
}

void apply_pacer::measure(store& reporting, std::int64_t cost, duration busy) const {
  constexpr double min_window = 8 * operation_cost;
  constexpr std::int64_t max_growth = 2;
  constexpr std::int64_t headroom = 4;
  constexpr std::int64_t idle_window = 8 * scan_cost;
  reporting.sample_cost += cost;
  reporting.sample_busy += busy;
  if (reporting.sample_cost == 0
      || (reporting.sample_busy < target_ / 10 && reporting.sample_cost < reporting.window / 2))
    return;
  const std::chrono::duration<double> took =
    std::max(std::exchange(reporting.sample_busy, {}), duration{1});
  const auto fits = static_cast<double>(std::exchange(reporting.sample_cost, 0)) * (target_ / took);
  // A window that cheap entries did not need would admit a burst of costly ones before a report.
  const auto demand = total_ - total_at(reporting.applied);
  const auto needed = std::max({headroom * demand, reporting.window / max_growth, idle_window});
  const auto most =
    static_cast<double>(std::min({max_growth * reporting.window, needed, max_window}));
  reporting.window = static_cast<std::int64_t>(std::clamp(fits, min_window, most));
}

void apply_pacer::update(const electorate& voters, bool has_slow_log) {
  const auto before =
    std::exchange(voters_, std::max(voters.incoming.size(), voters.outgoing.size()));
  // The shares of a follower that joins a lone leader count from the present limit.
  if (before == 1 && voters_ > 1)
    for (auto& [id, each] : stores_)
      each.granted = std::max(each.granted, limit_);
  quorum_limit_ = reached_by_quorum(voters, [&](member_id id) {
    // A quarantined member skips its entries.
    const auto& each = store_of(id);
    return each.quarantined ? std::numeric_limits<std::int64_t>::max() : each.granted;
  });
  limit_ = std::min(quorum_limit_, store_of(self_).granted);
  quorum_applied_ = reached_by_quorum(voters, [&](member_id id) {
    const auto& each = store_of(id);
    return each.is_sound() ? each.applied : log_index{};
  });
  if (constexpr auto slow_log_window = max_window / 4; has_slow_log)
    limit_ = std::max(limit_, total_at(store_of(self_).applied) + slow_log_window);
  constexpr std::uint64_t recent_entries = 8;
  const auto last = std::max(first_, quorum_applied_);
  if (const auto count = std::min<std::uint64_t>(last - first_, recent_entries); count > 0)
    min_cost_ =
      (total_at(last) - total_at(last - count)) / static_cast<std::int64_t>(count) * 3 / 4;
}

log_index apply_pacer::applied_by(member_id id) const {
  const auto found = stores_.find(id);
  return found != stores_.end() && found->second.has_reported ? found->second.applied : log_index{};
}

bool apply_pacer::wants_report(member_id id) {
  const auto& each = store_of(id);
  return 2 * (total_ - total_at(each.applied)) >= each.window;
}

bool apply_pacer::end_period(const electorate& voters, duration length) {
  constexpr int slow_ratio = 3;
  const auto own = store_of(self_);
  const bool slow = 2 * own.period_busy >= length && is_quorum(voters, [&](member_id id) {
                      const auto& each = store_of(id);
                      return each.is_sound() && each.applied > period_start_
                             && slow_ratio * each.period_busy <= own.period_busy;
                    });
  for (auto& [id, each] : stores_) {
    each.is_slow =
      2 * each.period_busy >= length && slow_ratio * own.period_busy <= each.period_busy;
    each.period_busy = {};
  }
  period_start_ = own.applied;
  slow_periods_ = slow ? slow_periods_ + 1 : 0;
  // One period is not enough: members can finish the same large request in different ones.
  return slow_periods_ >= 2;
}

apply_pacer::store& apply_pacer::store_of(member_id id) {
  if (const auto found = stores_.find(id); found != stores_.end())
    return found->second;
  // Until its first report, a member is assumed to be as far as the leader was when it met it.
  const auto applied = stores_.at(self_).applied;
  return stores_[id] = {.applied = applied, .granted = total_at(applied) + initial_window};
}

std::int64_t apply_pacer::total_at(log_index index) const {
  if (index >= first_)
    return totals_[std::min<std::size_t>(index - first_, totals_.size() - 1)];
  const auto mean = std::max<std::int64_t>(
    (total_ - totals_.front()) / static_cast<std::int64_t>(totals_.size()), operation_cost);
  return totals_.front() - (mean * static_cast<std::int64_t>(first_ - index));
}

} // namespace troupe::raft
