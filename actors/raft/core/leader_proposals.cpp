// The part of leader_core that admits, delays and refuses proposals.
#include "actors/raft/core/leader_core.hpp"
#include "actors/raft/core/term_rules.hpp"
#include "messages/lease.hpp"

#include <utility>

namespace troupe::raft {

output leader_core::on(const propose& request) {
  output step;
  take(request.proposals, state_.id(), state_.hard().boot, step);
  return finish(std::move(step));
}

output leader_core::on(const forward_propose& request) {
  output step;
  take(request.proposals, request.from, request.boot, step);
  return finish(std::move(step));
}

void leader_core::take(const std::vector<proposal>& proposals, member_id from, boot_count boot,
                       output& step) {
  // Renewals can wait for the lease manager's entries, which it bounds itself.
  const bool urgent =
    from == self_ && !proposals.empty() && proposals.front().counter >= first_lease_counter;
  auto refusal = refusal_of(proposals, from);
  if (refusal == errc::none && delayed_.has_any_from(from))
    refusal = errc::too_many_requests;
  const bool may_wait = refusal == errc::too_many_requests;
  if (refusal == errc::none || (may_wait && urgent)) {
    admit(proposals, from, boot, step);
  } else {
    delayed_proposals::request others{proposals, from, boot, now_};
    std::vector<proposal> prioritized;
    if (may_wait && !lacks_memory_for(proposals))
      prioritized = take_prioritized(state_, others.proposals);
    if (!others.proposals.empty() && !(may_wait && delayed_.add(others)))
      refuse_delayed(others, refusal, step);
    if (prioritized.empty())
      return;
    admit(prioritized, from, boot, step);
  }
  for (auto& [id, follower] : followers_)
    replicate_to(id, follower, step);
}

void leader_core::resume_delayed(output& step) {
  // Below the request timeout, so that the client learns that its write was not executed.
  constexpr std::chrono::seconds longest_delay{4};
  const auto last = state_.log().last();
  delayed_.drain([&](const auto& waiting) {
    const auto refusal = refusal_of(waiting.proposals, waiting.from);
    if (refusal == errc::too_many_requests
        && state_.config().tick_length * (now_ - waiting.arrival_tick) < longest_delay)
      return false;
    if (refusal == errc::none)
      admit(waiting.proposals, waiting.from, waiting.boot, step);
    else
      refuse_delayed(waiting, refusal, step);
    return true;
  });
  if (state_.log().last() != last)
    for (auto& [id, follower] : followers_)
      replicate_to(id, follower, step);
}

void leader_core::refuse_delayed(const delayed_proposals::request& waiting, errc why,
                                 output& step) const {
  turn_down({waiting.from, waiting.boot, 0}, refuse(waiting.proposals, why).counters, why, step);
}

void leader_core::admit(const std::vector<proposal>& proposals, member_id from, boot_count boot,
                        output& step) {
  for (const auto& each : proposals) {
    const entry_origin origin{from, boot, each.counter};
    if (each.kind == entry_kind::command)
      append_to_log(each.kind, origin, each.payload);
    else
      take_change(each, origin, step);
  }
}

void leader_core::turn_down(const entry_origin& origin, std::vector<std::uint64_t> counters,
                            errc why, output& step) const {
  if (origin.member == self_)
    step.refused.push_back({std::move(counters), why});
  else
    step.to_send_now.push_back(
      {origin.member, forward_refused{origin.boot, std::move(counters), why}});
}

errc leader_core::refusal_of(const std::vector<proposal>& proposals, member_id from) const {
  if (from != self_ && !state_.membership().what.contains(from))
    return errc::not_leader;
  if (transfer_)
    return errc::leader_changed;
  return overloaded(proposals, from) ? errc::too_many_requests : errc::none;
}

bool leader_core::overloaded(const std::vector<proposal>& proposals, member_id from) const {
  const auto& limits = state_.config();
  // A busy store slows all writers down. A blocked one stops only this member's, as long as the
  // entries fit in memory.
  const bool exempt = from != self_ && state_.health().is_apply_blocked();
  // Uncommitted entries count while proposals wait, or all of those would be admitted at once.
  const auto admitted = delayed_.empty() ? state_.commit_index() : state_.log().last().index;
  return (!exempt && admitted - state_.applied_index() > limits.unapplied_entries)
         || lacks_memory_for(proposals);
}

bool leader_core::lacks_memory_for(const std::vector<proposal>& proposals) const {
  if (state_.is_overrun())
    return true;
  // A request larger than the limit still passes when nothing else is on its way.
  std::size_t bytes = 0;
  for (const auto& proposal : proposals)
    bytes += proposal.payload.size();
  return uncommitted_bytes_ > 0 && uncommitted_bytes_ + bytes > state_.config().uncommitted_bytes;
}

void leader_core::append_to_log(entry_kind kind, const entry_origin& origin, blob payload) {
  uncommitted_bytes_ += payload.size();
  state_.append({.id = {state_.term(), state_.log().last().index + 1},
                 .kind = kind,
                 .origin = origin,
                 .payload = std::move(payload)});
}

} // namespace troupe::raft
