#include "actors/client/api/cache_impl.hpp"
#include "actors/client/api/running_call.hpp"
#include "actors/runtime/callbacks/callback_queue.hpp"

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

} // namespace

cache::cache(const client& store, kv::key_range keys, const cache_options& options,
             const kv::call_options& loading)
    : impl_{std::make_shared<impl>(store, std::move(keys), options)} {
  const auto& state = impl_->state;
  impl_->runtime->subscribe(
    impl_->id,
    clients::cache_follow{impl_->keys, options.max_bytes,
                          [state](kv::changes&& next) { return state->apply(std::move(next)); }},
    {.on_started = [] {}, .on_end = [state](const kv::error& reason) { state->end(reason); }},
    loading.timeout);
  if (!state->wait_for({}, kv::forever, loading.stop))
    throw clients::canceled_call();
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

bool cache::wait_for(std::int64_t wanted, std::chrono::milliseconds timeout,
                     const std::stop_token& stop) const {
  return clients::checked(impl_)->wait_for({.revision = wanted}, timeout, stop);
}

std::int64_t cache::sync(const kv::call_options& options) const {
  const auto before = clients::checked(impl_)->state->current();
  const auto newest =
    clients::begin_request(impl_->runtime, kv::range{.keys = impl_->keys.key, .count_only = true},
                           options)
      .get()
      .revision;
  // If the cluster was restored, the keys have to be reloaded first.
  const auto generation = before.generation + (newest < before.revision ? 1 : 0);
  if (impl_->wait_for({generation, newest}, options.timeout.value_or(impl_->runtime->timeout()),
                      options.stop))
    return revision();
  if (options.stop.stop_requested())
    throw clients::canceled_call();
  throw kv::error{kv::error_code::timeout,
                  "timed out waiting for the cache to reach revision " + std::to_string(newest)};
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

} // namespace troupe
