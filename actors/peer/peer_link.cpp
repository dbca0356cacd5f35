#include "actors/peer/peer_link.hpp"

#include "actors/peer/hello_rules.hpp"
#include "actors/peer/peer_scribe.hpp"
#include "actors/raft/forward.hpp"
#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/scheduler/indexed_behavior.hpp"
#include "actors/scheduler/opt_in.hpp"
#include "messages/feature_level.hpp"

#include <algorithm>
#include <caf/actor_cast.hpp>
#include <caf/io/scribe.hpp>
#include <caf/mailbox_element.hpp>
#include <caf/node_id.hpp>
#include <caf/send.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <set>
#include <utility>

namespace troupe::peer {

namespace {

using link_pointer = peer_link_actor::stateful_pointer<link_state>;

/// A peer that supports this level can read compressed messages.
constexpr std::uint32_t compression_feature_level = 10;
static_assert(compression_feature_level > minimum_feature_level);

time_point now(link_pointer self) {
  return self->state.host->network.time->now();
}

/// Once for each reason: a peer that is away for a day is one line.
void tell(link_pointer self, const std::string& why) {
  if (std::exchange(self->state.told, why) != why)
    log::warn("failed to reach peer",
              {{"remote-peer-id", hex(self->state.host->config.peer)}, {"error", why}});
}

void schedule_tick(link_pointer self) {
  auto& state = self->state;
  const std::chrono::nanoseconds delay =
    state.core->up() ? state.core->until_next_deadline(now(self)) : state.host->config.tick;
  state.next_tick = self->clock().now() + delay;
  self->scheduled_send(self, state.next_tick, tick{});
}

/// Writes to the socket on this thread. CAF's broker would first have to wake the I/O thread.
/// @param defer the message waits for the next one, at the latest a ping. @pre the link is up.
void transmit(link_pointer self, const caf::message& content, std::size_t size_hint,
              bool defer = false) {
  auto& state = self->state;
  const bool compresses = state.peer_features.supported_level >= compression_feature_level;
  auto bytes = encode_for_peer(*self->ctrl(), *state.remote, content, size_hint,
                               compresses ? &state.compressor : nullptr);
  if (state.unsent.empty()) {
    state.unsent = std::move(bytes);
  } else {
    // With vector::insert, GCC 14 reports a false overflow.
    state.unsent.resize(state.unsent.size() + bytes.size());
    std::ranges::copy_backward(bytes, state.unsent.end());
  }
  if (!defer)
    state.socket->send(std::exchange(state.unsent, {}));
}

void drop_connection(link_pointer self) {
  auto& state = self->state;
  if (state.wire)
    state.wire->hang_up();
  if (state.remote)
    self->demonitor(caf::actor_cast<caf::actor_addr>(state.remote));
  state.wire.reset();
  state.socket.reset();
  state.unsent.clear();
  state.remote.reset();
}

void tell_reachable(link_pointer self, bool reachable) {
  auto& state = self->state;
  const auto& host = *state.host;
  auto peer = host.config.peer;
  state.figures->active.set(reachable ? 1 : 0);
  if (reachable) {
    state.told.clear();
    log::info("peer became active", {{"peer-id", hex(peer)}});
    // Start scripts, such as Bitnami's, wait for this text of etcd.
    log::info("established TCP streaming connection with remote peer",
              {{"local-member-id", hex(host.config.hello.member)}, {"remote-peer-id", hex(peer)}});
    self->send(host.network.listener, link_found{peer});
  } else {
    state.figures->disconnects.add();
    log::warn("peer became inactive", {{"peer-id", hex(peer)}});
    self->send(host.network.listener, link_lost{peer});
    if (state.outdated)
      self->quit();
    else
      schedule_tick(self);
  }
}

void carry_out(link_pointer self, const link_core::step& step);

void fail(link_pointer self, const std::string& why) {
  tell(self, why);
  carry_out(self, self->state.core->failed(now(self)));
}

/// CAF's handshake is over: `remote` is the session at the other end.
void greet(link_pointer self, caf::strong_actor_ptr remote) {
  auto& state = self->state;
  if (!remote)
    return fail(self, "no Troupe member answers at the peer URL");
  state.remote = std::move(remote);
  self->monitor(state.remote);
  state.peer_features = {};
  self->send(caf::actor_cast<session_face>(state.remote), *state.own_features);
  self->send(caf::actor_cast<session_face>(state.remote), state.host->config.hello);
}

void open(link_pointer self, connection& opened) {
  auto& state = self->state;
  const auto& host = *state.host;
  state.wire = std::make_shared<wire>(opened.socket.get(), host.network.max_message_bytes);
  if (host.config.filter)
    host.config.filter->track(host.config.peer, state.wire);
  state.sent = 0;
  auto port = opened.other_end.port;
  auto scribe = make_peer_scribe(*host.multiplexer, std::move(opened), state.wire, &state.socket);
  carry_out(self, state.core->connected(now(self)));
  // The answer may belong to a connection that was given up meanwhile.
  auto is_present = [self, wire = state.wire] { return self->state.wire == wire; };
  self->request(host.broker, caf::infinite, caf::connect_atom_v, std::move(scribe), port)
    .then(
      [=](const caf::node_id&, const caf::strong_actor_ptr& remote, const std::set<std::string>&) {
        if (is_present())
          greet(self, remote);
      },
      [=](const caf::error& error) {
        if (is_present())
          fail(self, self->state.wire->received_http()
                       ? std::string{http_peer_error}
                       : "handshake failed: " + caf::to_string(error));
      });
}

void start_dialing(link_pointer self) {
  if (const auto& config = self->state.host->config;
      config.filter && config.filter->is_blocked(config.peer))
    return fail(self, "the in-process cluster is partitioned");
  self->request(self->state.connector, caf::infinite, dial{})
    .then(
      [=](const dialed& result) {
        if (result.opened)
          open(self, *result.opened);
        else
          fail(self, result.why);
      },
      [=](const caf::error& error) { fail(self, caf::to_string(error)); });
}

void carry_out(link_pointer self, const link_core::step& step) {
  auto& state = self->state;
  if (step.hang_up)
    drop_connection(self);
  if (step.dial)
    start_dialing(self);
  if (step.ping && state.remote)
    transmit(self, caf::make_message(ping_v1{*step.ping}), 0);
  if (step.reachable)
    tell_reachable(self, *step.reachable);
}

void on_tick(link_pointer self) {
  auto& state = self->state;
  if (self->clock().now() < state.next_tick)
    return;
  bool progressed = false;
  if (state.wire) {
    auto sent = state.wire->sent();
    auto since = sent - std::exchange(state.sent, sent);
    state.figures->sent_bytes.add(since);
    progressed = since > 0 && state.wire->backlog() > 0;
  }
  auto before = state.core->now_in();
  auto step = state.core->on_tick(now(self), progressed);
  if (step.hang_up)
    tell(self, before == link_core::phase::up ? "ping timed out" : "handshake timed out");
  carry_out(self, step);
  schedule_tick(self);
}

bool from_other_end(link_pointer self) {
  const auto& state = self->state;
  return state.remote && self->current_sender() == state.remote;
}

void refuse(link_pointer self, hello_refusal reason, bool by_peer) {
  const auto& host = *self->state.host;
  tell(self, by_peer ? "the peer rejected the handshake: " + to_string(reason)
                     : "rejected the peer's handshake: " + describe_refused_peer(reason));
  carry_out(self, self->state.core->refused(now(self)));
  if (host.network.refused)
    host.network.refused(host.config.peer, reason, by_peer);
}

void on_features(link_pointer self, const features_v1& features) {
  auto& state = self->state;
  if (from_other_end(self)) {
    state.peer_features = features;
    return;
  }
  if (self->current_sender() != caf::actor_cast<caf::strong_actor_ptr>(state.host->network.manager))
    return;
  if (!std::exchange(state.own_features, features))
    on_tick(self);
  else if (state.remote)
    self->send(caf::actor_cast<session_face>(state.remote), features);
}

void announce_urls(link_pointer self, const hello_judged& judged) {
  using receiver = caf::typed_actor<caf::reacts_to<description_v1>>;
  self->send(caf::actor_cast<receiver>(self->state.remote),
             description_v1{judged.answer.cluster, judged.answer.member, judged.configuration, {}});
}

void on_hello(link_pointer self, const hello_v1& said) {
  if (!from_other_end(self) || self->state.core->now_in() != link_core::phase::greeting)
    return;
  const auto& host = *self->state.host;
  auto is_present = [self, wire = self->state.wire] {
    return self->state.wire == wire && self->state.core->now_in() == link_core::phase::greeting;
  };
  self
    ->request(host.network.manager, caf::infinite,
              judge_hello{said, host.config.peer, {}, self->state.peer_features})
    .then(
      [=](const hello_judged& judged) {
        if (!is_present())
          return;
        if (judged.refusal != hello_refusal::none)
          return refuse(self, judged.refusal, false);
        announce_urls(self, judged);
        carry_out(self, self->state.core->greeted(now(self)));
      },
      [=](const caf::error& error) {
        if (is_present())
          fail(self, caf::to_string(error));
      });
}

void on_pong(link_pointer self, const pong_v1& pong) {
  if (!from_other_end(self))
    return;
  auto& state = self->state;
  const auto arrived = now(self);
  if (const auto took = state.core->pong(arrived, pong.number)) {
    state.figures->round_trip.observe(*took);
    state.round_trip.add(*took, arrived);
    state.figures->round_trip_us.set(state.round_trip.value() / std::chrono::microseconds{1});
  }
}

void offer_status_requests(link_pointer self) {
  const auto& host = *self->state.host;
  host.network.counters->status().set_link(
    host.config.peer, [link = self->address()](const status_query& request) {
      if (const auto alive = caf::actor_cast<caf::actor>(link))
        std::visit([&](const auto& message) { caf::anon_send(alive, message); }, request);
    });
}

template <class Request>
void ask_status(link_pointer self, const Request& request) {
  using responder = caf::typed_actor<caf::reacts_to<Request>>;
  if (self->state.core->up() && !from_other_end(self))
    self->send(caf::actor_cast<responder>(self->state.remote), request);
}

template <class Report>
void on_status(link_pointer self, const Report& report) {
  const auto& host = *self->state.host;
  if (self->state.core->up() && from_other_end(self) && report.member == host.config.peer)
    host.network.counters->status().deliver(report);
}

/// What the other end says back, since it has no link to this member; as a session passes it on.
void take_back(link_pointer self, member_id named) {
  auto& state = self->state;
  if (named != member_id{} && named != state.host->config.peer)
    return state.figures->received_failures.add();
  if (state.core->now_in() == link_core::phase::up)
    raft::forward_current(self, state.host->network.listener);
}

/// Raft repeats what is dropped.
template <class Message>
void answer_for(link_pointer, const Message&) {}

/// Raft does not repeat proposals, so dropped ones are refused at once.
void answer_for(link_pointer self, const forward_propose& dropped) {
  forward_refused refusal{.boot = dropped.boot,
                          .counters = {},
                          .reason = self->state.core->up() ? errc::too_many_requests
                                                           : errc::leader_changed};
  for (const auto& each : dropped.proposals)
    refusal.counters.push_back(each.counter);
  raft::forward(self, self->state.host->network.listener, caf::make_message(std::move(refusal)));
}

void answer_for(link_pointer self, const forward_propose_v2& dropped) {
  answer_for(self, dropped.what);
}

/// What is here is what the handler got: passed on as it is, without a copy.
template <class Message>
void pass_on(link_pointer self, const Message& what) {
  auto& state = self->state;
  if (from_other_end(self))
    return take_back(self, sender_of(what));
  const auto size = wire_bytes_of(what);
  auto step = state.core->pass(now(self), size);
  if (!step) {
    state.figures->sent_failures.add();
    return answer_for(self, what);
  }
  transmit(self, self->current_mailbox_element()->move_content_to_message(), size,
           step->ping || std::is_same_v<Message, state_mark_v1>);
  carry_out(self, *step);
}

void note_acknowledged(link_pointer, const auto&) {}

/// Keeps the evidence against an old copy of the peer's directory beyond this member's leadership.
/// Only committed entries count: a later leader may truncate the others.
void note_acknowledged(link_pointer self, const append& rpc) {
  if (rpc.confirmed == log_index{} || from_other_end(self))
    return;
  auto& known = *self->state.figures;
  known.acknowledged = std::max(known.acknowledged.load(), std::min(rpc.confirmed, rpc.commit));
  known.acknowledged_in = rpc.term;
}

void end(link_pointer self) {
  if (self->state.core->up()) {
    self->state.figures->active.set(0);
    self->send(self->state.host->network.listener, link_lost{self->state.host->config.peer});
  }
  self->demonitor(self->state.host->network.manager.address());
  self->quit();
}

} // namespace

link_state::~link_state() {
  if (wire)
    wire->hang_up();
  if (host)
    host->config.way->cancel();
  if (connector)
    caf::anon_send_exit(connector, caf::exit_reason::user_shutdown);
}

peer_link_actor::behavior_type link_behavior(link_pointer self,
                                             const std::shared_ptr<const link_host>& host) {
  auto& state = self->state;
  state.host = host;
  state.core.emplace(host->config.timing, host->config.max_unconfirmed_bytes, host->config.seed);
  state.figures = host->network.counters->of(host->config.peer);
  state.connector = self->spawn<caf::detached>(connector_behavior, host->config.way);
  self->set_exception_handler(failure_of);
  inlining::set_class(self, inlining::actor_class::raft);
  // Whoever is at the other end can send these: neither ends the link nor fills the log.
  self->set_exit_handler([](const caf::exit_msg&) {});
  self->set_default_handler(caf::drop);
  // An older release answers a message type that it does not know with this error.
  self->set_error_handler([self](caf::error& error) {
    if (error != caf::sec::unexpected_message)
      self->quit(std::move(error));
  });
  self->set_down_handler([self](const caf::down_msg& down) {
    if (down.source == self->state.host->network.manager)
      end(self);
    else if (self->state.remote && down.source == self->state.remote)
      fail(self, "connection lost: " + caf::to_string(down.reason));
  });
  // It ends without a word when the node has failed.
  self->monitor(host->network.manager);
  offer_status_requests(self);
  auto handlers = raft::each_message<any_peer_message>::behavior<peer_link_actor>(
    [=](const auto& what) {
      note_acknowledged(self, what);
      pass_on(self, what);
    },
    [=](const tick&) { on_tick(self); },
    [=](const link_found&) { carry_out(self, self->state.core->end_pause()); },
    [=](const features_v1& features) { on_features(self, features); },
    [=](const hello_v1& said) { on_hello(self, said); },
    [=](const hello_refused_v1& refused) {
      if (from_other_end(self))
        refuse(self, refused.reason, true);
    },
    [=](const pong_v1& pong) { on_pong(self, pong); },
    [=](const status_request_v1& request) { ask_status(self, request); },
    [=](const status_report_v1& report) { on_status(self, report); },
    [=](const status_details_v1& details) {
      if (from_other_end(self))
        on_status(self, details);
      else
        ask_status(self, details);
    },
    [=](const end_peers& order) {
      self->state.outdated = true;
      if (!order.when_lost || !self->state.core->up())
        end(self);
    });
  return inlining::indexed(self, std::move(handlers));
}

} // namespace troupe::peer
