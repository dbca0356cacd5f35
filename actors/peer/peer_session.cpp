#include "actors/peer/peer_session.hpp"

#include "actors/peer/hello_rules.hpp"
#include "actors/raft/forward.hpp"
#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/scheduler/indexed_behavior.hpp"
#include "actors/scheduler/opt_in.hpp"

#include <caf/actor_cast.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <utility>

namespace troupe::peer {

namespace {

using session_pointer = peer_session_actor::stateful_pointer<session_state>;

time_point now(session_pointer self) {
  return self->state.host->network.time->now();
}

bool from_other_end(session_pointer self) {
  const auto& state = self->state;
  return state.remote && self->current_sender() == state.remote;
}

void refuse(session_pointer self, const hello_v1& said, hello_refusal reason) {
  const auto& host = *self->state.host;
  log::warn("rejected peer handshake", {{"remote-peer-id", hex(said.member)},
                                        {"remote-addr", to_string(host.config.other_end)},
                                        {"error", describe_refused_peer(reason)}});
  self->send(caf::actor_cast<link_face>(self->state.remote), hello_refused_v1{reason});
  // Another hello over this connection would be as good; there is none, so the deadline ends it.
  if (host.network.refused)
    host.network.refused(said.member, reason, false);
}

void accept(session_pointer self, const hello_v1& said, const hello_judged& judged) {
  auto& state = self->state;
  state.peer = said.member;
  state.figures = state.host->network.counters->of(said.member);
  state.heard = now(self);
  state.host->wire->trust_with(state.host->network.max_message_bytes);
  state.host->seat.reset();
  self->send(caf::actor_cast<link_face>(state.remote), judged.features);
  self->send(caf::actor_cast<link_face>(state.remote), judged.answer);
}

void on_features(session_pointer self, const features_v1& theirs) {
  if (!self->state.remote)
    self->state.features = theirs;
  else if (from_other_end(self))
    self->send(self->state.host->network.manager, theirs);
}

void on_hello(session_pointer self, const hello_v1& said) {
  auto& state = self->state;
  // One hello for each connection.
  if (state.remote || !self->current_sender())
    return;
  state.remote = self->current_sender();
  self->monitor(state.remote);
  self
    ->request(state.host->network.manager, caf::infinite,
              judge_hello{said, {}, peer_session_actor{self}, state.features})
    .then(
      [=](const hello_judged& judged) {
        // A process that waits to found or rejoin is no member yet; the peer just dials again.
        if (judged.answer.member == member_id{}) {
          if (const auto& report = self->state.host->on_hello_while_waiting)
            report(said);
          return self->quit();
        }
        if (judged.refusal == hello_refusal::none)
          accept(self, said, judged);
        else
          refuse(self, said, judged.refusal);
      },
      [=](const caf::error&) { self->quit(); });
}

/// @param named who the message says it is from; 0: it does not say.
void pass_on(session_pointer self, member_id named) {
  auto& state = self->state;
  if (state.peer == member_id{} || !from_other_end(self))
    return;
  if (named != member_id{} && named != state.peer)
    return state.figures->received_failures.add();
  raft::forward_current(self, state.host->member);
}

template <class Report>
void report_status(session_pointer self, const status_query& request) {
  using requester = caf::typed_actor<caf::reacts_to<Report>>;
  const auto& state = self->state;
  if (state.peer == member_id{} || !from_other_end(self))
    return;
  if (const auto report = state.host->network.counters->status().respond(request))
    self->send(caf::actor_cast<requester>(state.remote), std::get<Report>(*report));
}

void answer_back(session_pointer self, const say_back& answer) {
  auto& state = self->state;
  if (state.peer == member_id{})
    return;
  // As a link does: what cannot go is dropped. Who forwarded a proposal hears nothing of it then.
  constexpr std::uint64_t most_unsent = std::uint64_t{8} << 20;
  if (state.host->wire->backlog() >= most_unsent)
    return state.figures->sent_failures.add();
  state.remote->enqueue(caf::actor_cast<caf::strong_actor_ptr>(self), caf::make_message_id(),
                        answer.what, self->context());
}

void on_tick(session_pointer self) {
  auto& state = self->state;
  const auto& config = state.host->config;
  auto received = state.host->wire->received();
  auto since = received - std::exchange(state.received, received);
  bool known = state.peer != member_id{};
  const auto time = now(self);
  state.heard = excluding_pause(state.heard, state.tick_due, time);
  const auto delay = until_next_multiple(time, known ? config.serving_tick : config.tick);
  state.tick_due = time + delay;
  self->delayed_send(self, delay, tick{});
  if (known) {
    state.figures->received_bytes.add(since);
    if (since > 0)
      state.heard = now(self);
  }
  if (now(self) - state.heard >= (known ? config.silence : config.greeting)
      || state.host->wire->hung_up())
    self->quit();
}

} // namespace

session_state::~session_state() {
  if (host)
    host->wire->hang_up();
}

peer_session_actor::behavior_type session_behavior(session_pointer self,
                                                   const std::shared_ptr<session_host>& host) {
  auto& state = self->state;
  state.host = host;
  state.heard = now(self);
  self->set_exception_handler(failure_of);
  inlining::set_class(self, inlining::actor_class::raft);
  // Whoever is at the other end can send these: they neither end the session nor fill the log.
  self->set_exit_handler([](const caf::exit_msg&) {});
  self->set_default_handler(caf::drop);
  // An older release answers a message type that it does not know with this error.
  self->set_error_handler([self](caf::error& error) {
    if (error != caf::sec::unexpected_message)
      self->quit(std::move(error));
  });
  self->set_down_handler([self](const caf::down_msg& down) {
    if (self->state.remote && down.source == self->state.remote)
      self->quit();
  });
  self->send(self, tick{});
  auto handlers = raft::each_message<any_peer_message>::behavior<peer_session_actor>(
    [=](const auto& what) { pass_on(self, sender_of(what)); },
    [=](const features_v1& theirs) { on_features(self, theirs); },
    [=](const hello_v1& said) { on_hello(self, said); },
    [=](const describe_v1& question) {
      return self->delegate(self->state.host->network.manager, question);
    },
    [=](const description_v1& theirs) {
      if (from_other_end(self) && theirs.member == self->state.peer)
        self->send(self->state.host->network.manager, theirs);
    },
    [=](const rejoin_request_v1& request) {
      const auto& own = *self->state.host;
      return self->delegate(own.network.manager, rejoin_query{request, own.config.trusted});
    },
    [=](const ping_v1& ping) {
      if (from_other_end(self) && self->state.peer != member_id{})
        self->send(caf::actor_cast<link_face>(self->state.remote), pong_v1{ping.number});
    },
    [=](const tick&) { on_tick(self); },
    [=](const status_request_v1& request) { report_status<status_report_v1>(self, request); },
    [=](const status_details_v1& request) { report_status<status_details_v1>(self, request); },
    [=](const end_session&) { self->quit(); },
    [=](const say_back& answer) { answer_back(self, answer); });
  return inlining::indexed(self, std::move(handlers));
}

} // namespace troupe::peer
