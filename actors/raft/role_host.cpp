#include "actors/raft/role_host.hpp"

#include "actors/raft/forward.hpp"
#include "actors/runtime/failure/failure.hpp"
#include "actors/scheduler/indexed_behavior.hpp"
#include "actors/scheduler/opt_in.hpp"
#include "messages/ensure.hpp"

#include <type_traits>
#include <utility>
#include <variant>

namespace troupe::raft {

role_effects::role_effects(role_actor::pointer self, const role_launch& launch)
    : self_(self), member_(launch.member), out_(launch.out), peers_(launch.peers) {}

void role_effects::send(member_id to, peer_message message) {
  auto found = peers_.peers.find(to);
  if (found == peers_.peers.end() || !found->second)
    return;
  std::visit([&](auto& content) { self_->send(found->second, std::move(content)); }, message);
}

void role_effects::write(persist batch) {
  if (out_.storage)
    self_->send(out_.storage, std::move(batch));
}

void role_effects::read(read_log wanted) {
  if (out_.storage)
    self_->send(out_.storage, wanted);
}

void role_effects::release(release_log needless) {
  if (out_.storage)
    self_->send(out_.storage, needless);
}

void role_effects::commit(std::vector<entry> entries) {
  if (out_.applier)
    self_->send(out_.applier, committed{std::move(entries)});
}

void role_effects::refuse(propose_refused refused) {
  if (out_.applier)
    self_->send(out_.applier, std::move(refused));
}

void role_effects::answer(read_index_reply reply) {
  if (reply.round >= first_lease_round) {
    if (out_.leases)
      self_->send(out_.leases, reply);
  } else if (out_.reader) {
    self_->send(out_.reader, reply);
  }
}

void role_effects::answer(transfer_reply reply) {
  if (out_.transfers)
    self_->send(out_.transfers, reply);
}

void role_effects::want_snapshot(snapshot_wanted wanted) {
  if (out_.snapshots)
    self_->send(out_.snapshots, wanted);
}

void role_effects::configure(configuration_changed news) {
  if (out_.peers)
    self_->send(out_.peers, std::move(news));
}

void role_effects::change_role(role_change change) {
  self_->send(member_, next_role{std::move(change)});
}

void role_effects::show(const raft_status& status, bool exact) {
  auto compared = status;
  if (shown_ && !exact) {
    compared.commit = shown_->commit;
    compared.last = shown_->last;
  }
  if (!out_.listener || shown_ == compared)
    return;
  shown_ = status;
  self_->send(out_.listener, status);
}

void role_effects::show(const member_health& health) {
  if (out_.health)
    self_->send(out_.health, health);
}

void role_effects::send(const witness_output& news) {
  if (news.request && out_.witness)
    out_.witness(*news.request);
  if (news.seen && out_.witness_file)
    self_->send(out_.witness_file, *news.seen);
}

namespace {

using role_pointer = role_actor::stateful_pointer<role_state>;

decltype(role_state::core)::value_type core_for(role_change& start) {
  switch (start.role) {
  case raft_role::follower:
    return follower_core{std::move(start.state)};
  case raft_role::pre_candidate:
    return pre_candidate_core{std::move(start.state)};
  case raft_role::candidate:
    return candidate_core{std::move(start.state), start.transfer};
  case raft_role::leader:
    return leader_core{std::move(start.state)};
  case raft_role::learner:
    return learner_core{std::move(start.state)};
  }
  fail_invariant("the Raft role is valid", std::source_location::current());
}

raft_status status_of(const role_state& state) {
  return std::visit([](const auto& core) { return core.status(); }, *state.core);
}

/// A leader needs the time before each step. Ticks are too coarse for round trips, and unsafe for
/// its lease: late ones do not show how long the process was paused.
void update_time(role_state& state) {
  if (auto* leader = std::get_if<leader_core>(&*state.core); leader && state.world->time())
    leader->at(state.world->time()->now());
}

void execute(role_state& state, output&& step) {
  if (state.report)
    state.report->on_step(step);
  if (step.health)
    state.world->show(*step.health);
  if (step.witness)
    state.world->send(*step.witness);
  state.ended = step.next_role != nullptr;
  state.out.carry_out(std::move(step), *state.world);
  if (!state.ended)
    state.world->show(status_of(state));
}

/// Passes one message to the core. It goes back to the member if it is for the next role.
template <class Message>
void step(role_pointer self, const Message& message) {
  auto& state = self->state;
  bool hand_back = state.ended;
  if (!state.ended) {
    update_time(state);
    auto done = std::visit([&](auto& core) { return core.on(message); }, *state.core);
    hand_back = done.next_role && done.next_role->repeat_message;
    execute(state, std::move(done));
  }
  if (hand_back)
    forward_current(self, state.world->member());
}

/// Tells the reporter and the health monitor what they need of a message, and takes the step.
template <class Message>
void receive(role_pointer self, const Message& message) {
  auto& state = self->state;
  if constexpr (one_of<Message, append, append_reply>) {
    if (state.report)
      state.report->on_contact(message.term);
  } else if constexpr (std::is_same_v<Message, request_vote_reply>) {
    if (state.report && !state.ended)
      state.report->on_vote_received(message);
  } else if constexpr (one_of<Message, link_lost, link_found>) {
    constexpr bool is_up = std::is_same_v<Message, link_found>;
    if (!state.ended)
      std::visit([&](role_core& core) { core.note_link(message.peer, is_up); }, *state.core);
  }
  step(self, message);
}

void receive(role_pointer self, const tick& passed) {
  // One that comes after the end is of a time that the next role has not seen.
  if (self->state.ended)
    return;
  if (const auto& sample = self->state.world->store_sampler())
    step(self, sample());
  step(self, passed);
  if (!self->state.ended)
    self->state.world->show(status_of(self->state), true);
}

} // namespace

role_actor::behavior_type role_behavior(role_pointer self,
                                        const std::shared_ptr<role_launch>& launch) {
  self->set_exception_handler(failure_of);
  inlining::set_class(self, inlining::actor_class::raft);
  auto& state = self->state;
  state.role = launch->start.role;
  state.core.emplace(core_for(launch->start));
  state.world.emplace(self, *launch);
  update_time(state);
  auto first = std::visit([](auto& core) { return core.start(); }, *state.core);
  if (launch->out.report) {
    state.report = *launch->out.report;
    state.report->on_start({.role = state.role, .term = first.term}, launch->start.reason);
  }
  execute(state, std::move(first));
  auto handlers = each_message<role_input>::behavior<role_actor>(
    [=](const auto& message) { receive(self, message); },
    // Member has it already, for the roles to come.
    [=](const peer_table& peers) { self->state.world->reach_by(peers); },
    [=](get_raft_status) -> caf::result<raft_status> {
      if (self->state.ended)
        return self->delegate(self->state.world->member(), get_raft_status{});
      return status_of(self->state);
    },
    [=](retire) { self->quit(); });
  return inlining::indexed(self, std::move(handlers));
}

} // namespace troupe::raft
