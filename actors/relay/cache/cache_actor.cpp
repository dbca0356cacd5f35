#include "actors/relay/cache/cache_actor.hpp"

#include "actors/runtime/failure/failure.hpp"

#include <utility>

namespace troupe::relays {

namespace {

using cache_pointer = cache_actor::stateful_pointer<cache_actor_state>;

void finish_cache_step(cache_pointer self, cache_output& out) {
  auto& state = self->state;
  // The mailbox comes first: with a step for each message, a burst of reads would starve the
  // events.
  const auto again =
    state.will_continue ? std::nullopt : state.core->advance(state.host->time->now(), out);
  if (!out.calls.checks.empty() || !out.calls.pages.empty())
    state.host->call(std::move(out.calls));
  if (!out.forwarded.empty())
    state.host->forward(std::move(out.forwarded));
  state.router.send(std::move(out.answers));
  state.will_continue |= again.has_value();
  if (again)
    self->delayed_send(cache_actor{self}, *again, continue_cached_reads{});
}

} // namespace

cache_actor::behavior_type cache_behavior(cache_pointer self,
                                          const std::shared_ptr<const cache_host>& host) {
  self->set_exception_handler(failure_of);
  self->state.host = host;
  auto* core = &self->state.core.emplace(host->config);
  const auto step = [self](const auto& handle) {
    cache_output out;
    handle(self->state.host->time->now(), out);
    finish_cache_step(self, out);
  };
  return {
    [=](call_batch& batch) {
      step([&](auto now, auto& out) {
        for (auto& event : batch.events)
          core->on_call(std::move(event), now, out);
      });
    },
    [=](cache_events& events) {
      step([&](auto now, auto& out) { core->on_feed(std::move(events.update), now, out); });
    },
    [=](const cache_check_done& check) {
      step([&](auto now, auto& out) { core->on_check(check.id, check.header, now, out); });
    },
    [=](cache_page_read& read) {
      step([&](auto now, auto& out) { core->on_page(read.id, read.page, now, out); });
    },
    [=](continue_cached_reads) { step([&](auto, auto&) { self->state.will_continue = false; }); },
    [=](const tick&) { step([&](auto now, auto& out) { core->on_tick(now, out); }); },
    [=](const service::edge_joined& edge) { self->state.router.add(edge); },
  };
}

} // namespace troupe::relays
