#include "actors/raft/core/pre_candidate_core.hpp"

#include "actors/raft/core/term_rules.hpp"
#include "messages/ensure.hpp"

#include <utility>

namespace troupe::raft {

pre_candidate_core::pre_candidate_core(replica state) : role_core(std::move(state)) {
  ensure(state_.may_campaign(), "only a voter campaigns");
}

output pre_candidate_core::start() {
  return ask();
}

output pre_candidate_core::on(const request_vote& rpc) {
  output step;
  if (rpc.pre) {
    step.to_send_durable.push_back(answer_pre_vote(state_, rpc, comes_before(rpc)));
    return finish(std::move(step));
  }
  const auto order = compare(rpc.term, state_.term());
  if (order == term_order::newer || (order == term_order::current && may_vote_for(state_, rpc)))
    return follow(true);
  step.to_send_durable.push_back(deny_vote(state_, rpc));
  return finish(std::move(step));
}

output pre_candidate_core::on(const request_vote_reply& reply) {
  state_.witness().on_contact(reply.voter);
  if (!reply.pre || !reply.granted)
    return compare(reply.term, state_.term()) == term_order::newer ? follow(true) : finish({});
  if (reply.term == state_.term() + 1)
    votes_.insert(reply.voter);
  return has_quorum() ? campaign() : finish({});
}

bool pre_candidate_core::has_quorum() const {
  return is_quorum(state_.voters(), [&](member_id id) { return votes_.contains(id); });
}

output pre_candidate_core::campaign() {
  auto step = finish({});
  step.end_role({.role = raft_role::candidate,
                 .state = std::move(state_),
                 .reason = "received pre-votes from a quorum"});
  return step;
}

output pre_candidate_core::on(const append& rpc) {
  if (compare(rpc.term, state_.term()) != term_order::stale)
    return follow(true);
  output step;
  step.to_send_durable.push_back(refuse_append(state_, rpc));
  return finish(std::move(step));
}

output pre_candidate_core::on(const append_reply& reply) {
  if (compare(reply.term, state_.term()) == term_order::newer)
    return follow(true);
  return finish({});
}

output pre_candidate_core::on(const persisted& done) {
  state_.on_persisted(done);
  return finish({});
}

output pre_candidate_core::on(const tick&) {
  state_.witness().on_tick();
  if (state_.campaigns_alone(waited_) && has_quorum())
    return campaign();
  return ++waited_ < election_timeout_ + state_.campaign_delay() ? finish({}) : ask();
}

output pre_candidate_core::on(const link_found& link) {
  output step;
  if (state_.voters().contains(link.peer) && !votes_.contains(link.peer))
    step.to_send_now.push_back(ask_for_vote(state_, link.peer, true, false));
  return finish(std::move(step));
}

output pre_candidate_core::ask() {
  votes_ = {state_.id()};
  waited_ = 0;
  election_timeout_ = state_.draw_election_timeout();
  output step;
  step.to_send_now = ask_for_votes(state_, true, false);
  return finish(std::move(step));
}

/// Two whose questions cross would both campaign, and with one voter beside them neither might win:
/// then a cluster of three waits for another timeout. Of equals the one with the higher id goes
/// first, for this tick: if it does not win either, the next question meets nobody's.
bool pre_candidate_core::comes_before(const request_vote& rival) const {
  return waited_ == 0 && rival.last == state_.log().last() && rival.candidate < state_.id();
}

output pre_candidate_core::follow(bool repeat) {
  auto step = finish({});
  step.end_role(
    step_down(std::move(state_), repeat, "found a leader, a candidate or a higher term"));
  return step;
}

} // namespace troupe::raft
