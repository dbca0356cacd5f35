#include "actors/lease/lease_core.hpp"

#include "messages/command.hpp"
#include "messages/deadline.hpp"
#include "messages/ensure.hpp"
#include "messages/proto/record.pb.h"

#include <algorithm>
#include <ranges>
#include <utility>

namespace troupe::lease {

namespace {

using std::chrono::nanoseconds;
using std::chrono::seconds;

/// The longest TTL, 9,000,000,000 s, still fits.
nanoseconds span_of(std::int64_t count) {
  return seconds{count};
}

/// The end of a lease that lives for `count` seconds.
time_point after(time_point now, std::int64_t count, nanoseconds grace) {
  return deadline_after(deadline_after(now, span_of(count)), grace);
}

std::int64_t rounded_down(nanoseconds left) {
  return std::max<std::int64_t>(0, std::chrono::floor<seconds>(left).count());
}

std::int64_t rounded_up(nanoseconds left) {
  return std::chrono::ceil<seconds>(left).count();
}

/// Takes up to a millisecond.
constexpr std::size_t timers_at_once = 1024;

/// After an entry that left its leases where they were.
constexpr auto pause_without_effect = std::chrono::milliseconds{500};

/// Orders a heap so that the earliest is in front; among equals the lowest id, so that the same
/// leases expire in the same order everywhere.
constexpr auto later = [](const auto& a, const auto& b) {
  return a.at != b.at ? a.at > b.at : a.of > b.of;
};

proposal proposal_of(std::uint64_t counter, command_kind kind,
                     const google::protobuf::MessageLite& body) {
  return {counter, entry_kind::command, encode_command(kind, body.SerializeAsString())};
}

} // namespace

/// The finalizer of splitmix64, but ids that follow each other stay together: leases that were
/// granted together end together, as a rule, and each is then found near the last one in memory.
std::size_t lease_core::mixed::operator()(lease_id id) const noexcept {
  constexpr std::uint64_t neighbours = 64;
  const auto number = static_cast<std::uint64_t>(id.value);
  auto x = (number / neighbours) ^ seed;
  x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9;
  x = (x ^ (x >> 27)) * 0x94d049bb133111eb;
  return static_cast<std::size_t>((x ^ (x >> 31)) + number % neighbours);
}

lease_core::lease_core(lease_config config)
    : config_(config), leases_(0, mixed{config.seed}), awaited_(0, mixed{config.seed}) {}

lease_core::lease* lease_core::look(lease_id id) {
  auto found = leases_.find(id);
  return found == leases_.end() ? nullptr : &found->second;
}

void lease_core::load(lease_id id, log_index granted_at, std::int64_t ttl_seconds,
                      std::int64_t checkpoint_seconds) {
  auto& loaded = leases_[id];
  loaded.granted_at = granted_at;
  loaded.ttl_seconds = ttl_seconds;
  loaded.checkpoint_seconds = checkpoint_seconds;
  loaded.checkpoint_end = time_point{span_of(checkpoint_seconds)};
}

// -- what happens

void lease_core::on(const committed_changes& news, time_point now, lease_output& out) {
  backlog_.add(news);
  check_leadership(now, out);
  for (auto counter : news.checkpoint_proposals)
    if (counter == checkpoints_.counter)
      finish_checkpoints(out);
}

void lease_core::on(const lease_changes& news, time_point now, lease_output& out) {
  backlog_.on_applied(news.upto, out.settled);
  for (const auto& change : news.changes)
    apply(change, now, out);
  for (auto counter : news.applied_proposals)
    on_applied(counter, now, out);
  if (!news.applied_proposals.empty())
    others_write_ = news.others;
  check_leadership(now, out);
  propose_due(now, out);
}

void lease_core::on(const raft_status& status, time_point now, lease_output& out) {
  status_ = status;
  check_leadership(now, out);
}

std::vector<lease_id> lease_core::on(const propose_refused& refused) {
  std::vector<lease_id> not_revoked;
  for (auto counter : refused.counters) {
    if (counter == unapplied_checkpoints_)
      unapplied_checkpoints_ = 0;
    if (counter == checkpoints_.counter)
      return_checkpoints();
    else
      return_expiries(counter, not_revoked);
  }
  return not_revoked;
}

void lease_core::await_renewal(lease_id id, time_point now) {
  if (auto* renewed = leads_ ? look(id) : nullptr) {
    expire_if_due(id, *renewed, now);
    // An inherited lease keeps its grace period until the renewal is confirmed.
    if (const auto before = renewed->deadline; renewed->is == phase::living) {
      start(*renewed, now);
      renewed->deadline = std::max(renewed->deadline, before);
    }
  }
  ++awaited_[id];
}

void lease_core::release_renewal(lease_id id) {
  const auto found = awaited_.find(id);
  ensure(found != awaited_.end(), "a renewal is released once");
  if (--found->second == 0)
    awaited_.erase(found);
}

renewal lease_core::renew(lease_id id, time_point now, std::int64_t& ttl_seconds, log_index upto) {
  if (!renews_ || backlog_.first(id, pending_change::type::end, upto))
    return renewal::wait;
  auto* renewed = look(id);
  if (renewed == nullptr)
    return renew_unapplied(id, ttl_seconds, upto);
  if (leads_) {
    expire_if_due(id, *renewed, now);
    if (renewed->is != phase::living)
      return renewal::wait;
    start(*renewed, now);
    // As a rule its timer stays: it comes too early and is then set anew. After a promotion it may
    // come too late, for the renewal ends the grace.
    if (next_event(*renewed) < renewed->timer)
      set_timer(id, *renewed);
  }
  if (checkpoint_of(id, *renewed) != 0 || renewed->noting) {
    if (!renewed->clearing && !std::exchange(renewed->clear_wanted, true))
      to_clear_.push_back(id);
    return renewal::wait;
  }
  meter_->leases.renewed.add();
  ttl_seconds = renewed->ttl_seconds;
  return renewal::renewed;
}

// A faster member may have acknowledged the grant. The TTL starts when it is applied here, so there
// is no deadline to move.
renewal lease_core::renew_unapplied(lease_id id, std::int64_t& ttl_seconds, log_index upto) {
  const auto* grant = backlog_.first(id, pending_change::type::grant, upto);
  if (grant == nullptr)
    return renewal::gone;
  if (grant->seconds == 0 || backlog_.last_checkpoint(id, grant->index).value_or(0) != 0)
    return renewal::wait;
  meter_->leases.renewed.add();
  ttl_seconds = grant->seconds;
  return renewal::renewed;
}

std::int64_t lease_core::checkpoint_of(lease_id id, const lease& of) const {
  return backlog_.last_checkpoint(id, of.granted_at).value_or(of.checkpoint_seconds);
}

std::optional<lease_view> lease_core::find(lease_id id, time_point now) const {
  ensure(leads_, "only the leader tracks lease expiry");
  auto found = leases_.find(id);
  if (found == leases_.end())
    return std::nullopt;
  const auto& of = found->second;
  // The grace after a promotion is not a promise.
  return lease_view{of.ttl_seconds, std::min(rounded_down(of.deadline - now), of.ttl_seconds)};
}

std::vector<lease_id> lease_core::list() const {
  std::vector<timer> all;
  all.reserve(leases_.size());
  for (const auto& [id, of] : leases_)
    all.push_back({leads_ ? of.deadline : time_point{}, id});
  std::sort(all.begin(), all.end(), [](const timer& a, const timer& b) { return later(b, a); });
  return {std::from_range, std::views::transform(all, &timer::of)};
}

// -- the applied state

void lease_core::apply(const lease_change& change, time_point now, lease_output& out) {
  switch (change.kind) {
  case lease_change::what::granted: {
    auto& granted = leases_[change.lease];
    granted = {.granted_at = change.granted_at, .ttl_seconds = change.seconds};
    meter_->leases.granted.add();
    meter_->leases.ttl_seconds.observe(static_cast<std::uint64_t>(change.seconds));
    if (leads_) {
      start(granted, now);
      set_timer(change.lease, granted);
    }
    break;
  }
  case lease_change::what::revoked: {
    const auto ended = leases_.find(change.lease);
    ensure(ended != leases_.end(), "a revoked lease exists");
    meter_->leases.revoked.add();
    if (ended->second.is == phase::in_flight) {
      meter_->leases.expired.add();
      ++out.expired;
    }
    leases_.erase(ended);
    drop_stale_timers();
    out.settled.push_back(change.lease);
    break;
  }
  case lease_change::what::checkpointed:
    if (auto* noted = look(change.lease)) {
      // Without a reset in between the earlier checkpoint still holds, and has less rounding.
      const auto end = deadline_after(clock_.read(now), span_of(change.seconds));
      const bool first = std::exchange(noted->checkpoint_seconds, change.seconds) == 0;
      noted->checkpoint_end = first ? end : std::min(noted->checkpoint_end, end);
      noted->reprieved = noted->reprieved && !first;
    }
    break;
  }
}

void lease_core::on_applied(std::uint64_t counter, time_point now, lease_output& out) {
  if (counter == unapplied_checkpoints_)
    unapplied_checkpoints_ = 0;
  if (counter != checkpoints_.counter) {
    // Whatever of it is still there is proposed again; if that is all, then not at once, since what
    // keeps it there may last (an alarm).
    if (return_expiries(counter, out.not_revoked))
      next_expiry_ = std::max(next_expiry_, now + pause_without_effect);
  } else {
    finish_checkpoints(out);
  }
}

void lease_core::finish_checkpoints(lease_output& out) {
  for (auto id : std::exchange(checkpoints_, {}).leases)
    if (auto* noted = look(id)) {
      noted->noting = noted->clearing = false;
      if (checkpoint_of(id, *noted) == 0)
        out.settled.push_back(id);
    }
}

void lease_core::check_leadership(time_point now, lease_output& out) {
  clock_.update(status_, backlog_.applied(), now);
  // Until an entry of its term is committed, a leader may not know the newest leases.
  const bool established =
    status_.role == raft_role::leader && status_.term == backlog_.committed().term;
  if (renews_ && (!established || led_term_ != status_.term))
    demote();
  if (established && !std::exchange(renews_, true)) {
    led_term_ = status_.term;
    for (auto& [id, of] : leases_) {
      of.is = phase::living;
      of.note_wanted = of.clear_wanted = of.noting = of.clearing = false;
    }
  }
  // No TTL runs earlier, because a member that replays its log after a start admits no renewals.
  if (renews_ && !leads_ && backlog_.applied().term == led_term_) {
    promote(now);
    out.promoted = true;
  }
}

void lease_core::promote(time_point now) {
  leads_ = true;
  promoted_at_ = now;
  timers_.reserve(leases_.size());
  for (auto& [id, of] : leases_) {
    // This member may already have committed a reset, and acknowledged the renewal.
    if (checkpoint_of(id, of) == 0)
      of.checkpoint_seconds = 0;
    inherit(of, now);
    of.timer = next_event(of);
    timers_.push_back({of.timer, id});
  }
  std::make_heap(timers_.begin(), timers_.end(), later);
}

/// Sets the deadline and the first checkpoint of a lease whose holder may be dead.
void lease_core::inherit(lease& of, time_point now) const {
  const auto grace = config_.election_timeout;
  of.inherited = true;
  if (of.checkpoint_seconds != 0) {
    const nanoseconds left = of.checkpoint_end - clock_.read(now);
    // The grace period lets a delayed renewal arrive, but short terms must not repeat it forever.
    const bool overdue = left <= -grace && std::exchange(of.reprieved, true);
    of.deadline =
      overdue ? now : deadline_after(deadline_after(now, std::max(left, nanoseconds{0})), grace);
    const auto age = span_of(of.checkpoint_seconds) - left;
    of.checkpoint_due = now + std::max(checkpoint_step(of) - age, nanoseconds{0});
    return;
  }
  of.deadline = after(now, of.ttl_seconds, grace);
  // Clients renew after a third of the TTL, so waiting for half of it logs nothing for live
  // holders. A leader does not wait that long if the previous term was, or may have been, too short
  // for it.
  auto delay = std::min(span_of(of.ttl_seconds) / 2, config_.checkpoint_interval);
  if (const auto& previous = clock_.previous_term(); !previous)
    delay = std::min(delay, checkpoint_step(of));
  else if (of.granted_at <= previous->start && previous->length < 2 * delay)
    delay = {};
  of.checkpoint_due = now + delay;
}

void lease_core::demote() {
  renews_ = leads_ = false;
  unapplied_checkpoints_ = 0;
  timers_ = {};
  to_expire_ = {};
  to_note_ = {};
  to_clear_ = {};
  expiries_ = {};
  checkpoints_ = {};
}

// -- time

void lease_core::start(lease& started, time_point now) const {
  started.deadline = deadline_after(now, span_of(started.ttl_seconds));
  started.checkpoint_due = deadline_after(now, config_.checkpoint_interval);
  started.inherited = false;
}

void lease_core::expire_if_due(lease_id id, lease& of, time_point now) {
  if (of.is != phase::living || of.deadline > now)
    return;
  if (awaited_.contains(id))
    start(of, now);
  else
    mark_expired(id, of);
}

nanoseconds lease_core::checkpoint_step(const lease& of) const {
  return std::min(std::max(span_of(of.ttl_seconds) / 8, span_of(1)), config_.checkpoint_interval);
}

/// Leaves out the grace period, which the next leader adds again.
std::int64_t lease_core::seconds_to_checkpoint(const lease& of, time_point now) const {
  const auto grace = of.inherited ? config_.election_timeout : nanoseconds{0};
  return std::max<std::int64_t>(1, rounded_up(of.deadline - now - grace));
}

/// When something has to be done about a lease that nobody renews.
time_point lease_core::next_event(const lease& of) const {
  if (of.inherited)
    return std::min(of.checkpoint_due, of.deadline);
  bool long_way = of.deadline > deadline_after(of.checkpoint_due, config_.checkpoint_interval);
  return long_way ? of.checkpoint_due : of.deadline;
}

void lease_core::set_timer(lease_id id, lease& of) {
  of.timer = next_event(of);
  timers_.push_back({of.timer, id});
  std::push_heap(timers_.begin(), timers_.end(), later);
}

/// Leases that end early leave their timers behind; they must not pile up.
void lease_core::drop_stale_timers() {
  constexpr std::size_t some = 1024;
  if (timers_.size() <= 2 * leases_.size() + some)
    return;
  std::erase_if(timers_, [this](const timer& x) {
    auto* of = look(x.of);
    return of == nullptr || of->timer != x.at;
  });
  std::make_heap(timers_.begin(), timers_.end(), later);
}

bool lease_core::timer_due(time_point now) const {
  return !timers_.empty() && timers_.front().at <= now;
}

/// Not all of those that are due: a million at once would hold up everyone for a second.
void lease_core::run_timers(time_point now) {
  const auto waiting = to_expire_.size();
  for (std::size_t ran = 0; ran < timers_at_once && timer_due(now); ++ran) {
    std::pop_heap(timers_.begin(), timers_.end(), later);
    auto due = timers_.back();
    timers_.pop_back();
    auto* of = look(due.of);
    if (of == nullptr || of->is != phase::living || of->timer != due.at)
      continue;
    expire_if_due(due.of, *of, now);
    if (of->is != phase::living)
      continue;
    if (of->checkpoint_due <= now)
      wants_note(due.of, *of, now);
    set_timer(due.of, *of);
  }
  // What ends together leaves in the order of the store: where very many do, their records are then
  // found and deleted next to each other, at half the cost.
  std::sort(to_expire_.begin() + static_cast<std::ptrdiff_t>(waiting), to_expire_.end(),
            [](lease_id a, lease_id b) {
              return static_cast<std::uint64_t>(a.value) < static_cast<std::uint64_t>(b.value);
            });
}

void lease_core::mark_expired(lease_id id, lease& expired) {
  expired.is = phase::expired;
  to_expire_.push_back(id);
}

void lease_core::wants_note(lease_id id, lease& of, time_point now) {
  // A restart loses the countdown. Doubling intervals persist half of a term in few checkpoints.
  auto interval = config_.checkpoint_interval;
  if (of.inherited)
    interval = std::clamp<nanoseconds>(now - promoted_at_, checkpoint_step(of), interval);
  of.checkpoint_due = deadline_after(now, interval);
  if (!std::exchange(of.note_wanted, true))
    to_note_.push_back(id);
}

// -- what goes through the log

/// Few entries are under way at a time: what comes meanwhile shares the next.
void lease_core::propose_due(time_point now, lease_output& out) {
  if (!renews_)
    return;
  if (to_expire_.size() < config_.max_expiries) {
    run_timers(now);
    if (timer_due(now))
      out.due = now + config_.expiry_interval;
  }
  while (!to_expire_.empty() && expiries_.size() < config_.max_expiry_entries) {
    if (now < next_expiry_) {
      out.due = next_expiry_;
      break;
    }
    if (others_write_ && !expiries_.empty() && now < next_shared_expiry_) {
      // The host's timer cannot be moved up when they are applied sooner.
      out.due = std::min(next_shared_expiry_, now + config_.expiry_interval);
      break;
    }
    propose_expiries(now, out);
  }
  if (checkpoints_.counter == 0)
    propose_checkpoints(now, out);
}

void lease_core::propose_expiries(time_point now, lease_output& out) {
  record::LeaseExpiry entry;
  proposed next;
  while (!to_expire_.empty() && next.leases.size() < config_.max_expiries) {
    auto id = to_expire_.front();
    to_expire_.pop_front();
    auto* expired = look(id);
    // It may have been revoked meanwhile, and granted anew.
    if (expired == nullptr || expired->is != phase::expired)
      continue;
    expired->is = phase::in_flight;
    next.leases.push_back(id);
    auto& named = *entry.add_leases();
    named.set_id(id.value);
    named.set_granted_at(expired->granted_at.value);
  }
  if (next.leases.empty())
    return;
  entry.set_term(led_term_.value);
  next.counter = ++counter_;
  out.to_propose.push_back(proposal_of(next.counter, command_kind::lease_expiry, entry));
  // What the timer is late by is made up for, by one entry.
  const auto share = static_cast<std::int64_t>(next.leases.size());
  const auto full = static_cast<std::int64_t>(config_.max_expiries);
  const auto interval = config_.expiry_interval;
  next_expiry_ = std::max(next_expiry_, now - interval) + interval * share / full;
  next_shared_expiry_ = now + config_.shared_expiry_interval * share / full;
  expiries_.push_back(std::move(next));
}

/// Those that a client waits for come first.
void lease_core::propose_checkpoints(time_point now, lease_output& out) {
  take_clears(out, checkpoints_.leases);
  const auto resets = checkpoints_.leases.size();
  if (unapplied_checkpoints_ == 0)
    take_notes(now, checkpoints_.leases);
  if (checkpoints_.leases.empty())
    return;
  record::LeaseCheckpoints entry;
  entry.set_term(led_term_.value);
  for (auto id : checkpoints_.leases) {
    auto& noted = *look(id);
    noted.noting = true;
    auto& left = *entry.add_leases();
    left.mutable_lease()->set_id(id.value);
    left.mutable_lease()->set_granted_at(noted.granted_at.value);
    left.set_seconds(noted.clearing ? 0 : seconds_to_checkpoint(noted, now));
  }
  checkpoints_.counter = ++counter_;
  if (checkpoints_.leases.size() > resets)
    unapplied_checkpoints_ = counter_;
  out.to_propose.push_back(
    proposal_of(checkpoints_.counter, command_kind::lease_checkpoints, entry));
}

void lease_core::take_clears(lease_output& out, std::vector<lease_id>& into) {
  while (!to_clear_.empty() && into.size() < config_.max_checkpoints) {
    auto id = to_clear_.front();
    to_clear_.pop_front();
    auto* of = look(id);
    if (of == nullptr || !std::exchange(of->clear_wanted, false))
      continue;
    if (checkpoint_of(id, *of) == 0) {
      out.settled.push_back(id);
      continue;
    }
    of->clearing = true;
    into.push_back(id);
  }
}

void lease_core::take_notes(time_point now, std::vector<lease_id>& into) {
  while (!to_note_.empty() && into.size() < config_.max_checkpoints) {
    auto id = to_note_.front();
    to_note_.pop_front();
    auto* of = look(id);
    if (of == nullptr || !std::exchange(of->note_wanted, false))
      continue;
    if (of->is != phase::living || of->clearing || awaited_.contains(id))
      continue;
    // Not if it repeats the last checkpoint, or the lease was renewed meanwhile or is about to end.
    const auto left = seconds_to_checkpoint(*of, now);
    const bool worth = of->inherited
                         ? left != checkpoint_of(id, *of)
                         : span_of(left) > config_.checkpoint_interval && left < of->ttl_seconds;
    if (worth)
      into.push_back(id);
  }
}

bool lease_core::return_expiries(std::uint64_t counter, std::vector<lease_id>& returned) {
  auto found = std::ranges::find(expiries_, counter, &proposed::counter);
  if (found == expiries_.end())
    return false;
  const auto before = returned.size();
  for (auto id : found->leases)
    if (auto* expired = look(id); expired != nullptr && expired->is == phase::in_flight) {
      mark_expired(id, *expired);
      returned.push_back(id);
    }
  const bool all = returned.size() - before == found->leases.size();
  expiries_.erase(found);
  return all;
}

void lease_core::return_checkpoints() {
  for (auto id : std::exchange(checkpoints_, {}).leases) {
    auto* of = look(id);
    if (of == nullptr)
      continue;
    of->noting = false;
    bool clear = std::exchange(of->clearing, false);
    if (!std::exchange(clear ? of->clear_wanted : of->note_wanted, true))
      (clear ? to_clear_ : to_note_).push_back(id);
  }
}

} // namespace troupe::lease
