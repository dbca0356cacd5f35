// The part of access_core that schedules the checks of each token and applies their results.

#include "actors/relay/access/access_core.hpp"

#include <algorithm>

namespace troupe::relays {

namespace {

/// Keeps a batch well below the upstream's limit on the size of a request.
constexpr std::size_t max_batch_bytes = std::size_t{256} << 10;
/// The longest prefix that a search tries.
constexpr std::size_t max_cover_bytes = 256;

/// Returns at least one range unless `next` is `end`.
std::vector<mvcc::key_range> next_batch(ordered_ranges::const_iterator next,
                                        ordered_ranges::const_iterator end, std::size_t limit) {
  std::vector<mvcc::key_range> batch;
  std::size_t bytes = 0;
  for (; next != end && batch.size() < limit; ++next) {
    bytes += next->begin.size() + (next->end ? next->end->size() : 0);
    if (bytes > max_batch_bytes && !batch.empty())
      break;
    batch.push_back(*next);
  }
  return batch;
}

} // namespace

/// Does nothing if the slot is queued or in flight already.
void access_core::enqueue(token& owner, check_slot& slot, time_point due) {
  if (slot.queued || slot.in_flight)
    return;
  auto used = lane::recheck;
  if (&slot == &owner.first)
    used = owner.verified_at || owner.text.empty() ? lane::new_range : lane::unverified;
  slot.queued = {used, {due, owner.number}};
  lanes_[static_cast<std::size_t>(used)].queue.emplace(slot.queued->second, &owner);
}

void access_core::reset_slot(check_slot& slot) {
  if (slot.queued)
    lanes_[static_cast<std::size_t>(slot.queued->first)].queue.erase(slot.queued->second);
  if (slot.in_flight)
    running_.at(*slot.in_flight).owner = nullptr;
  slot = {};
}

void access_core::reset_checks(token& owner) {
  reset_slot(owner.first);
  reset_slot(owner.recheck);
  set_verified(owner, std::nullopt);
  owner.ticket.clear();
  owner.checked = {};
  owner.round_start.reset();
  owner.round_denials = 0;
  owner.search.reset();
}

void access_core::set_verified(token& owner, std::optional<time_point> when) {
  if (owner.verified_at)
    verified_.erase({*owner.verified_at, owner.number});
  owner.verified_at = when;
  if (!when)
    return;
  verified_.emplace(timer_key{*when, owner.number}, &owner);
  enqueue(owner, owner.recheck, *when + options_.recheck_interval);
}

void access_core::recheck_all(time_point now, access_output& out) {
  stale_before_ = now;
  for (auto& [text, owner] : tokens_) {
    if (owner.first.in_flight) {
      reset_slot(owner.first);
      enqueue(owner, owner.first, now);
    }
    if (owner.verified_at) {
      reset_slot(owner.recheck);
      owner.round_start.reset();
      enqueue(owner, owner.recheck, now);
    }
  }
  start_checks(now, out);
}

void access_core::start_checks(time_point now, access_output& out) {
  for (const auto used : {lane::recheck, lane::new_range, lane::unverified}) {
    auto& [queue, in_flight] = lanes_[static_cast<std::size_t>(used)];
    while (in_flight < options_.max_checks_in_flight && !queue.empty()
           && queue.begin()->first.first <= now) {
      auto& owner = *queue.extract(queue.begin()).mapped();
      if (used == lane::recheck)
        start_recheck(owner, now, out);
      else
        start_first_check(owner, used, now, out);
    }
  }
}

void access_core::start_first_check(token& owner, lane used, time_point now, access_output& out) {
  owner.first.queued.reset();
  running_check check{&owner, used, owner.search.has_value(), now};
  if (owner.search)
    check.ranges = {range_of_prefix(owner.search->key.substr(0, owner.search->next_length()))};
  else
    check.ranges = next_batch(owner.pending.begin(), owner.pending.end(),
                              std::min(owner.first.batch_limit, options_.max_batch_ranges));
  if (!check.ranges.empty() || !owner.unconfirmed.empty())
    start_check(std::move(check), out);
}

void access_core::start_recheck(token& owner, time_point now, access_output& out) {
  owner.recheck.queued.reset();
  if (!owner.round_start && !begin_round(owner, now))
    return;
  const auto& all = owner.checked.all();
  auto batch =
    next_batch(owner.round_position ? all.upper_bound(*owner.round_position) : all.begin(),
               all.end(), std::min(owner.recheck.batch_limit, options_.max_batch_ranges));
  if (batch.empty())
    set_verified(owner, std::exchange(owner.round_start, std::nullopt));
  else
    start_check({&owner, lane::recheck, false, now, std::move(batch)}, out);
}

void access_core::start_check(running_check check, access_output& out) {
  const check_id id{++last_number_};
  auto& owner = *check.owner;
  (check.used == lane::recheck ? owner.recheck : owner.first).in_flight = id;
  ++lanes_[static_cast<std::size_t>(check.used)].in_flight;
  check.by_ticket = !owner.ticket.empty() && (check.used == lane::recheck || check.is_search);
  out.checks.push_back({id, owner.text, check.ranges, check.by_ticket ? owner.ticket : ""});
  running_.emplace(id, std::move(check));
}

/// Drops what no watch uses. @returns false if that was the whole token.
bool access_core::begin_round(token& owner, time_point now) {
  if (erase_if_unused(owner, false))
    return false;
  while (!owner.unused.empty())
    erase_entry(owner, &*owner.entries.find(*owner.unused.begin()));
  const auto covers = owner.checked.covers();
  for (const auto& cover : covers) {
    const auto first = owner.entries.lower_bound(cover);
    if (first == owner.entries.end() || !cover.contains(first->first.begin))
      owner.checked.remove_cover(cover);
  }
  owner.round_start = now;
  owner.round_denials = 0;
  owner.round_position.reset();
  return true;
}

void access_core::continue_round(token& owner, time_point now) {
  const auto& all = owner.checked.all();
  if (all.upper_bound(*owner.round_position) == all.end())
    set_verified(owner, std::exchange(owner.round_start, std::nullopt));
  else
    enqueue(owner, owner.recheck, now);
}

void access_core::on_result(const running_check& check, errc result, time_point now,
                            holder_set& waiting) {
  auto& owner = *check.owner;
  auto& slot = check.used == lane::recheck ? owner.recheck : owner.first;
  const auto& ranges = check.ranges;
  const bool granted = result == errc::none;
  const bool denied = result == errc::permission_denied;
  if (ranges.size() > 1 && (denied || result == errc::too_many_ops)) {
    slot.batch_limit = ranges.size() / 2;
    enqueue(owner, slot, now);
    return;
  }
  if (!granted && !denied) {
    enqueue(owner, slot, now + options_.retry_interval);
    return;
  }

  if (check.is_search) {
    on_search_result(owner, granted, waiting);
  } else if (denied && !ranges.empty()) {
    on_denied(owner, ranges.front(), waiting);
  } else if (!ranges.empty()) {
    slot.batch_limit = 2 * std::min(slot.batch_limit, options_.max_batch_ranges);
    if (check.used != lane::recheck)
      for (const auto& range : ranges)
        grant(owner, range, waiting);
    if (!owner.verified_at)
      set_verified(owner, check.start);
    if (!owner.search && !owner.checked.is_covered(ranges.back())
        && owner.checked.uncovered() >= std::max(owner.widen_at, options_.widen_from_ranges)) {
      auto key = ranges.back().begin.substr(0, max_cover_bytes);
      const auto none_granted = key.size() + 1;
      owner.search = {std::move(key), 0, none_granted};
    }
  }

  if (check.used == lane::recheck) {
    owner.round_denials += denied ? 1 : 0;
    owner.round_position = ranges.back();
    continue_round(owner, now);
  }
  if (owner.search || !owner.pending.empty() || !owner.unconfirmed.empty())
    enqueue(owner, owner.first, now);
}

void access_core::on_search_result(token& owner, bool granted, holder_set& waiting) {
  auto& search = *owner.search;
  if (granted)
    search.high = search.next_length();
  else
    search.low = search.next_length() + 1;
  if (search.low < search.high)
    return;
  const auto before = owner.checked.uncovered();
  if (search.high <= search.key.size()) {
    const auto cover = range_of_prefix(search.key.substr(0, search.high));
    owner.checked.add_cover(cover);
    auto next = owner.pending.lower_bound(cover);
    while (next != owner.pending.end() && cover.contains(next->begin))
      if (const auto range = *next++; cover.covers(range))
        grant(owner, range, waiting);
  }
  // The upstream logs each denied prefix, so searches that do not pay off become rarer.
  const auto after = owner.checked.uncovered();
  owner.widen_at = 4 * (before - after) >= options_.widen_from_ranges ? 0 : 2 * after;
  owner.search.reset();
}

void access_core::on_denied(token& owner, const mvcc::key_range& range, holder_set& waiting) {
  // The ranges within a cover follow it in the round, which now checks them separately.
  if (owner.checked.remove_cover(range))
    for (auto next = owner.entries.lower_bound(range);
         next != owner.entries.end() && range.contains(next->first.begin); ++next)
      if (next->second.now == entry::state::granted)
        owner.checked.add(next->first);
  if (const auto found = owner.entries.find(range); found != owner.entries.end())
    deny(owner, &*found, errc::permission_denied, waiting);
}

} // namespace troupe::relays
