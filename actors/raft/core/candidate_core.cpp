#include "actors/raft/core/candidate_core.hpp"

#include "actors/raft/core/term_rules.hpp"
#include "messages/ensure.hpp"

#include <algorithm>
#include <utility>

namespace troupe::raft {

candidate_core::candidate_core(replica state, bool transfer)
    : role_core(std::move(state)), transfer_(transfer) {
  ensure(state_.may_campaign(), "only a voter campaigns");
}

output candidate_core::start() {
  return campaign();
}

output candidate_core::on(const request_vote& rpc) {
  output step;
  if (rpc.pre) {
    step.to_send_durable.push_back(answer_pre_vote(state_, rpc, false));
    return finish(std::move(step));
  }
  if (compare(rpc.term, state_.term()) == term_order::newer)
    return follow();
  step.to_send_durable.push_back(deny_vote(state_, rpc));
  return finish(std::move(step));
}

output candidate_core::on(const request_vote_reply& reply) {
  state_.witness().on_contact(reply.voter);
  if (reply.pre && reply.granted)
    return finish({});
  switch (compare(reply.term, state_.term())) {
  case term_order::newer:
    return follow();
  case term_order::stale:
    return finish({});
  case term_order::current:
    break;
  }
  answered_.insert(reply.voter);
  if (reply.granted)
    votes_.insert(reply.voter);
  return lead_if_elected({});
}

output candidate_core::on(const append& rpc) {
  if (compare(rpc.term, state_.term()) != term_order::stale)
    return follow();
  output step;
  step.to_send_durable.push_back(refuse_append(state_, rpc));
  return finish(std::move(step));
}

output candidate_core::on(const append_reply& reply) {
  if (compare(reply.term, state_.term()) == term_order::newer)
    return follow();
  return finish({});
}

output candidate_core::on(const persisted& done) {
  state_.on_persisted(done);
  if (state_.durable_batch() >= own_vote_batch_)
    votes_.insert(state_.id());
  return lead_if_elected({});
}

output candidate_core::on(const tick&) {
  state_.witness().on_tick();
  if (state_.campaigns_alone(waited_) && is_elected())
    return lead_if_elected({});
  // An only voter waits for nothing but its own disk, and a new term would not make that faster.
  if (state_.is_only_voter()
      || ++waited_ < election_timeout_ + state_.campaign_delay() + state_.election_delay())
    return finish({});
  transfer_ = false;
  if (!state_.config().pre_vote)
    return campaign();
  auto step = finish({});
  step.end_role({.role = raft_role::pre_candidate,
                 .state = std::move(state_),
                 .reason = "the election timed out"});
  return step;
}

output candidate_core::on(const link_found& link) {
  output step;
  if (state_.voters().contains(link.peer) && !votes_.contains(link.peer))
    step.to_send_durable.push_back(ask_for_vote(state_, link.peer, false, transfer_));
  return finish(std::move(step));
}

output candidate_core::follow() {
  auto step = finish({});
  step.end_role(step_down(std::move(state_), true, "found a leader or a higher term"));
  return step;
}

output candidate_core::campaign() {
  state_.adopt(state_.term() + 1);
  state_.vote_for(state_.id());
  own_vote_batch_ = state_.batch();
  votes_.clear();
  answered_ = {state_.id()};
  waited_ = 0;
  election_timeout_ = state_.draw_election_timeout();
  output step;
  step.to_send_durable = ask_for_votes(state_, false, transfer_);
  return finish(std::move(step));
}

// Our own vote has to be on disk even if the others suffice: else a crash could undo it.
bool candidate_core::is_elected() const {
  return votes_.contains(state_.id())
         && is_quorum(state_.voters(), [&](member_id id) { return votes_.contains(id); });
}

output candidate_core::lead_if_elected(output step) {
  step = finish(std::move(step));
  if (is_elected())
    step.end_role({.role = raft_role::leader,
                   .state = std::move(state_),
                   .reason = "received votes from a quorum"});
  else
    hurry_if_split();
  return step;
}

/// With a majority's answers and no majority of votes this term may have no leader: among five with
/// one dead, two candidates get two votes each. There is no need to wait for a whole timeout, but
/// for a rival's last votes, which may take as long again and a heartbeat for a slow disk: a new
/// term would end a leader that has just won, and nobody would vote for us.
void candidate_core::hurry_if_split() {
  const auto won = [&](member_id id) { return id == state_.id() || votes_.contains(id); };
  const auto answered = [&](member_id id) { return answered_.contains(id); };
  if (hurries_ || !state_.config().pre_vote || is_quorum(state_.voters(), won)
      || !is_quorum(state_.voters(), answered))
    return;
  hurries_ = true;
  const auto for_a_rival = waited_ + state_.config().heartbeat_ticks;
  election_timeout_ =
    std::min(election_timeout_, waited_ + for_a_rival + state_.draw_short_pause());
}

} // namespace troupe::raft
