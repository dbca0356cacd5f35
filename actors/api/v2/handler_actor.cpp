#include "actors/api/v2/handler_actor.hpp"

#include "actors/api/v2/event_throttle.hpp"
#include "actors/api/v2/read_throttle.hpp"
#include "actors/runtime/failure/failure.hpp"

#include <caf/send.hpp>
#include <chrono>
#include <memory>
#include <utility>

namespace troupe::v2_http {

namespace {

constexpr std::chrono::milliseconds retry_interval{50};

/// Keeps the handler's large output within the output budget.
struct output_throttles {
  read_throttle reads;
  event_throttle events;
  bool timer_runs = false;

  /// Sees the output of every step, and removes the events that must wait.
  void filter(handler_output& out) {
    reads.on_sent(out.calls);
    out.events = events.admit(std::move(out.events));
    for (const auto number : out.ended_waiters)
      events.forget(number);
  }
};

} // namespace

// Messages are anonymous, so that none in a mailbox keeps an actor alive.
void handler_host::carry_out(handler_output&& out, handler_actor::pointer self) {
  for (const auto& [number, http, stream] : out.new_waiters)
    waiters[number] = self->system().spawn(
      waiter_behavior,
      std::make_shared<waiter_host>(waiter_host{.core = {http, stream, output},
                                                .number = number,
                                                .edge = edges.at(http.edge),
                                                .handler = caf::actor_cast<handler_actor>(self)}));
  if (!out.calls.empty())
    caf::anon_send(service, call_batch{std::move(out.calls)});
  for (auto& response : out.responses) {
    const auto& edge = edges.at(response.call.edge);
    caf::anon_send(edge, std::move(response));
  }
  std::map<std::uint32_t, http_body_parts> parts_by_edge;
  for (auto& part : out.parts)
    parts_by_edge[part.call.edge].parts.push_back(std::move(part));
  for (auto& [edge, parts] : parts_by_edge)
    caf::anon_send(edges.at(edge), std::move(parts));
  for (const auto& [number, index] : out.start_after)
    caf::anon_send(waiters.at(number), start_wait{index});
  for (auto& [number, events] : out.events)
    caf::anon_send(waiters.at(number), wait_events{std::move(events)});
  for (const auto number : out.writable)
    caf::anon_send(waiters.at(number), wait_writable{});
  for (const auto number : out.ended_waiters)
    waiters.erase(number);
}

handler_actor::behavior_type handler_behavior(handler_actor::stateful_pointer<handler_state> self,
                                              const std::shared_ptr<handler_host>& host) {
  self->set_exception_handler(failure_of);
  self->state.host = host;
  const auto throttles = std::make_shared<output_throttles>(
    output_throttles{read_throttle{host->output}, event_throttle{host->output}});
  const auto step = [self, throttles](const auto& decide) {
    auto& host = *self->state.host;
    handler_output out;
    host.core.advance(host.time->unix_nanoseconds(), out);
    decide(host.core, out);
    throttles->filter(out);
    host.carry_out(std::move(out), self);
    if ((throttles->reads.needs_retry() || throttles->events.needs_retry())
        && !std::exchange(throttles->timer_runs, true))
      self->delayed_send(self, retry_interval, tick{});
  };
  const auto only_advance = [](handler_core&, handler_output&) {};
  return {
    [=](const http_batch& batch) {
      step([&](handler_core& core, handler_output& out) {
        for (const auto& request : batch.requests)
          core.on(request, out);
        for (const auto& event : batch.events)
          core.on(event, out);
      });
    },
    [=](const rpc_answers& batch) {
      step([&](handler_core& core, handler_output& out) {
        for (const auto& answer : batch.answers) {
          const auto verdict = throttles->reads.on_answer(answer);
          if (verdict == read_throttle::verdict::deliver)
            core.on(answer, out);
          else if (verdict == read_throttle::verdict::refuse)
            core.on(refuse_with(answer.call, errc::too_many_requests), out);
        }
      });
    },
    [=](const apply::v2_update& update) {
      step([&](handler_core& core, handler_output& out) { core.on(*update.applied, out); });
    },
    [=](const members_applied& members) { self->state.host->core.on(members); },
    [=](const auth_update&) { step(only_advance); },
    [=](const member_health& health) {
      step([&](handler_core& core, handler_output& out) { core.on(health, out); });
    },
    [=](waiter_done done) {
      step([&](handler_core& core, handler_output& out) { core.on_waiter_done(done.number, out); });
    },
    [=](const tick&) {
      // The periodic ticks have another sender than the retry timer.
      if (self->current_sender().get() == self->ctrl()) {
        throttles->timer_runs = false;
        handler_output out;
        out.calls = throttles->reads.retry();
        out.events = throttles->events.retry();
        self->state.host->carry_out(std::move(out), self);
      }
      step(only_advance);
    },
    [=](const gateway::gateway_edge_joined& joined) {
      self->state.host->edges[joined.edge] = joined.handle;
    },
    [=](end_waits request) {
      step([&](handler_core& core, handler_output& out) { core.end_waits(request.reason, out); });
      return true;
    },
  };
}

} // namespace troupe::v2_http
