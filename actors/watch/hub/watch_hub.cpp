#include "actors/watch/hub/watch_hub.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "actors/scheduler/opt_in.hpp"
#include "actors/watch/watcher/job_train.hpp"

#include <algorithm>
#include <caf/actor_addr.hpp>
#include <caf/actor_cast.hpp>
#include <caf/make_counted.hpp>
#include <caf/scoped_execution_unit.hpp>
#include <caf/send.hpp>
#include <cstddef>
#include <utility>

namespace troupe::watch {

namespace {

/// Watchers per scheduler job: enough to make queueing it cheap, few enough that the next job waits
/// under a millisecond and that four workers can share a full slice.
constexpr std::size_t train_length = 250;

/// The watchers of a large fan-out do not fit the CPU's cache, so each is fetched this many ahead.
constexpr std::ptrdiff_t prefetch_distance = 3;

// Always inlined, because g++ may drop the call to a function that has no other effect.
[[gnu::always_inline]] inline void prefetch(const watcher_face& watcher) {
  const auto* first =
    reinterpret_cast<const char*>(caf::actor_cast<caf::actor_control_block*>(watcher));
  for (std::size_t i = 0; i < max_watcher_bytes; i += CAF_CACHE_LINE_SIZE)
    __builtin_prefetch(first + i, 1);
}

hub_pending pending_of(const publish& news) {
  hub_pending result{.first = news.first, .last = news.last, .term = news.term};
  if (news.events)
    result.events = std::move(*news.events);
  return result;
}

} // namespace

/// When the last train of a slice and the last of its deliveries have let go of it, the hub goes
/// on. The hub must not outlive the scheduler's workers (a hidden actor would): what their end
/// finds in the queue lets go under the lock that sending takes.
class slice_end {
public:
  explicit slice_end(const hub_actor& hub) : hub_(caf::actor_cast<caf::actor_addr>(hub)) {}

  slice_end(const slice_end&) = delete;
  slice_end& operator=(const slice_end&) = delete;

  ~slice_end() {
    if (auto hub = caf::actor_cast<hub_actor>(hub_))
      hub->enqueue(nullptr, caf::make_message_id(), caf::make_message(tick{}), nullptr);
  }

private:
  /// The hub holds on to the end of its slice.
  caf::actor_addr hub_;
};

hub_host::hub_host(std::int64_t published, history_actor history, metrics::meter meter,
                   hub_limits limits)
    : core(published, limits), history(std::move(history)), meter(std::move(meter)) {}

/// One message for all of a wake-up: what it holds is counted, not copied.
void hub_host::wake(const hub_core<watcher_face>::output& out, caf::execution_unit& where) {
  caf::intrusive_ptr<job_train> train;
  std::size_t aboard = 0;
  const auto* next = out.watchers.data();
  const auto* const end = next + out.watchers.size();
  for (const auto& [what, watchers] : out.wake_ups) {
    const auto message = caf::make_message(what);
    for (std::size_t i = 0; i < watchers; ++i) {
      if (!train)
        train = caf::make_counted<job_train>(where.system(), slice);
      if (end - next > prefetch_distance)
        prefetch(*next[prefetch_distance]);
      train->send(caf::actor_cast<caf::abstract_actor*>(**next++), message);
      if (++aboard % train_length == 0)
        std::exchange(train, nullptr)->leave(where);
    }
  }
  if (train)
    train->leave(where);
}

void hub_host::answer(const ask_progress& question, std::int64_t sent, hub_actor::pointer self) {
  const progress_point point{question.request, sent, core.term()};
  const auto& listener = question.reply_to;
  if (!listener)
    return followers.report(sent, self->clock().now(), [&](const caf::actor_addr& follower) {
      caf::anon_send(caf::actor_cast<progress_listener>(follower), point);
    });
  caf::anon_send(listener, point);
  if (question.requested)
    followers.add(listener.id(), listener.address(), sent, self->clock().now());
}

void hub_host::carry_out(hub_core<watcher_face>::output&& out, hub_actor::pointer self) {
  if (!slice && (out.wants_tick || !out.wake_ups.empty()))
    slice = std::make_shared<slice_end>(hub_actor{self});
  // Not the current context: run inline, the hub would fill the scheduler of the peer system.
  caf::scoped_execution_unit home{&self->home_system()};
  for (; out.progress_answers > 0; --out.progress_answers, questions.pop_front())
    answer(questions.front(), out.progress, self);
  wake(out, home);
  if (followers.needs_round(core.published())) {
    if (const auto pause = followers.schedule_round(self->clock().now()); pause.count() > 0)
      caf::delayed_anon_send(hub_actor{self}, pause, ask_progress{});
    else
      caf::anon_send(hub_actor{self}, ask_progress{});
  }
  if (out.to_fill)
    // Whoever catches up waits behind whoever is up to date.
    caf::anon_send<caf::message_priority::high>(
      history, fill_previous{out.to_fill->request, std::move(out.to_fill->batch),
                             std::move(out.to_fill->which), hub_actor{self}});
  if (out.wants_tick)
    slice.reset();
  meter->watches.pending_events.set(static_cast<std::int64_t>(core.waiting_events()));
}

void hub_host::enroll(const register_watches& wanted) {
  const auto after =
    std::max(core.published(), acknowledged_revision ? acknowledged_revision() : 0);
  for (const auto& watch : wanted.watches)
    core.add(watch.interest, watch.watcher, after);
  caf::anon_send(wanted.reply_to, watches_registered{after, core.floor(), core.term()});
}

void hub_host::enroll_early() {
  const auto dropped = std::exchange(dropped_early, {});
  auto waiting = std::exchange(early, {});
  for (std::size_t i = 0; i < waiting.size(); ++i) {
    std::erase_if(waiting[i].watches, [&](const watch_registration& x) {
      const auto found = dropped.find(x.watcher.id());
      return found != dropped.end() && i < found->second;
    });
    enroll(waiting[i]);
  }
}

hub_actor::behavior_type hub_behavior(hub_actor::stateful_pointer<hub_state> self,
                                      const std::shared_ptr<hub_host>& host) {
  self->set_exception_handler(failure_of);
  inlining::set_class(self, inlining::actor_class::client);
  self->state.host = host;
  using output = hub_core<watcher_face>::output;
  return {
    [=](const publish& news) {
      auto& host = *self->state.host;
      output out;
      if (news.lost)
        host.core.on_loss(news.last, out);
      else
        host.core.on_publish(pending_of(news), news.floor, out);
      host.carry_out(std::move(out), self);
      if (news.caught_up && !std::exchange(host.caught_up, true))
        host.enroll_early();
    },
    [=](const register_watches& wanted) {
      auto& host = *self->state.host;
      if (host.caught_up)
        host.enroll(wanted);
      else
        host.early.push_back(wanted);
    },
    [=](const drop_watches& unwanted) {
      auto& host = *self->state.host;
      auto& core = host.core;
      for (const auto& watcher : unwanted.watchers) {
        core.drop(watcher.id());
        if (!host.early.empty())
          host.dropped_early[watcher.id()] = host.early.size();
      }
      caf::anon_send(unwanted.reply_to, watches_dropped{core.published(), core.term()});
    },
    [=](const ask_progress& question) {
      if (question.requested && !question.is_released && self->state.host->defer_progress) {
        self->state.host->defer_progress(question);
        return;
      }
      output out;
      self->state.host->questions.push_back(question);
      self->state.host->core.on_progress_question(out);
      self->state.host->carry_out(std::move(out), self);
    },
    [=](const previous_filled& answer) {
      output out;
      self->state.host->core.on_previous(answer.request, out);
      self->state.host->carry_out(std::move(out), self);
    },
    [=](const tick&) {
      output out;
      self->state.host->core.on_tick(out);
      self->state.host->carry_out(std::move(out), self);
    },
  };
}

} // namespace troupe::watch
