#include "actors/relay/access/access_core.hpp"

#include "messages/ensure.hpp"

#include <algorithm>

namespace troupe::relays {

namespace {

using watch::access_update;

/// The entries of a token that stay cached without a watch.
constexpr std::size_t max_unused_entries = 64;
/// Tokens without a watch are not cached while there are more tokens than this.
constexpr std::size_t max_tokens_with_unused = 10'000;

// Streams end with these as UNAVAILABLE, after which clients log in again and resume.
constexpr char upstream_unavailable[] =
  "relay: failed to check watch permissions: the upstream is unavailable or overloaded";
constexpr char token_expired[] = "relay: the auth token of this stream is no longer valid";
constexpr char permissions_revoked[] = "relay: the user of this stream has lost permissions";

/// Returns the range of the entry that stands for `range`.
const mvcc::key_range& entry_range(const std::string& token, const mvcc::key_range& range) {
  static const auto all_keys = range_of_prefix({});
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): callers pass no temporary.
  return token.empty() ? all_keys : range;
}

} // namespace

void access_core::open(holder_id id, std::string token) {
  holders_[id].token = std::move(token);
}

void access_core::request(holder_id id, const std::vector<mvcc::key_range>& ranges, time_point now,
                          access_output& out) {
  const auto found = holders_.find(id);
  if (found == holders_.end())
    return;
  auto& who = found->second;
  ensure(who.request.empty() && !ranges.empty(), "a client has one pending permission check");
  const auto [position, added] = tokens_.try_emplace(who.token);
  auto& owner = position->second;
  if (added) {
    if (!who.token.empty() && tokens_.size() - verified_.size() > options_.max_unverified_tokens) {
      tokens_.erase(position);
      end_holder(id, errc::too_many_requests, nullptr, out);
      return;
    }
    owner.text = who.token;
    owner.number = ++last_number_;
  }
  for (const auto& range : ranges)
    who.request.push_back(!options_.serves || options_.serves(range)
                            ? hold(owner, id, who, entry_range(who.token, range))
                            : nullptr);
  who.requested_at = now;
  who.deadline = now + options_.max_wait;
  deadlines_.emplace(who.deadline, id);
  if (!owner.pending.empty())
    enqueue(owner, owner.first, now);
  try_to_decide(id, out);
  erase_if_unused(owner);
  start_checks(now, out);
}

void access_core::release(holder_id id, const std::vector<mvcc::key_range>& ranges) {
  const auto found = holders_.find(id);
  if (found == holders_.end())
    return;
  auto& who = found->second;
  auto& owner = tokens_.at(who.token);
  for (const auto& range : ranges) {
    const auto held = owner.entries.find(entry_range(who.token, range));
    ensure(held != owner.entries.end(), "only granted ranges are released");
    drop_hold(owner, id, who, &*held);
  }
  erase_if_unused(owner);
}

void access_core::close(holder_id id) {
  auto closed = holders_.extract(id);
  if (!closed)
    return;
  auto& who = closed.mapped();
  deadlines_.erase({who.deadline, id});
  revoked_.erase(id);
  if (who.held.empty())
    return;
  auto& owner = tokens_.at(who.token);
  owner.unconfirmed.erase(id);
  while (!who.held.empty()) {
    auto* held = *who.held.begin();
    held->second.holds.at(id) = 1;
    drop_hold(owner, id, who, held);
  }
  erase_if_unused(owner);
}

void access_core::on_checked(check_id id, errc result, time_point now, access_output& out,
                             const ticket_grant& issued) {
  const auto check = std::move(running_.at(id));
  running_.erase(id);
  --lanes_[static_cast<std::size_t>(check.used)].in_flight;
  if (auto* owner = check.owner) {
    (check.used == lane::recheck ? owner->recheck : owner->first).in_flight.reset();
    const auto text = owner->text;
    const bool rejected = needs_login(result);
    if (rejected && (check.by_ticket || owner->ticket.empty())) {
      reject_token(*owner, result, out);
    } else if (rejected) {
      enqueue(*owner, check.used == lane::recheck ? owner->recheck : owner->first, now);
      refuse_requests(*owner, result, out);
    } else {
      holder_set waiting;
      if (!check.by_ticket && (result == errc::none || result == errc::permission_denied)) {
        if (owner->ticket.empty())
          owner->ticket = issued.ticket;
        const auto ttl = std::min(
          issued.token_ttl, std::chrono::floor<std::chrono::seconds>(options_.recheck_interval));
        owner->confirmed_until = std::max(owner->confirmed_until, check.start + ttl);
        waiting.swap(owner->unconfirmed);
      }
      on_result(check, result, now, waiting);
      for (const auto one : waiting)
        try_to_decide(one, out);
      if (owner->round_denials > options_.max_denials_per_round)
        end_streams(*owner, permissions_revoked, out);
    }
    // Ending its last holder may have erased it.
    if (auto* remaining = find_token(text))
      erase_if_unused(*remaining);
  }
  start_checks(now, out);
}

void access_core::on_tick(time_point now, access_output& out) {
  while (!revoked_.empty())
    send_revocation(*revoked_.begin(), holders_.at(*revoked_.begin()), out);
  while (!verified_.empty() && verified_.begin()->first.first + options_.max_unchecked <= now)
    end_streams(*verified_.begin()->second, upstream_unavailable, out);
  while (!deadlines_.empty() && deadlines_.begin()->first <= now)
    end_holder(deadlines_.begin()->second, errc::unhealthy, upstream_unavailable, out);
  start_checks(now, out);
}

access_core::entry_ptr access_core::hold(token& owner, holder_id id, holder& who,
                                         const mvcc::key_range& range) {
  auto* held = &*owner.entries.try_emplace(range).first;
  auto& [now, error, holds] = held->second;
  if (now == entry::state::denied && owner.checked.is_covered(range)) {
    now = entry::state::granted;
    error = errc::none;
  } else if (now == entry::state::denied) {
    now = entry::state::pending;
    owner.pending.insert(range);
  }
  owner.unused.erase(range);
  ++holds[id];
  who.held.insert(held);
  return held;
}

void access_core::drop_hold(token& owner, holder_id id, holder& who, entry_ptr held) {
  auto& holds = held->second.holds;
  if (--holds.at(id) > 0)
    return;
  holds.erase(id);
  who.held.erase(held);
  if (!holds.empty())
    return;
  if (held->second.now == entry::state::granted && owner.unused.size() < max_unused_entries)
    owner.unused.insert(held->first);
  else
    erase_entry(owner, held);
}

void access_core::erase_entry(token& owner, entry_ptr erased) {
  const auto node = owner.entries.extract(erased->first);
  owner.pending.erase(node.key());
  owner.unused.erase(node.key());
  owner.checked.remove(node.key());
}

void access_core::try_to_decide(holder_id id, access_output& out, errc refusal) {
  const auto found = holders_.find(id);
  if (found == holders_.end() || found->second.request.empty())
    return;
  auto& who = found->second;
  for (; who.decided < who.request.size(); ++who.decided)
    if (const auto* next = who.request[who.decided];
        next != nullptr && next->second.now == entry::state::pending)
      return;
  auto& owner = tokens_.at(who.token);
  if (refusal == errc::none && !owner.ticket.empty() && who.requested_at > owner.confirmed_until
      && std::ranges::any_of(who.request, [](entry_ptr asked) { return asked != nullptr; })) {
    owner.unconfirmed.insert(id);
    enqueue(owner, owner.first, who.requested_at);
    return;
  }
  owner.unconfirmed.erase(id);
  // An earlier revocation must not hit the new watches.
  send_revocation(id, who, out);
  deadlines_.erase({who.deadline, id});
  who.decided = 0;
  access_update update;
  for (auto* asked : std::exchange(who.request, {})) {
    auto& verdict = update.verdicts.emplace_back(watch::range_not_served);
    if (asked == nullptr)
      continue;
    verdict = refusal != errc::none ? refusal : asked->second.error;
    who.had_access |= verdict == errc::none;
    if (verdict != errc::none)
      drop_hold(owner, id, who, asked);
  }
  out.updates.emplace_back(id, std::move(update));
}

void access_core::send_revocation(holder_id id, holder& who, access_output& out) {
  if (revoked_.erase(id) > 0)
    out.updates.emplace_back(id,
                             std::exchange(who.revoked, {.kind = access_update::what::revoked}));
}

void access_core::end_holder(holder_id id, errc error, const char* detail, access_output& out) {
  send_revocation(id, holders_.at(id), out);
  out.updates.emplace_back(
    id, access_update{.kind = access_update::what::ended, .error = error, .detail = detail});
  close(id);
}

void access_core::grant(token& owner, const mvcc::key_range& range, holder_set& waiting) {
  if (owner.pending.erase(range) == 0)
    return;
  auto& granted = owner.entries.at(range);
  granted.now = entry::state::granted;
  granted.error = errc::none;
  owner.checked.add(range);
  for (const auto& [id, count] : granted.holds)
    waiting.insert(id);
}

void access_core::deny(token& owner, entry_ptr denied, errc error, holder_set& waiting) {
  auto& [range, value] = *denied;
  const bool was_granted = value.now == entry::state::granted;
  value.now = entry::state::denied;
  value.error = error;
  owner.pending.erase(range);
  owner.checked.remove(range);
  for (const auto& [id, count] : value.holds) {
    waiting.insert(id);
    if (!was_granted)
      continue;
    auto& revoked = holders_.at(id).revoked;
    revoked.error = error;
    if (!owner.text.empty())
      revoked.ranges.push_back(range);
    revoked_.insert(id);
  }
  if (value.holds.empty())
    erase_entry(owner, denied);
}

// Without a valid token or ticket, the permissions cannot be checked any more. Clients give up on a
// canceled watch but resume a stream that has ended.
void access_core::reject_token(token& owner, errc error, access_output& out) {
  reset_checks(owner);
  holder_set waiting;
  for (auto next = owner.entries.begin(); next != owner.entries.end();)
    deny(owner, &*next++, error, waiting);
  const bool ends_streams = error != errc::user_empty;
  for (const auto id : waiting) {
    if (ends_streams && (revoked_.erase(id) > 0 || holders_.at(id).had_access))
      end_holder(id, errc::unhealthy, token_expired, out);
    else
      try_to_decide(id, out);
  }
}

// A stream keeps its token, so only a new one can start watches again. If that has the same token,
// it gets the error, so a client that cannot log in does not loop.
void access_core::refuse_requests(token& owner, errc error, access_output& out) {
  owner.confirmed_until = time_point::min();
  auto waiting = owner.unconfirmed;
  while (!owner.pending.empty())
    deny(owner, &*owner.entries.find(*owner.pending.begin()), error, waiting);
  for (const auto id : waiting) {
    if (holders_.at(id).had_access)
      end_holder(id, errc::unhealthy, token_expired, out);
    else
      try_to_decide(id, out, error);
  }
}

void access_core::end_streams(token& owner, const char* detail, access_output& out) {
  reset_checks(owner);
  holder_set all;
  for (const auto& [range, value] : owner.entries)
    for (const auto& [id, count] : value.holds)
      all.insert(id);
  // Otherwise the last holder takes the token along.
  erase_if_unused(owner);
  for (const auto id : all)
    end_holder(id, errc::unhealthy, detail, out);
}

access_core::token* access_core::find_token(const std::string& text) {
  const auto found = tokens_.find(text);
  return found == tokens_.end() ? nullptr : &found->second;
}

bool access_core::erase_if_unused(token& owner, bool keep_verified) {
  if (owner.entries.size() > owner.unused.size()
      || (keep_verified && owner.verified_at && tokens_.size() <= max_tokens_with_unused))
    return false;
  reset_checks(owner);
  tokens_.erase(tokens_.find(owner.text));
  return true;
}

} // namespace troupe::relays
