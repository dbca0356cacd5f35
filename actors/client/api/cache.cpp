#include "actors/client/api/blocking_call.hpp"
#include "actors/client/api/cache_state.hpp"
#include "actors/runtime/callbacks/callback_queue.hpp"

#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>
#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>
#include <troupe/cache.hpp>
#include <troupe/client_actor.hpp>

namespace troupe {

namespace {

using clients::cache_state;

/// Passes a cache's updates to callbacks. It queues one task at a time.
class cache_callbacks final : public callback_queue {
public:
  cache_callbacks(std::shared_ptr<cache_state> state, kv::subscription_id id)
      : state_{std::move(state)},
        cursor_{.id = id, .reached = state_->current(), .wake = [this] { schedule(); }} {}

  void schedule() {
    post([this] {
      const auto next = state_->next(cursor_);
      if (!next)
        return;
      if (const auto* reason = std::get_if<kv::error>(&*next))
        return finish(*reason);
      on_change(std::get<kv::changes>(*next));
      schedule();
    });
  }

  std::function<void(const kv::changes&)> on_change;
  std::function<void(const kv::error&)> on_end;

private:
  void finish(const kv::error& reason) {
    close();
    if (on_end)
      on_end(reason);
  }

  void on_exception(const std::string& text) override {
    finish(kv::error{kv::error_code::canceled, "the callback threw an exception: " + text});
  }

  void on_closed() override {
    state_->forget(cursor_);
    on_change = nullptr;
    on_end = nullptr;
  }

  std::shared_ptr<cache_state> state_;
  cache_state::cursor cursor_;
};

/// The state of the actor that passes a cache's updates to one subscriber, each as a request.
class cache_notifier {
public:
  explicit cache_notifier(caf::event_based_actor* self) : self_{self} {}

  ~cache_notifier() {
    if (source)
      source->forget(cursor);
  }

  void send_next() {
    auto next = source->next(cursor);
    if (!next)
      return;
    if (const auto* reason = std::get_if<kv::error>(&*next))
      return finish(*reason);
    self_->request(subscriber, caf::infinite, std::get<kv::changes>(std::move(*next)))
      .then([this] { send_next(); },
            [this](const caf::error& failure) {
              finish(kv::error{kv::error_code::canceled, "the subscriber did not accept an update: "
                                                           + self_->system().render(failure)});
            });
  }

  std::shared_ptr<cache_state> source;
  cache_state::cursor cursor;
  caf::actor subscriber;

  static inline const char* name = "troupe.cache";

private:
  void finish(const kv::error& reason) {
    caf::anon_send(subscriber, kv::subscription_ended{cursor.id, reason});
    self_->quit();
  }

  caf::event_based_actor* self_;
};

caf::behavior notifier_behavior(caf::stateful_actor<cache_notifier>* self,
                                const std::shared_ptr<cache_state>& source,
                                const cache_state::cursor& start, const caf::actor& subscriber) {
  auto& state = self->state;
  state.source = source;
  state.subscriber = subscriber;
  state.cursor = start;
  state.cursor.wake = [handle = caf::actor{self}] { caf::anon_send(handle, caf::ok_atom::value); };
  self->monitor(subscriber);
  self->set_down_handler([self](const caf::down_msg&) { self->quit(); });
  state.send_next();
  return {[self](caf::ok_atom) { self->state.send_next(); }};
}

} // namespace

struct cache::impl {
  impl(const client& store, kv::key_range range, const cache_options& options)
      : runtime{clients::client_runtime::of(store)}, id{runtime->new_id()}, keys{std::move(range)},
        state{std::make_shared<cache_state>(keys, options)} {}

  ~impl() {
    runtime->cancel(id);
    state->end(kv::error{kv::error_code::canceled, "the cache was destroyed"});
  }

  /// A write to other keys has no event, so only a progress notification reports its revision. A
  /// server may ignore the request for one.
  bool wait_for(cache_state::position wanted, std::chrono::milliseconds timeout) const {
    using std::chrono::milliseconds;
    const auto deadline = std::chrono::steady_clock::now() + clients::bounded(timeout);
    for (milliseconds pause{0}; !state->wait_for(wanted, pause);) {
      runtime->request_progress(id);
      const auto left =
        std::chrono::ceil<milliseconds>(deadline - std::chrono::steady_clock::now());
      if (left.count() <= 0)
        return false;
      pause = std::min(left, std::clamp(2 * pause, milliseconds{20}, milliseconds{500}));
    }
    return true;
  }

  std::shared_ptr<clients::client_runtime> runtime;
  clients::operation_id id;
  kv::key_range keys;
  std::shared_ptr<cache_state> state;
};

cache::cache(const client& store, kv::key_range keys, const cache_options& options)
    : impl_{std::make_shared<impl>(store, std::move(keys), options)} {
  const auto& state = impl_->state;
  impl_->runtime->subscribe(
    impl_->id,
    clients::cache_follow{impl_->keys, options.max_bytes,
                          [state](kv::changes&& next) { return state->apply(std::move(next)); }},
    {.on_started = [] {}, .on_end = [state](const kv::error& reason) { state->end(reason); }});
  state->wait_for({}, kv::forever);
}

kv::get_result cache::get(const std::string& key, std::int64_t at_revision) const {
  auto found = list(key, at_revision);
  if (found.entries.empty())
    return {found.revision};
  return {found.revision, std::move(found.entries.front())};
}

kv::range_result cache::list(const kv::key_range& keys, std::int64_t at_revision) const {
  return clients::checked(impl_)->state->list(keys, at_revision);
}

kv::range_result cache::list() const {
  return list(clients::checked(impl_)->keys);
}

std::int64_t cache::revision() const {
  return clients::checked(impl_)->state->current().revision;
}

bool cache::wait_for(std::int64_t wanted, std::chrono::milliseconds timeout) const {
  return clients::checked(impl_)->wait_for({.revision = wanted}, timeout);
}

std::int64_t cache::sync() const {
  const auto before = clients::checked(impl_)->state->current();
  auto& runtime = *impl_->runtime;
  const auto newest =
    clients::call_and_wait(runtime, kv::range{.keys = impl_->keys.key, .count_only = true})
      .revision;
  // If the cluster was restored, the keys have to be reloaded first.
  const auto generation = before.generation + (newest < before.revision ? 1 : 0);
  if (!impl_->wait_for({generation, newest}, runtime.timeout()))
    throw kv::error{kv::error_code::timeout,
                    "timed out waiting for the cache to reach revision " + std::to_string(newest)};
  return revision();
}

cache::subscription cache::subscribe(std::function<void(const kv::changes&)> on_change,
                                     std::function<void(const kv::error&)> on_end) const {
  if (!on_change)
    throw kv::error{kv::error_code::invalid_argument, "a subscription needs an on_change callback"};
  const kv::subscription_id id{clients::checked(impl_)->runtime->new_id().value};
  const auto callbacks = std::make_shared<cache_callbacks>(impl_->state, id);
  callbacks->on_change = std::move(on_change);
  callbacks->on_end = std::move(on_end);
  subscription result;
  result.owner_ = {nullptr, [callbacks, kept = impl_](void*) { callbacks->close(); }};
  callbacks->schedule();
  return result;
}

kv::subscription_id cache::notify(const caf::actor& subscriber) const {
  if (!subscriber || subscriber.node() != subscriber.home_system().node())
    throw kv::error{kv::error_code::invalid_argument,
                    "a cache notifies only actors of this process"};
  const kv::subscription_id id{clients::checked(impl_)->runtime->new_id().value};
  subscriber.home_system().spawn(notifier_behavior, impl_->state,
                                 cache_state::cursor{id, impl_->state->current()}, subscriber);
  return id;
}

} // namespace troupe
