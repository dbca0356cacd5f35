#include "actors/watch/session/session.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/inlining/opt_in.hpp"

#include <caf/send.hpp>
#include <chrono>
#include <utility>

namespace troupe::watch {

namespace {

using session_pointer = session_actor::stateful_pointer<session_state>;

void carry_out(session_pointer self, enroll_watches& step) {
  auto& host = *self->state.host;
  register_watches message;
  message.reply_to = self;
  message.watches.reserve(step.watches.size());
  for (auto& x : step.watches) {
    watcher_config config{x.watch, x.epoch, packed_interest{x.interest}, x.fragment, x.registered};
    // Lazily: most of them sleep until there is an event.
    auto watcher = self->spawn<caf::lazy_init>(watcher_behavior, host.context, std::move(config));
    if (host.watchers.size() <= x.slot)
      host.watchers.resize(x.slot + 1);
    if (x.registered)
      message.watches.push_back({std::move(x.interest), watcher});
    host.watchers[x.slot] = std::move(watcher);
  }
  caf::anon_send(host.config.hub, std::move(message));
}

void carry_out(session_pointer self, const end_watches& step) {
  auto& host = *self->state.host;
  drop_watches message;
  if (step.confirm)
    message.reply_to = self;
  std::vector<watcher_actor> told;
  for (const auto& x : step.watches) {
    auto watcher = std::exchange(host.watchers[x.slot], {});
    message.watchers.emplace_back(watcher);
    if (x.told)
      told.push_back(std::move(watcher));
  }
  caf::anon_send(host.config.hub, std::move(message));
  for (const auto& watcher : told)
    caf::anon_send(watcher, watch_order{.kind = watch_order::what::end});
}

void carry_out(session_pointer self, const order_watcher& step) {
  caf::anon_send(self->state.host->watchers[step.slot], step.order);
}

void carry_out(session_pointer self, const begin_round& step) {
  caf::anon_send(self->state.host->config.hub, ask_progress{step.round, self, step.requested});
}

void carry_out(session_pointer self, const mark_watchers& step) {
  for (auto slot : step.slots)
    caf::anon_send(self->state.host->watchers[slot], step.marker);
}

void carry_out(session_pointer self, check_budget_later) {
  self->delayed_send(self, std::chrono::milliseconds{100}, budget_check{});
}

void carry_out(session_pointer self, request_access& step) {
  auto& host = *self->state.host;
  if (!host.access)
    host.access = host.config.limits.authority->open(
      {.token = step.metadata ? step.metadata->token : std::string{}},
      [session = session_actor{self}](access_update update) {
        caf::anon_send(session, std::move(update));
      });
  host.access->request(std::move(step.ranges));
}

void flush(session_pointer self, bool over) {
  auto& host = *self->state.host;
  if (host.out.answers.empty() && !over)
    return;
  auto charges = std::make_shared<output_charges>();
  charges->budget = host.config.limits.budget;
  auto answers = host.core.take_answers(host.out, *charges);
  caf::anon_send(host.config.keeper,
                 session_answers{host.config.call, std::move(answers), over, std::move(charges)});
}

/// Runs one step of the core and carries its output out.
template <class Decide>
void step(session_pointer self, const Decide& decide) {
  auto& host = *self->state.host;
  auto& out = host.out;
  const bool flush_comes = !out.answers.empty();
  decide(host.core, out);
  for (auto& step : std::exchange(out.steps, {}))
    std::visit([=](auto& x) { carry_out(self, x); }, step);
  if (!out.released.empty())
    host.access->release(std::exchange(out.released, {}));
  if (out.over) {
    flush(self, true);
    self->quit();
  } else if (!flush_comes && !out.answers.empty()) {
    // Comes behind all that waits now: what several watchers say leaves together.
    self->send(self, flush_session{});
  }
}

void fail(session_pointer self, const caf::error& reason) {
  caf::anon_send(self->state.host->config.keeper, watch_failed{reason});
}

} // namespace

session_actor::behavior_type session_behavior(session_pointer self, const session_config& config) {
  self->set_exception_handler([self](std::exception_ptr& thrown) {
    auto reason = failure_of(thrown);
    fail(self, reason);
    return reason;
  });
  self->set_exit_handler([self](const caf::exit_msg&) {
    step(self, [](session_core& core, session_output& out) { core.end(out); });
  });
  inlining::set_class(self, inlining::actor_class::client);
  self->state.host = std::make_unique<session_host>(config);
  self->state.host->context = std::make_shared<watcher_context>(
    watcher_context{.hub = config.hub,
                    .history = config.history,
                    .session = self,
                    .identity = config.identity,
                    .fragment_bytes = config.fragment_bytes,
                    .total_history_bytes = config.limits.budget->limit() / 4,
                    .meter = config.meter});
  return {
    [=](const watch_deliveries& news) {
      step(self, [&](session_core& core, session_output& out) {
        // Watchers add to the batch until it is taken, so the check must come after that.
        auto deliveries = news.batch->take();
        core.check_permissions(out);
        const auto& meter = self->state.host->config.meter;
        const auto start = meter.now();
        std::uint64_t events = 0;
        for (auto& delivery : deliveries) {
          events += delivery.events;
          core.on_delivery(std::move(delivery), out);
        }
        meter->watches.sent(deliveries.size(), events, meter.since(start));
      });
    },
    [=](const watch_notice& notice) {
      step(self, [&](session_core& core, session_output& out) { core.on_notice(notice, out); });
    },
    [=](const marker_passed& passed) {
      step(self, [&](session_core& core, session_output& out) { core.on_marker(passed, out); });
    },
    [=](const watch_failed& failed) { fail(self, failed.reason); },
    [=](const call_batch& batch) {
      step(self, [&](session_core& core, session_output& out) { core.on(batch.events, out); });
    },
    [=](const watches_registered& done) {
      step(self, [&](session_core& core, session_output& out) {
        core.on_registered(done.published, done.floor, done.term, out);
      });
    },
    [=](const watches_dropped& done) {
      step(self, [&](session_core& core, session_output& out) {
        core.on_dropped(done.published, done.term, out);
      });
    },
    [=](const progress_point& point) {
      step(self, [&](session_core& core, session_output& out) {
        core.on_progress_point(point.request, point.published, point.term, out);
      });
    },
    [=](progress_due) {
      step(self, [](session_core& core, session_output& out) { core.on_progress_due(out); });
    },
    [=](budget_check) {
      step(self, [](session_core& core, session_output& out) { core.on_budget_check(out); });
    },
    [=](permissions_changed) {
      step(self, [](session_core& core, session_output& out) { core.check_permissions(out); });
    },
    [=](const access_update& update) {
      step(self, [&](session_core& core, session_output& out) { core.on_access(update, out); });
    },
    [=](flush_session) { flush(self, false); },
  };
}

} // namespace troupe::watch
