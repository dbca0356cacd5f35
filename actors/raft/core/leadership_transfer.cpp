#include "actors/raft/core/leadership_transfer.hpp"

#include "actors/raft/core/config_change.hpp"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

namespace troupe::raft {

namespace {

/// The election timeout, plus the time for fsyncs if all disks are slow. A degraded leader's fsyncs
/// say nothing about those of the others.
std::uint64_t timeout_ticks(const replica& state) {
  const auto& health = state.health();
  const bool is_degraded = health.status().cause != health_cause::none;
  return state.config().election_timeout_ticks
         + (is_degraded ? 0 : health.fsync_allowance() / state.config().tick_length);
}

bool is_connected(const leader_view& leader, const progress& follower) {
  return !follower.is_disconnected && leader.now - follower.heard_at < timeout_ticks(leader.state);
}

/// Whether `id` reaches every voter that the leader reaches. Probes the links that are in doubt.
bool reaches_voters(const leader_view& leader, member_id id, output& step) {
  const auto& state = leader.state;
  const auto& proofs = leader.followers.at(id).reaches_until;
  bool result = true;
  for (const auto& [other, follower] : leader.followers) {
    if (other == id || !state.voters().contains(other) || !is_connected(leader, follower)
        || (proofs.contains(other) && leader.now < proofs.at(other)))
      continue;
    result = false;
    if (leader.now % state.config().heartbeat_ticks == 0)
      step.to_send_now.push_back({id, link_probe_v1{state.id(), {id, other, id, state.id()}, 0}});
  }
  return result;
}

} // namespace

bool leader_view::can_take_over(member_id id) const {
  const auto found = followers.find(id);
  return found != followers.end() && std::ranges::binary_search(state.voters().incoming, id)
         && is_connected(*this, found->second) && now >= found->second.stopping_until
         && !is_joining_pair(state.membership().what, id);
}

member_id leader_view::best_successor(bool must_be_healthy) const {
  const auto is_healthy = [&](member_id id) { return !state.health().is_degraded(id); };
  // A voter that has not responded in this term may have been gone before it began.
  const auto rank = [&](const auto& follower) {
    const auto& members = state.membership().what;
    const bool is_proven =
      members.has_priorities() && follower.second.steady_for >= state.config().transfer_wait_ticks;
    return std::tuple{follower.second.has_answered, is_healthy(follower.first),
                      is_proven ? members.priority_of(follower.first) : 0,
                      follower.second.match_index};
  };
  const std::pair<const member_id, progress>* best = nullptr;
  for (const auto& each : followers)
    if (can_take_over(each.first) && (best == nullptr || rank(each) > rank(*best)))
      best = &each;
  const bool qualifies = best != nullptr && (!must_be_healthy || is_healthy(best->first));
  return qualifies ? best->first : member_id{};
}

bool leadership_transfer::start(const leader_view& leader, const transfer_leadership& request,
                                output& step) {
  const auto& state = leader.state;
  const bool is_named = request.to != member_id{};
  const auto to = is_named ? request.to : leader.best_successor();
  const auto reply = [&](errc result) {
    step.transfers.push_back({request.request, result});
    return result == errc::none && !active_;
  };
  if (to == state.id())
    return reply(errc::none);
  if (!std::ranges::binary_search(state.membership().voters.incoming, to))
    return reply(errc::bad_leader_transferee);
  if (active_)
    return reply(errc::too_many_requests);
  if (!leader.can_take_over(to)
      || (state.health().is_degraded(to) && leader.pacer.has_state(to)
          && leader.followers.at(to).store_lag.stalled_for() >= state.config().time_unit_ticks()))
    return reply(errc::unhealthy);
  active_ = {.request = request.request,
             .to = to,
             .since = leader.now,
             .alternatives = is_named ? fallback::none : fallback::any};
  return true;
}

// Each attempt takes the next target, because one without a state ignores the request.
void leadership_transfer::start_if_stateless(const leader_view& leader) {
  if (active_ || !leader.state.config().lacks_state)
    return;
  std::vector<member_id> ready;
  for (const auto& [id, follower] : leader.followers)
    if (leader.can_take_over(id) && follower.match_index >= leader.state.log().last().index)
      ready.push_back(id);
  const auto attempt =
    leader.state.term().value + (leader.now / leader.state.config().election_timeout_ticks);
  if (!ready.empty())
    active_ = {
      .to = ready[attempt % ready.size()], .since = leader.now, .alternatives = fallback::any};
}

void leadership_transfer::start_if_degraded(const leader_view& leader, output& step) {
  const auto to = active_ ? member_id{} : leader.best_successor(true);
  if (to == member_id{} || !leader.state.health().take_handover())
    return;
  active_ = {.to = to, .since = leader.now, .alternatives = fallback::healthy};
  step.handover = to;
  advance(leader, step);
}

void leadership_transfer::start_if_outranked(const leader_view& leader, output& step) {
  auto& state = leader.state;
  const auto& members = state.membership().what;
  if (members.is_pinned(state.id(), state.term()))
    return;
  const bool is_urgent = members.priority_of(state.id()) == 0;
  // Writes pause until the target has the whole log.
  const auto is_close = [&](const progress& follower) {
    return follower.log_lag.lag() <= state.config().election_timeout_ticks / 2
           && follower.store_lag.lag() <= state.config().time_unit_ticks();
  };
  auto best = state.id();
  for (const auto& [id, follower] : leader.followers)
    if (members.priority_of(id) > members.priority_of(best) && leader.can_take_over(id)
        && follower.steady_for >= state.backoff().wait_for(id, is_urgent) && is_close(follower)
        && reaches_voters(leader, id, step))
      best = id;
  if (best == state.id())
    return;
  state.backoff().on_transfer(best);
  leader.followers.at(best).steady_for = 0;
  active_ = {.to = best, .since = leader.now};
  step.preferred = best;
  advance(leader, step);
}

// A leader that has the witness's lock releases it first.
void leadership_transfer::start_if_stopping(const leader_view& leader, output& step) {
  if (!leader.state.is_stopping() || active_ || has_tried_for_stop_
      || leader.state.witness().is_holder())
    return;
  if (const auto to = leader.best_successor(); to != member_id{})
    active_ = {.to = to, .since = leader.now, .alternatives = fallback::any};
  has_tried_for_stop_ = active_.has_value();
  advance(leader, step);
}

void leadership_transfer::advance(const leader_view& leader, output& step) {
  if (!active_)
    return;
  if (active_->alternatives != fallback::none
      && (!leader.can_take_over(active_->to) || !leader.followers.at(active_->to).has_answered)) {
    active_->to = leader.best_successor(active_->alternatives == fallback::healthy);
    active_->asked = false;
    if (active_->to == member_id{})
      return end(errc::unhealthy, step);
  }
  const auto target = leader.followers.find(active_->to);
  if (active_->asked || target == leader.followers.end()
      || target->second.match_index < leader.state.log().last().index)
    return;
  active_->asked = true;
  has_yielded_ = true;
  step.to_send_now.push_back({active_->to, timeout_now{leader.state.term(), leader.state.id()}});
}

void leadership_transfer::retry(const leader_view& leader, output& step) {
  if (active_)
    active_->asked = false;
  advance(leader, step);
}

void leadership_transfer::expire(const leader_view& leader, output& step) {
  if (!active_)
    return;
  const auto& config = leader.state.config();
  // A degraded leader's fsyncs say nothing about those of its target.
  const auto for_fsyncs = active_->alternatives == fallback::healthy
                            ? 0
                            : leader.state.health().fsync_allowance() / config.tick_length;
  if (std::cmp_greater_equal(leader.now - active_->since,
                             config.election_timeout_ticks + for_fsyncs))
    end(errc::timeout, step);
}

void leadership_transfer::end(errc result, output& step) {
  if (active_)
    step.transfers.push_back({active_->request, result});
  active_.reset();
}

} // namespace troupe::raft
