#include "actors/relay/leases/keep_alive_actor.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"

#include <utility>

namespace troupe::relays {

namespace {

void carry_out(keep_alive_state& state, keep_alive_output& out) {
  auto& counters = *state.host.counters;
  counters.client_streams.set(static_cast<std::int64_t>(state.core->client_streams()));
  counters.upstream_streams.set(static_cast<std::int64_t>(state.core->upstream_count()));
  if (out.rejected > 0) {
    counters.rejected.add(out.rejected);
    log::warn("rejected keep-alive streams: too many streams or unanswered renewals",
              {{"streams", out.rejected}, {"hint", "raise --memory-budget-bytes"}});
  }
  if (!out.commands.empty())
    state.host.run(std::move(out.commands));
  state.router.send(std::move(out.answers));
}

template <class Event>
void handle_all(keep_alive_state& state, const std::vector<Event>& events) {
  const auto now = state.host.time->now();
  keep_alive_output out;
  for (const auto& event : events)
    state.core->on(event, now, out);
  carry_out(state, out);
}

} // namespace

keep_alive_actor::behavior_type
keep_alive_behavior(keep_alive_actor::stateful_pointer<keep_alive_state> self,
                    const keep_alive_host& host) {
  self->set_exception_handler(failure_of);
  self->state.host = host;
  self->state.core = std::make_unique<keep_alive_core>(host.max_bytes);
  return {
    [=](const call_batch& batch) { handle_all(self->state, batch.events); },
    [=](const stream_reports& batch) { handle_all(self->state, batch.reports); },
    [=](const tick&) {
      keep_alive_output out;
      self->state.core->on_tick(self->state.host.time->now(), out);
      carry_out(self->state, out);
    },
    [=](const service::edge_joined& edge) { self->state.router.add(edge); },
  };
}

} // namespace troupe::relays
