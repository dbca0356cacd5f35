#include "actors/raft/core/role_core.hpp"

#include "actors/raft/core/term_rules.hpp"
#include "messages/feature_level.hpp"

#include <utility>

namespace troupe::raft {

role_core::role_core(replica state) : state_(std::move(state)) {}

output role_core::on(const applied& done) {
  state_.on_applied(done);
  state_.release_flushed();
  return finish({});
}

output role_core::on(const propose& request) {
  output step;
  step.refused.push_back(refuse(request.proposals, errc::no_leader));
  return finish(std::move(step));
}

output role_core::on(const read_index_request& request) {
  output step;
  step.reads.push_back({request.round, errc::no_leader, {}});
  return finish(std::move(step));
}

output role_core::on(const forward_propose& request) {
  output step;
  // They had to do with a leader that was.
  auto refused = refuse(request.proposals, errc::leader_changed);
  step.to_send_now.push_back(
    {request.from, forward_refused{request.boot, std::move(refused.counters), refused.reason}});
  return finish(std::move(step));
}

output role_core::on(const forward_propose_v2& request) {
  return on(request.what);
}

output role_core::on(const forward_read& request) {
  output step;
  step.to_send_now.push_back(
    {request.from, forward_read_reply{request.boot, request.round, errc::not_leader, {}}});
  return finish(std::move(step));
}

output role_core::on(const forward_refused& refused) {
  output step;
  if (refused.boot == state_.hard().boot)
    step.refused.push_back({refused.counters, refused.reason});
  return finish(std::move(step));
}

output role_core::on(const transfer_leadership& request) {
  output step;
  step.transfers.push_back({request.request, errc::not_leader});
  return finish(std::move(step));
}

output role_core::on(const begin_stop& order) {
  state_.on(order, state_.leader() == member_id{} ? stop_phase::confirmed : stop_phase::announcing);
  return finish({});
}

output role_core::on(const stop_notice_v1& notice) {
  if (!notice.is_request && state_.is_stopping())
    state_.set_stop(stop_phase::confirmed);
  return finish({});
}

output role_core::on(const link_probe_v1& probe) {
  output step;
  if (const auto next = probe.hop + 1; next < probe.route.size())
    step.to_send_now.push_back({probe.route[next], link_probe_v1{state_.id(), probe.route, next}});
  return finish(std::move(step));
}

output role_core::on(const torn_tail_v1& torn) {
  state_.tail().on(torn);
  return finish({});
}

output role_core::on(const witness_response& response) {
  state_.witness().on(response, state_.log().last().index);
  return finish({});
}

output role_core::on(const store_sample& store) {
  output step;
  auto& health = state_.health();
  const auto before = health.status();
  const auto& witness = state_.witness();
  const bool locked_out =
    witness.state() == witness_state::held_by_peer
    && witness.ticks_without_contact() / 2 >= state_.config().time_unit_ticks();
  const bool may_act_alone = witness.peer() != member_id{} && !state_.is_stopping();
  const bool is_removed = state_.membership().what.removed.contains(state_.id());
  const auto report = health.on_tick({.leader = state_.leader(),
                                      .voters = state_.membership().voters,
                                      .batch = state_.batch(),
                                      .durable_batch = state_.durable_batch(),
                                      .commit = state_.commit_index(),
                                      .delivered = state_.delivered_index(),
                                      .applied = state_.applied_index(),
                                      .quarantined = state_.config().lacks_state,
                                      .store = store,
                                      .locked_out = locked_out,
                                      .may_act_alone = may_act_alone,
                                      .is_removed = is_removed});
  for (const auto voter : state_.membership().voters.incoming)
    if (report && voter != state_.id())
      step.to_send_now.push_back({voter, *report});
  if (state_.log().last() < state_.tail().last() && state_.leader() == member_id{}
      && state_.tail().on_leaderless_tick(state_.id(), state_.membership().voters,
                                          witness.is_holder(),
                                          state_.config().election_timeout_ticks))
    for (auto& announcement : ask_for_votes(state_, true, true)) {
      if (store.feature_level >= torn_tail_feature_level)
        announcement.message = torn_tail_v1{state_.id(), state_.log().last()};
      step.to_send_now.push_back(std::move(announcement));
    }
  if (const auto now = health.status(); now != before)
    step.health = now;
  return finish(std::move(step));
}

output role_core::on(const lag_report_v1& report) {
  output step;
  if (const auto response = state_.health().on(report))
    step.to_send_now.push_back({report.from, *response});
  return finish(std::move(step));
}

output role_core::on(const state_mark_v1& theirs) {
  state_.health().on_peer_applied(theirs.from, theirs.mark.at.index);
  return finish({});
}

output role_core::finish(output&& step) {
  state_.finish(step);
  return std::move(step);
}

raft_status role_core::status_as(raft_role role) const {
  const bool is_cut_off = state_.leader() == member_id{} && state_.health().is_cut_off();
  return {.role = role,
          .term = state_.term(),
          .leader = state_.leader(),
          .commit = state_.commit_index(),
          .last = state_.log().last().index,
          .is_cut_off = is_cut_off,
          .delays_stop = state_.stop() == stop_phase::announcing && !is_cut_off};
}

} // namespace troupe::raft
