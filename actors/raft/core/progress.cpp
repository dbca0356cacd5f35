#include "actors/raft/core/progress.hpp"

#include <algorithm>

namespace troupe::raft {

namespace {

/// With etcd's election timeout, a second, it is a minute: so long may a member stay behind whose
/// disk has room again.
constexpr unsigned most_doublings = 6;

} // namespace

bool progress::may_send_entries() const {
  switch (state) {
  case mode::probe:
    return !probe_sent_;
  case mode::replicate:
    return has_room();
  case mode::snapshot:
    return false;
  }
  return false;
}

// Each limit applies once per period of round trip, so distance does not lower the rate it allows.
bool progress::has_room() const {
  const auto scaled = [&](std::size_t limit, std::chrono::milliseconds period) {
    constexpr std::int64_t max_factor = 16;
    const auto factor =
      std::clamp<std::int64_t>(round_trip_.value_or(period) / period, 1, max_factor);
    return limit * static_cast<std::size_t>(factor);
  };
  return in_flight_.is_open()
         && in_flight_.size() < scaled(limits_.appends, std::chrono::milliseconds{10})
         && in_flight_.cost() < scaled(limits_.bytes, std::chrono::milliseconds{20});
}

void progress::on_sent(entry_id prev, entry_id last, std::size_t bytes, time_point now) {
  if (state == mode::probe) {
    last_sent = prev;
    probe_sent_ = true;
    return;
  }
  last_sent = last;
  next_index = last.index + 1;
  in_flight_.add(last.index.value, bytes, now);
}

void progress::on_accepted(log_index match, log_index before_first, time_point now) {
  match_index = std::max(match_index, match);
  next_index = std::max(next_index, match_index + 1);
  if (in_flight_.complete(match_index.value, now))
    round_trip_ = std::min(round_trip_.value_or(in_flight_.latency()), in_flight_.latency());
  // An old answer does not end a snapshot on its way; one that shows it has arrived does.
  if (state == mode::snapshot && match_index < before_first)
    return;
  // Nor does one that says less than what is probed.
  if (state == mode::probe && match + 1 < next_index)
    return;
  state = mode::replicate;
  probe_sent_ = false;
}

void progress::on_rejected(log_index hint) {
  // A hint is below the rejected `prev`, so a higher one rejects an append from before the probe.
  if (state == mode::snapshot || (state == mode::probe && hint + 1 >= next_index))
    return;
  // An old rejection may come late: never below what the follower has confirmed.
  probe_from(std::min(next_index, hint + 1));
  // Who denies what it has confirmed is late, or has lost it: no haste, a heartbeat asks again.
  probe_sent_ = hint < match_index;
}

void progress::on_heartbeat() {
  // Without the entry before `next_index`, only a read of the log can make a probe.
  if (last_sent.index + 1 != next_index)
    probe_sent_ = false;
}

void progress::on_link_lost() {
  if (state == mode::replicate)
    probe_from(match_index + 1);
  probe_sent_ = false;
}

void progress::on_snapshot_wanted(log_index kept) {
  probe_from(next_index);
  state = mode::snapshot;
  kept_behind = kept;
}

void progress::on_snapshot_installed(log_index at) {
  snapshots_failed = 0;
  match_index = std::max(match_index, at);
  probe_from(at + 1);
}

void progress::on_snapshot_failed(std::uint64_t now, std::uint64_t pause) {
  probe_from(next_index);
  snapshot_not_before = now + (pause << std::min(snapshots_failed, most_doublings));
  ++snapshots_failed;
}

void progress::probe_from(log_index next) {
  next_index = std::max(match_index + 1, next);
  state = mode::probe;
  probe_sent_ = false;
  in_flight_.reset();
  round_trip_.reset();
}

} // namespace troupe::raft
