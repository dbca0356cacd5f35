// The part of leader_core that admits, delays and refuses proposals.
#include "actors/raft/core/leader_core.hpp"
#include "actors/raft/core/term_rules.hpp"
#include "messages/lease.hpp"

#include <utility>

namespace troupe::raft {

output leader_core::on(const propose& request) {
  if (request.term != term_t{} && request.term != state_.term())
    return role_core::on(request);
  output step;
  take(request.proposals, state_.id(), state_.hard().boot, step);
  return finish(std::move(step));
}

output leader_core::on(const forward_propose& request) {
  output step;
  // On a slow link, the follower's responses wait behind its proposals.
  if (const auto found = followers_.find(request.from); found != followers_.end())
    found->second.heard_at = now_;
  take(request.proposals, request.from, request.boot, step);
  return finish(std::move(step));
}

output leader_core::on(const forward_propose_v2& request) {
  if (request.term != state_.term())
    return role_core::on(request);
  if (const auto found = followers_.find(request.what.from); found != followers_.end()) {
    for (const auto& each : request.what.proposals) {
      const std::pair position{request.what.boot, each.counter};
      // A barrier has overtaken this message, so its origin takes it for lost.
      if (position < found->second.barrier)
        return role_core::on(request);
      if (each.kind == entry_kind::term_start)
        found->second.barrier = position;
    }
  }
  return on(request.what);
}

void leader_core::take(const std::vector<proposal>& proposals, member_id from, boot_count boot,
                       output& step) {
  constexpr std::size_t max_delayed_bytes = std::size_t{64} << 20;
  if (const auto refusal = refusal_of(from); refusal != errc::none)
    return turn_down({from, boot, 0}, refuse(proposals, refusal).counters, refusal, step);
  for (const auto& each : proposals) {
    const entry_origin origin{from, boot, each.counter};
    if ((delayed_.empty() && pacer_.has_room()) || bypasses_pacing(each))
      admit(each, origin, step);
    else
      delayed_.push({from.value, boot.value}, {each, origin, now_},
                    sizeof(delayed_proposal) + each.payload.size());
  }
  std::vector<delayed_proposal> excess;
  // One proposal may be larger than the limit.
  while (delayed_.size() > 1 && delayed_.weight() > max_delayed_bytes)
    excess.push_back(delayed_.pop_heaviest());
  refuse_delayed(excess, errc::too_many_requests, step);
  for (auto& [id, follower] : followers_)
    replicate_to(id, follower, step);
}

// The senders of the first three kinds bound them themselves. Counter 0 is an alarm, an automatic
// compaction or the like, which no client would repeat after a refusal. A barrier must stay behind
// the delayed commands of its origin.
bool leader_core::bypasses_pacing(const proposal& what) const {
  const auto has_priority = state_.config().has_priority;
  return what.kind == entry_kind::configuration || what.counter == 0
         || what.counter >= first_lease_counter
         || (has_priority != nullptr && pacer_.has_reserve() && has_priority(what.payload));
}

void leader_core::resume_delayed(output& step) {
  if (delayed_.empty())
    return;
  if (transfer_.is_active())
    return refuse_delayed(delayed_.take_if([](const auto&) { return true; }), errc::leader_changed,
                          step);
  const auto last = state_.log().last();
  while (!delayed_.empty() && pacer_.has_room()) {
    const auto next = delayed_.pop(write_cost_of(delayed_.front().what.payload));
    admit(next.what, next.origin, step);
  }
  if (state_.log().last() != last)
    for (auto& [id, follower] : followers_)
      replicate_to(id, follower, step);
}

void leader_core::expire_delayed(output& step) {
  // A proposal has at least half of the request timeout left.
  const auto longest_delay = state_.config().time_unit() + std::chrono::milliseconds{1500};
  const auto is_overdue = [&](const delayed_proposal& each) {
    return state_.config().tick_length * (now_ - each.arrival_tick) >= longest_delay;
  };
  refuse_delayed(delayed_.take_if(is_overdue), errc::too_many_requests, step);
}

void leader_core::refuse_delayed(const std::vector<delayed_proposal>& refused, errc why,
                                 output& step) const {
  std::map<std::pair<member_id, boot_count>, std::vector<std::uint64_t>> counters;
  for (const auto& each : refused)
    counters[{each.origin.member, each.origin.boot}].push_back(each.origin.counter);
  for (auto& [origin, of_origin] : counters)
    turn_down({origin.first, origin.second, 0}, std::move(of_origin), why, step);
}

void leader_core::admit(const proposal& what, const entry_origin& origin, output& step) {
  // An earlier proposal of the same batch may have removed the origin.
  if (const auto refusal = refusal_of(origin.member); refusal != errc::none)
    turn_down(origin, {origin.counter}, refusal, step);
  else if (what.kind == entry_kind::command || what.kind == entry_kind::term_start)
    append_to_log(what.kind, origin, what.payload);
  else
    take_change(what, origin, step);
}

void leader_core::turn_down(const entry_origin& origin, std::vector<std::uint64_t> counters,
                            errc why, output& step) const {
  if (origin.member == self_)
    step.refused.push_back({std::move(counters), why});
  else
    step.to_send_now.push_back(
      {origin.member, forward_refused{origin.boot, std::move(counters), why}});
}

errc leader_core::refusal_of(member_id from) const {
  if (!state_.membership().what.contains(from))
    return errc::not_leader;
  return transfer_.is_active() ? errc::leader_changed : errc::none;
}

std::size_t leader_core::write_cost_of(const blob& payload, entry_kind kind) const {
  const auto estimate = state_.config().write_cost;
  return estimate != nullptr && kind == entry_kind::command ? estimate(payload)
                                                            : payload.size() + operation_cost;
}

void leader_core::append_to_log(entry_kind kind, const entry_origin& origin, blob payload) {
  pacer_.on_append(write_cost_of(payload, kind));
  state_.append({.id = {state_.term(), state_.log().last().index + 1},
                 .kind = kind,
                 .origin = origin,
                 .payload = std::move(payload)});
}

// --- the progress of the stores

output leader_core::on(const apply_progress_v1& report) {
  if (const auto found = followers_.find(report.from);
      found != followers_.end() && !report.is_request
      && report.applied <= state_.log().last().index) {
    found->second.awaits_progress = false;
    pacer_.on_progress(report);
    update_pace();
  }
  return finish({});
}

void leader_core::update_pace() {
  // At a lone leader's full speed, its peer or a second voter might never catch up.
  const auto peer = state_.witness().peer();
  const auto advances = [&](const progress& follower) {
    return was_heard(follower) && follower.state == progress::mode::replicate
           && std::max(follower.log_lag.stalled_for(), follower.store_lag.stalled_for())
                < state_.config().election_timeout_ticks / 2;
  };
  const bool waits_for_peer = state_.witness().is_alone() && advances(followers_.at(peer));
  const auto* voters = waits_for_peer ? &state_.membership().voters : &state_.voters();
  electorate with_second;
  if (state_.is_only_voter() && peer == member_id{})
    for (const auto& [id, member] : state_.membership().what.members)
      if (member.awaits_vote && id != self_ && advances(followers_.at(id)))
        voters = &(with_second = {{std::min(self_, id), std::max(self_, id)}, {}});
  pacer_.update(*voters, state_.health().status().has_slow_log);
  state_.health().on_quorum_applied(pacer_.quorum_applied());
  // With the witness, the peer could continue without this member's store. That also counts while
  // the witness is unavailable: a comparison that begins late takes a hang for a large request.
  if (state_.membership().what.has_witness() && pacer_.has_state(peer))
    state_.health().on_quorum_applied(pacer_.applied_by(peer));
}

void leader_core::request_progress(output& step) {
  const auto interval = std::max(state_.config().election_timeout_ticks / 4, 1U);
  for (auto& [id, follower] : followers_) {
    const auto known = pacer_.applied_by(id);
    const bool is_due =
      now_ >= follower.progress_due_at || (!follower.awaits_progress && pacer_.wants_report(id));
    if (!is_due || known >= state_.commit_index())
      continue;
    follower.awaits_progress = true;
    follower.progress_due_at = now_ + interval;
    // As in `update_pace`, each member of a pair is compared with the other.
    const bool is_peer = state_.membership().what.has_witness() && id == state_.witness().peer();
    const auto reference =
      is_peer && pacer_.has_state(self_) ? state_.applied_index() : pacer_.quorum_applied();
    step.to_send_now.push_back(
      {id, apply_progress_v1{
             .from = self_, .is_request = true, .applied = known, .quorum_applied = reference}});
  }
}

void leader_core::compare_stores() {
  const auto& config = state_.config();
  const auto period = config.time_unit() * 3 / 2;
  if (now_ % static_cast<std::uint64_t>(period / config.tick_length) == 0
      && pacer_.end_period(state_.voters(), period))
    state_.health().on_slow_store();
}

} // namespace troupe::raft
