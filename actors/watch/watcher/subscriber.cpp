#include "actors/watch/watcher/subscriber.hpp"

#include "actors/runtime/failure/failure.hpp"

#include <algorithm>
#include <caf/actor_system.hpp>
#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <optional>
#include <utility>

namespace troupe::watch {

namespace {

struct subscriber_state {
  subscriber_state() = default;

  static inline const char* name = "watch.subscriber";

  hub_actor hub;
  history_actor history;
  std::shared_ptr<subscriber_sink> sink;
  watch_interest interest;
  cursor position;
  /// These wait for `sink_drained`: the first revision that was left out (0: none), or a read.
  std::int64_t paused_at = 0;
  std::optional<cursor_output::reading> deferred_read;
};

using subscriber_pointer = subscriber_actor::stateful_pointer<subscriber_state>;

void drop(subscriber_pointer self) {
  caf::anon_send(self->state.hub, drop_watches{{self}, {}});
}

void carry_out(subscriber_pointer self, const cursor_output& out) {
  auto& state = self->state;
  for (const auto& x : out.events)
    state.sink->deliver(x.events);
  if (out.drop)
    drop(self);
  if (out.enroll)
    caf::anon_send(state.hub, register_watches{{{state.interest, self}}, self});
  if (out.read && state.sink->must_wait(/*for_history=*/true))
    state.deferred_read = out.read;
  else if (out.read)
    caf::anon_send(state.history, read_history{.request = out.read->request,
                                               .interest = state.interest,
                                               .first = out.read->first,
                                               .last = out.read->last,
                                               .reply_to = self});
  if (out.ended) {
    state.sink->end(*out.ended);
    self->quit();
  }
}

void deliver_or_pause(subscriber_pointer self, const watch_events& events) {
  auto& state = self->state;
  cursor_output out;
  if (state.position.live() && state.sink->must_wait(/*for_history=*/false)) {
    state.paused_at = std::max(state.position.next(), events.batch->first);
    state.position.pause(out);
  } else {
    state.position.on_live(events, out);
  }
  carry_out(self, out);
}

subscriber_actor::behavior_type subscriber(subscriber_pointer self, subscriber_state initial) {
  self->state = std::move(initial);
  self->set_exception_handler([self](std::exception_ptr& thrown) {
    drop(self);
    self->state.sink->end({.error = errc::internal});
    return failure_of(thrown);
  });
  self->set_exit_handler([self](const caf::exit_msg& message) {
    drop(self);
    self->state.sink->on_exit(std::max(self->state.position.next(), self->state.paused_at));
    self->quit(message.reason);
  });
  return {
    [=](const watch_events& events) { deliver_or_pause(self, events); },
    [=](const history_part& part) {
      cursor_output out;
      self->state.position.on_history(part.request, part.events, part.last, part.error, part.floor,
                                      out);
      carry_out(self, out);
    },
    [=](const watches_registered& done) {
      cursor_output out;
      self->state.position.on_registered(done.published, done.floor, out);
      carry_out(self, out);
    },
    [=](sink_drained) {
      auto& state = self->state;
      cursor_output out;
      out.read = std::exchange(state.deferred_read, std::nullopt);
      if (state.paused_at > 0)
        state.position.resume(std::exchange(state.paused_at, 0), out);
      carry_out(self, out);
    },
  };
}

} // namespace

subscriber_actor spawn_subscriber(const hub_actor& hub, const history_actor& history,
                                  std::shared_ptr<subscriber_sink> sink, watch_interest interest,
                                  std::int64_t start_revision) {
  subscriber_state state;
  state.hub = hub;
  state.history = history;
  state.sink = std::move(sink);
  state.interest = interest;
  cursor_output registration;
  state.position.resume(start_revision, registration);
  auto actor = hub->home_system().spawn<caf::lazy_init>(subscriber, std::move(state));
  caf::anon_send(hub, register_watches{{{std::move(interest), actor}}, actor});
  return actor;
}

} // namespace troupe::watch
