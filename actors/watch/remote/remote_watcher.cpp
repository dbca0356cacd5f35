#include "actors/watch/remote/remote_watcher.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <caf/actor_system.hpp>
#include <caf/make_message.hpp>
#include <caf/send.hpp>
#include <chrono>
#include <utility>

namespace troupe::watch {

namespace {

using watcher_pointer = remote_watcher_actor::stateful_pointer<remote_watcher_state>;

/// Below that of gRPC watches, whose memory can be freed at any time.
constexpr auto subscription_priority = output_priority::large_read;

void drop(watcher_pointer self) {
  caf::anon_send(self->state.context->hub, drop_watches{{self}, {}});
}

template <class Message>
void post(watcher_pointer self, Message message, bool last = false) {
  const auto& state = self->state;
  caf::anon_send(state.face,
                 remote_parcel{state.number, caf::make_message(std::move(message)), last});
}

std::size_t window_of(const remote_context& context) {
  auto share = context.total_bytes / std::max<std::size_t>(*context.subscriptions, 1);
  return std::min(context.flow.window_bytes, std::max(share, context.least_window_bytes));
}

/// Charges made without pressure fill at most half of the budget, so they need no checks.
void update_charge(watcher_pointer self) {
  auto& state = self->state;
  auto& budget = *state.context->budget;
  const auto in_flight = state.flow->in_flight_bytes();
  if (in_flight != state.charge.bytes()) {
    state.charge = {};
    state.charge = budget.charge(in_flight);
  }
  const bool may_block_others =
    in_flight > 0 && (budget.is_under_pressure() || state.charge.is_oversized());
  if ((state.wanted_bytes > 0 || may_block_others) && !std::exchange(state.check_scheduled, true))
    self->delayed_send(self, std::chrono::milliseconds{100}, tick{});
}

/// @returns false if the subscriber or the budget has no room for all of them.
bool deliver(watcher_pointer self, const cursor_events& x) {
  auto& state = self->state;
  auto& budget = *state.context->budget;
  const auto in_flight = state.flow->in_flight_bytes();
  const auto least = in_flight == 0 ? state.flow->first_transaction_bytes(x.events) : 0;
  if (!budget.has_room(least, subscription_priority)) {
    state.wanted_bytes = least;
    state.stalled_at = x.events[0].change.at.main;
    update_charge(self);
    return false;
  }
  state.flow->limit_window(
    std::min(window_of(*state.context), in_flight + budget.room(subscription_priority)));
  auto packed = state.flow->pack(x.events, x.upto);
  state.idle = state.idle && packed.messages.empty();
  metrics::load_amounts sent{.bytes = state.flow->in_flight_bytes() - in_flight};
  for (auto& message : packed.messages) {
    sent.watch_events += message.events.size();
    post(self, std::move(message));
  }
  if (state.context->load)
    state.context->load->add({.client = &state.client, .key = state.interest.keys.begin}, sent);
  update_charge(self);
  if (packed.next > x.upto)
    return true;
  state.stalled_at = packed.next;
  return false;
}

void report_end(watcher_pointer self, const cursor_end& end) {
  bool compacted = end.error == errc::compacted;
  post(self, lost_v1{compacted ? loss::compacted : loss::failed, compacted ? end.floor : 0}, true);
  self->quit();
}

void carry_out(watcher_pointer self, const cursor_output& out) {
  auto& state = self->state;
  const auto& context = *state.context;
  bool room = true;
  for (std::size_t i = 0; i < out.events.size() && room; ++i)
    room = deliver(self, out.events[i]);
  if (out.drop)
    drop(self);
  if (out.enroll)
    caf::anon_send(context.hub, register_watches{{{state.interest, self}}, self});
  if (!room) {
    cursor_output rest;
    state.position.pause(rest);
    if (rest.drop)
      drop(self);
    return;
  }
  if (out.read)
    caf::anon_send(context.history, read_history{out.read->request, state.interest, out.read->first,
                                                 out.read->last, context.history_bytes, self});
  if (out.ended)
    report_end(self, *out.ended);
}

void resume_if_possible(watcher_pointer self) {
  auto& state = self->state;
  if (!state.stalled_at || !state.flow->worth_resuming()
      || !state.context->budget->has_room(state.wanted_bytes, subscription_priority))
    return;
  state.wanted_bytes = 0;
  cursor_output out;
  state.position.resume(*std::exchange(state.stalled_at, std::nullopt), out);
  carry_out(self, out);
}

void on_credit(watcher_pointer self, const credit_v1& credit) {
  self->state.flow->on_credit(credit.number);
  self->state.stalled_checks = 0;
  update_charge(self);
  resume_if_possible(self);
}

void check_budget(watcher_pointer self) {
  auto& state = self->state;
  const auto& budget = *state.context->budget;
  state.check_scheduled = false;
  state.stalled_checks = state.flow->in_flight_bytes() > 0 ? state.stalled_checks + 1 : 0;
  const auto shortage = state.shortages.poll(budget);
  const bool blocks_others = state.charge.is_oversized()
                               ? shortage.oversized
                               : shortage.regular && budget.used() > budget.eviction_target();
  if (blocks_others && state.stalled_checks > state.context->max_stalled_checks) {
    log::warn("ended subscription of slow client",
              {{"unacknowledged-bytes", state.flow->in_flight_bytes()},
               {"error", "the buffer for unsent responses is full; fix the subscriber or raise "
                         "--memory-budget-bytes"}});
    drop(self);
    // The only loss after which subscribers are documented to subscribe again.
    post(self, lost_v1{loss::disconnected}, true);
    self->quit();
    return;
  }
  resume_if_possible(self);
  update_charge(self);
}

void start_progress_interval(watcher_pointer self) {
  self->state.idle = true;
  self->delayed_send(self, self->state.progress_interval, progress_timeout{});
}

void on_progress_timeout(watcher_pointer self) {
  if (self->state.idle)
    caf::anon_send(self->state.context->hub, ask_progress{.reply_to = self});
  else
    start_progress_interval(self);
}

// The hub sent this watcher its events up to `published` before the progress point.
void on_progress_point(watcher_pointer self, std::int64_t published) {
  const auto& position = self->state.position;
  // Resuming after a revision below the start would deliver events that were not asked for.
  if (position.live() && published >= position.next() - 1)
    post(self, progress_v1{published});
  start_progress_interval(self);
}

remote_watcher_actor::behavior_type
remote_watcher(watcher_pointer self, const std::shared_ptr<const remote_context>& context,
               const remote_watcher_config& config) {
  self->set_exception_handler([self](std::exception_ptr& thrown) {
    drop(self);
    return failure_of(thrown);
  });
  self->set_exit_handler([self](const caf::exit_msg& message) {
    drop(self);
    self->quit(message.reason);
  });
  auto& state = self->state;
  state.context = context;
  state.face = config.face;
  state.number = config.number;
  state.client.user.set(config.user);
  state.interest = config.interest;
  state.flow.emplace(config.interest, context->flow);
  state.progress_interval = config.progress_interval;
  if (state.progress_interval.count() > 0)
    start_progress_interval(self);
  cursor_output out;
  state.position.resume(config.start_revision, out);
  carry_out(self, out);
  return {
    [=](const watch_events& events) {
      cursor_output out;
      self->state.position.on_live(events, out, self->state.context->kept);
      carry_out(self, out);
    },
    [=](const history_part& part) {
      cursor_output out;
      self->state.position.on_history(part.request, part.events, part.last, part.error, part.floor,
                                      out);
      carry_out(self, out);
    },
    [=](const watches_registered& done) {
      auto& state = self->state;
      cursor_output out;
      state.position.on_registered(done.published, done.floor, out);
      if (!out.ended && !std::exchange(state.started, true))
        post(self, started_v1{done.published});
      carry_out(self, out);
    },
    [=](const credit_v1& credit) { on_credit(self, credit); },
    [=](const tick&) { check_budget(self); },
    [=](progress_timeout) { on_progress_timeout(self); },
    [=](const progress_point& point) { on_progress_point(self, point.published); },
  };
}

} // namespace

void remote_context::use_budget(std::shared_ptr<output_budget> shared) {
  budget = std::move(shared);
  total_bytes = budget->limit() / 2;
  flow.window_bytes = std::min(flow.window_bytes, budget->limit() / 8);
  least_window_bytes = std::min(least_window_bytes, budget->limit() / 4096);
}

remote_watcher_actor spawn_remote_watcher(caf::actor_system& system,
                                          std::shared_ptr<const remote_context> context,
                                          remote_watcher_config config) {
  return system.spawn(remote_watcher, std::move(context), std::move(config));
}

} // namespace troupe::watch
