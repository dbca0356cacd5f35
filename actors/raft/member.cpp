#include "actors/raft/member.hpp"

#include "actors/raft/core/term_rules.hpp"
#include "actors/raft/forward.hpp"
#include "actors/raft/role_host.hpp"
#include "actors/runtime/failure/failure.hpp"
#include "actors/scheduler/indexed_behavior.hpp"
#include "actors/scheduler/opt_in.hpp"
#include "messages/ensure.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace troupe::raft {

namespace {

using member_pointer = member_actor::stateful_pointer<member_state>;

role_actor spawn_role(member_pointer self, role_change start) {
  const auto& state = self->state;
  auto launch =
    std::make_shared<role_launch>(member_actor{self}, state.out, state.peers, std::move(start));
  if (state.detached)
    return self->spawn<caf::linked + caf::detached>(role_behavior, launch);
  return self->spawn<caf::linked>(role_behavior, launch);
}

void tell_ways(member_pointer self) {
  const auto& state = self->state;
  if (state.out.snapshots)
    self->send(state.out.snapshots, state.peers);
  if (state.out.incoming_snapshots)
    self->send(state.out.incoming_snapshots, state.peers);
  if (state.out.comparer)
    self->send(state.out.comparer, state.peers);
}

void start_first_role(member_pointer self, handles out) {
  auto& state = self->state;
  ensure(!state.role, "a Raft member is started only once");
  state.out = std::move(out);
  tell_ways(self);
  const auto role = passive_role(*state.first);
  state.role = spawn_role(
    self, {.role = role, .state = std::move(*state.first), .reason = "the member started"});
  state.first.reset();
  for (auto& message : std::exchange(state.early, {}))
    forward(self, state.role, std::move(message));
}

void start_next_role(member_pointer self, role_change change) {
  // What the role that ends has asked for came before.
  if (self->state.out.snapshots && change.role != raft_role::leader)
    self->send(self->state.out.snapshots, leadership_ended{});
  auto old = std::exchange(self->state.role, spawn_role(self, std::move(change)));
  self->send(old, retire{});
}

void reach_by(member_pointer self, const peer_table& peers) {
  auto& state = self->state;
  state.peers = peers;
  tell_ways(self);
  if (state.role)
    self->send(state.role, peers);
}

void pass_to_role(member_pointer self) {
  auto& state = self->state;
  if (state.role)
    forward_current(self, state.role);
  else
    state.early.push_back(self->current_mailbox_element()->move_content_to_message());
}

/// To somebody beside the role; who is not there needs nothing of it.
template <class Handle>
void pass_to(member_pointer self, const Handle& to) {
  if (to)
    forward_current(self, to);
}

void route(member_pointer self, const auto&) {
  pass_to_role(self);
}

void route(member_pointer self, const applied& done) {
  if (!self->state.lacks_state)
    self->state.applied = done.upto.index;
  pass_to_role(self);
}

void route(member_pointer self, const state_mark_v1& theirs) {
  if (self->state.role)
    self->send(self->state.role, theirs);
  pass_to(self, self->state.out.comparer);
}

void pass_offer(member_pointer self, snapshot_offer& offer) {
  const auto& state = self->state;
  if (state.out.incoming_snapshots)
    self->send(state.out.incoming_snapshots, snapshot_offered{std::move(offer), state.applied});
}

void deliver(member_pointer self, const lease_letter& letter) {
  const auto& peers = self->state.peers.peers;
  auto found = peers.find(letter.to);
  if (found != peers.end() && found->second)
    std::visit([&](const auto& content) { self->send(found->second, content); }, letter.content);
}

member_actor::behavior_type member(member_pointer self, const std::shared_ptr<replica>& first,
                                   bool detached) {
  self->set_exception_handler(failure_of);
  inlining::set_class(self, inlining::actor_class::raft);
  self->state.first = first;
  self->state.applied = first->applied_index();
  // Without a state one that is as new as its own was will do.
  if (self->state.lacks_state = first->config().lacks_state; self->state.lacks_state)
    self->state.applied = {std::max<std::uint64_t>(first->applied_index().value, 1) - 1};
  self->state.detached = detached;
  auto handlers = each_message<role_input>::behavior<member_actor>(
    [=](const auto& message) { route(self, message); },
    [=](const handles& out) { start_first_role(self, out); },
    [=](const peer_table& peers) { reach_by(self, peers); },
    [=](next_role& ended) { start_next_role(self, std::move(ended.change)); },
    [=](snapshot_offer& offer) { pass_offer(self, offer); },
    [=](const snapshot_request&) { pass_to(self, self->state.out.snapshots); },
    [=](const snapshot_chunk&) { pass_to(self, self->state.out.incoming_snapshots); },
    [=](const snapshot_end&) { pass_to(self, self->state.out.snapshots); },
    [=](const forward_lease&) { pass_to(self, self->state.out.leases); },
    [=](const forward_lease_reply&) { pass_to(self, self->state.out.leases); },
    [=](const lease_letter& letter) { deliver(self, letter); },
    [=](const state_wanted_v1& wanted) {
      const auto& state = self->state;
      // Before that the own state would not do; it is asked for again.
      if (state.out.snapshots && state.applied > wanted.behind)
        self->send(state.out.snapshots, snapshot_wanted{wanted.from, wanted.behind + 1});
    },
    [=](get_raft_status) -> caf::result<raft_status> {
      const auto& state = self->state;
      if (state.role)
        return self->delegate(state.role, get_raft_status{});
      return raft_status{passive_role(*state.first),
                         state.first->term(),
                         {},
                         state.first->commit_index(),
                         state.first->log().last().index};
    });
  return inlining::indexed(self, std::move(handlers));
}

} // namespace

member_actor spawn_member(caf::actor_system& system, member_config config) {
  auto first =
    std::make_shared<replica>(std::move(config.core), std::move(config.found), config.seed);
  if (config.detached)
    return system.spawn<caf::detached>(member, first, true);
  return system.spawn(member, first, false);
}

} // namespace troupe::raft
