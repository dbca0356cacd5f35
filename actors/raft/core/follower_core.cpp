#include "actors/raft/core/follower_core.hpp"

#include <utility>

namespace troupe::raft {

follower_core::follower_core(replica state)
    : following_core(std::move(state), raft_role::follower) {}

output follower_core::on(const tick&) {
  output step;
  wait(step);
  const auto delay =
    state_.campaign_delay() + (state_.leader() == member_id{} ? state_.election_delay() : 0);
  if (waited_ < election_timeout_ + delay || state_.bound_ticks() > 0)
    return finish(std::move(step));
  const auto reason = timeout_reason();
  lose_leader(step);
  if (state_.log().last() < state_.required_of_candidate())
    return finish(std::move(step));
  const bool asks_first = state_.config().pre_vote && !state_.is_only_voter();
  step = finish(std::move(step));
  return end(std::move(step), {.role = asks_first ? raft_role::pre_candidate : raft_role::candidate,
                               .state = std::move(state_),
                               .reason = reason});
}

std::string_view follower_core::timeout_reason() const {
  if (state_.leader() != member_id{})
    return "no heartbeat from the leader within the election timeout";
  if (state_.is_only_voter())
    return "this member is the only voter";
  return lost_leader_link_ ? "lost the connection to the leader"
                           : "no leader within the election timeout";
}

output follower_core::on(const timeout_now& rpc) {
  auto step = finish({});
  // Whoever does not know this leader does not have its log either.
  if (rpc.term != state_.term() || rpc.leader != state_.leader())
    return step;
  // It would pass the leadership on at once, without end if no member has a state.
  if (state_.config().lacks_state)
    return step;
  state_.forget_leader();
  state_.release();
  return end(std::move(step),
             {.role = raft_role::candidate,
              .state = std::move(state_),
              .repeat_message = false,
              .transfer = true,
              .reason = "received MsgTimeoutNow: the leader transfers leadership"});
}

output follower_core::on(const link_lost& link) {
  output step;
  if (link.peer == state_.leader()) {
    lose_leader(step);
    lost_leader_link_ = true;
    waited_ = 0;
    election_timeout_ = state_.bound_ticks() + state_.draw_short_pause();
  }
  return finish(std::move(step));
}

} // namespace troupe::raft
