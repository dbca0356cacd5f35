#include "actors/watch/session/watch_service.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "actors/scheduler/holding_message.hpp"
#include "actors/scheduler/indexed_behavior.hpp"
#include "actors/scheduler/opt_in.hpp"
#include "actors/watch/health_refusal.hpp"

#include <algorithm>
#include <caf/actor_cast.hpp>
#include <caf/make_message.hpp>
#include <caf/send.hpp>
#include <iterator>
#include <utility>

namespace troupe::watch {

namespace {

using service_pointer = watch_service_actor::stateful_pointer<watch_service_state>;

constexpr std::chrono::milliseconds least_progress_interval{100};

time_point next_progress(watch_service_host& host) {
  std::chrono::nanoseconds interval =
    std::max<std::chrono::nanoseconds>(host.config.progress_interval, least_progress_interval);
  std::uniform_int_distribution<std::int64_t> jitter{0, interval.count() / 10};
  return host.time->now() + interval + std::chrono::nanoseconds{jitter(host.chance)};
}

void open_session(service_pointer self, const call_event& opening) {
  const auto call = opening.call;
  auto& host = *self->state.host;
  session_config config{.call = call,
                        .identity = host.config.identity,
                        .limits = host.config.limits,
                        .fragment_bytes = host.config.fragment_bytes,
                        .hub = host.hub,
                        .history = host.history,
                        .keeper = self,
                        .meter = host.meter};
  config.limits.sends_json = call.edge == host.config.gateway_edge;
  auto session = spawn_session(self->home_system(), config);
  host.streams[call] = {session, host.timers.emplace(next_progress(host), call),
                        opening.metadata && opening.metadata->require_leader,
                        opening.metadata && opening.metadata->moves_watches,
                        opening.metadata && !opening.metadata->relay_path.empty()};
  host.meter->watches.streams.add(1);
}

void forget(watch_service_host& host, call_id call) {
  auto found = host.streams.find(call);
  if (found == host.streams.end())
    return;
  host.timers.erase(found->second.timer);
  host.streams.erase(found);
  host.meter->watches.streams.add(-1);
}

void note_sender(watch_service_host::stream& stream, const call_event& event) {
  if (event.kind != call_event::what::message)
    return;
  if (caller_of(event.sender).user.empty())
    stream.anonymous = true;
  else
    stream.user = event.sender;
}

/// Sessions check their permissions before they send events. This ends the watches of idle ones.
void on_auth_update(watch_service_host& host, const auth::auth_state_ptr& now) {
  const auto before = std::exchange(host.auth, now);
  if (before == now || !now->enabled)
    return;
  // States share the records of users that did not change.
  const auto changed = [&](const caller_ptr& sender) {
    return !before
           || &before->permissions_of(caller_of(sender)) != &now->permissions_of(caller_of(sender));
  };
  for (const auto& [call, stream] : host.streams)
    if ((stream.user && changed(stream.user)) || (stream.anonymous && changed(nullptr)))
      caf::anon_send(stream.session, permissions_changed{});
}

void hand_on(service_pointer self, call_id call, std::vector<call_event>&& events) {
  auto& host = *self->state.host;
  auto found = host.streams.find(call);
  if (events.front().kind == call_event::what::open && found == host.streams.end()) {
    open_session(self, events.front());
    found = host.streams.find(call);
  }
  // Of a call that was refused, or has ended meanwhile.
  if (found == host.streams.end())
    return;
  for (const auto& event : events)
    note_sender(found->second, event);
  auto session = found->second.session;
  if (events.back().kind == call_event::what::cancel)
    forget(host, call);
  caf::anon_send(session, call_batch{std::move(events)});
}

void on_calls(service_pointer self, call_batch& batch) {
  auto& events = batch.events;
  auto first = events.front().call;
  if (std::ranges::all_of(events, [=](const auto& x) { return x.call == first; })) {
    hand_on(self, first, std::move(events));
    return;
  }
  std::map<call_id, std::vector<call_event>> by_call;
  for (auto& event : events)
    by_call[event.call].push_back(std::move(event));
  for (auto& [call, events] : by_call)
    hand_on(self, call, std::move(events));
}

watch_service_host::outgoing& outgoing_to(service_pointer self, std::uint32_t edge) {
  auto& host = *self->state.host;
  if (host.answers.empty())
    self->send(self, flush_answers{});
  return host.answers[edge];
}

/// Answers for an edge that never joined are dropped.
void send_to_edges(watch_service_host& host) {
  for (auto& [number, outgoing] : std::exchange(host.answers, {})) {
    const auto edge = host.edges.find(number);
    if (edge == host.edges.end())
      continue;
    outgoing.charges.budget = host.config.limits.budget;
    // The edge makes its own charges before these end, so the answers are counted without a gap.
    auto message = holding_message<output_charges>::make(
      caf::make_message(std::move(outgoing.message)), std::move(outgoing.charges));
    caf::actor_cast<caf::abstract_actor*>(edge->second)->enqueue(std::move(message), nullptr);
  }
}

void on_answers(service_pointer self, session_answers& from) {
  auto& host = *self->state.host;
  // Nobody waits for the rest of a stream that was ended here.
  if (!host.streams.contains(from.call))
    return;
  if (from.over)
    forget(host, from.call);
  if (from.answers.empty())
    return;
  auto& outgoing = outgoing_to(self, from.call.edge);
  std::ranges::move(from.answers, std::back_inserter(outgoing.message.answers));
  outgoing.charges.add(std::move(*from.charges));
}

void on_status(watch_service_host& host, const raft_status& status) {
  if (status.leader != member_id{})
    host.leaderless_since.reset();
  else if (!host.leaderless_since)
    host.leaderless_since = host.time->now();
  if (!status.is_cut_off)
    host.next_move.reset();
  else if (!host.next_move)
    host.next_move = host.time->now();
}

/// Ends each stream for which `error_of(stream)` is an error.
template <class ErrorOf>
void end_streams(service_pointer self, ErrorOf error_of, const std::string& detail = {}) {
  auto& host = *self->state.host;
  std::vector<rpc_answer> ends;
  for (const auto& [call, stream] : host.streams)
    if (const errc error = error_of(stream); error != errc::none)
      ends.push_back(refuse_with(call, error, detail));
  for (const auto& end : ends) {
    call_event cancel{
      .kind = call_event::what::cancel, .call = end.call, .method = rpc_method::watch_watch};
    caf::anon_send(host.streams.at(end.call).session, call_batch{{std::move(cancel)}});
    forget(host, end.call);
    outgoing_to(self, end.call.edge).message.answers.push_back(end);
  }
}

/// A client that finds no better member comes back, and is sent away again at doubling intervals,
/// because the others may have elected a leader meanwhile.
void end_streams_without_leader(service_pointer self) {
  auto& host = *self->state.host;
  if (!host.leaderless_since)
    return;
  const auto now = host.time->now();
  const auto leaderless_for = now - *host.leaderless_since;
  const bool is_lost = leaderless_for >= host.config.leader_loss;
  const bool moves_all = host.next_move && now >= *host.next_move;
  if (moves_all)
    host.next_move = now + std::max(leaderless_for, 3 * host.config.leader_loss);
  if (is_lost || moves_all)
    end_streams(self, [&](const auto& x) {
      if (is_lost && x.require_leader)
        return x.can_move ? errc::not_serving : errc::no_leader;
      return moves_all && x.can_move ? errc::not_serving : errc::none;
    });
}

void notify_progress(watch_service_host& host) {
  auto now = host.time->now();
  while (!host.timers.empty() && host.timers.begin()->first <= now) {
    auto call = host.timers.begin()->second;
    host.timers.erase(host.timers.begin());
    auto& stream = host.streams.at(call);
    stream.timer = host.timers.emplace(next_progress(host), call);
    caf::anon_send(stream.session, progress_due{});
  }
}

/// Sessions hold themselves by way of their watchers: somebody has to end them.
void end_sessions(watch_service_host& host, caf::exit_reason reason) {
  for (auto& [call, stream] : host.streams)
    caf::anon_send_exit(stream.session, reason);
  host.streams.clear();
  host.timers.clear();
}

void end(service_pointer self, const caf::error& reason) {
  end_sessions(*self->state.host, caf::exit_reason::user_shutdown);
  self->quit(reason);
}

void end_with_status(service_pointer self, const rpc_answer& status) {
  auto& host = *self->state.host;
  for (const auto& [call, stream] : host.streams)
    outgoing_to(self, call.edge).message.answers.emplace_back(status).call = call;
  host.meter->watches.streams.add(-static_cast<std::int64_t>(host.streams.size()));
  send_to_edges(host);
  end(self, {});
}

} // namespace

watch_service_actor::behavior_type
watch_service_behavior(service_pointer self, const std::shared_ptr<watch_service_host>& host) {
  self->set_exception_handler(failure_of);
  inlining::set_class(self, inlining::actor_class::client);
  self->set_exit_handler([self](const caf::exit_msg& message) { end(self, message.reason); });
  // Also where no handler runs: a node that fails kills its actors.
  self->attach_functor([host](const caf::error&) { end_sessions(*host, caf::exit_reason::kill); });
  self->state.host = host;
  host->chance.seed(host->config.seed);
  watch_service_actor::behavior_type handlers{
    // By mutable reference: what they hold moves, the messages are ours alone.
    [=](call_batch& batch) { on_calls(self, batch); },
    [=](session_answers& from) { on_answers(self, from); },
    // A broken invariant of a watch ends the node (DESIGN 5).
    [=](const watch_failed& failed) { end(self, failed.reason); },
    [=](const end_service& request) { end_with_status(self, request.status); },
    [=](end_relay_streams) {
      end_streams(
        self, [](const auto& x) { return x.from_relay ? errc::unhealthy : errc::none; },
        "relay: the upstream watch was interrupted");
    },
    [=](const service::edge_joined& edge) { self->state.host->edges[edge.edge] = edge.handle; },
    [=](const raft_status& status) {
      on_status(*self->state.host, status);
      end_streams_without_leader(self);
    },
    [=](const auth_update& update) { on_auth_update(*self->state.host, update.state); },
    [=](const member_health& health) {
      if (!health.keeps_watches)
        end_streams(self, [&](const auto& x) {
          return refusal_for(health, x.require_leader && !x.can_move);
        });
    },
    [=](const tick&) {
      notify_progress(*self->state.host);
      end_streams_without_leader(self);
    },
    [=](flush_answers) { send_to_edges(*self->state.host); },
  };
  return inlining::indexed(self, std::move(handlers));
}

} // namespace troupe::watch
