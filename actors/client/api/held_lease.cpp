#include "actors/client/api/running_call.hpp"

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <troupe/client.hpp>
#include <utility>

namespace troupe {

namespace clients {

/// The state behind `kv::lease` and the handles that derive from it, from the start of the request.
class held_lease {
public:
  held_lease(std::shared_ptr<client_runtime> runtime, hold_request request)
      : runtime_{std::move(runtime)}, id_{runtime_->new_id()},
        adopts_{request.what == hold_request::kind::lease && request.lease != lease_id{}} {
    runtime_->hold(id_, std::move(request),
                   {.on_acquired =
                      [state = state_](const kv::granted&, const hold_result& place) {
                        const std::scoped_lock lock{state->mutex};
                        if (state->end)
                          return;
                        state->place = place;
                        state->ready.set();
                      },
                    .on_extended =
                      [state = state_](time_point valid_until) {
                        const std::scoped_lock lock{state->mutex};
                        state->valid_until = valid_until;
                      },
                    .on_end =
                      [state = state_](const kv::error& reason, bool contended) {
                        const std::scoped_lock lock{state->mutex};
                        state->contended = contended && !state->end;
                        if (state->mark_ended(reason))
                          state->lost.set();
                        state->ready.set();
                      }});
  }

  ~held_lease() {
    state_->lost.close();
    if (adopts_)
      detach();
    if (!alive())
      return;
    const auto released = std::make_shared<completion_signal>();
    runtime_->abandon(id_, place().release, [released](const auto&) { released->set(); });
    released->wait(kv::forever);
  }

  held_lease(const held_lease&) = delete;
  held_lease& operator=(const held_lease&) = delete;

  /// Set when the request has succeeded or failed.
  std::shared_ptr<completion_signal> ready() const {
    return {state_, &state_->ready};
  }

  /// Ends a request that has not succeeded yet. It is ready once it has left its queue.
  void cancel() {
    const std::scoped_lock lock{state_->mutex};
    if (state_->place || !state_->mark_ended(canceled_call()))
      return;
    if (adopts_) {
      runtime_->cancel(id_);
      state_->ready.set();
    } else {
      runtime_->abandon(id_, {}, [ready = ready()](const auto&) { ready->set(); });
    }
  }

  /// Returns why a request that is ready has failed. Otherwise the caller now owns the lease.
  std::optional<kv::error> take(bool* is_contended) {
    adopts_ = false;
    const std::scoped_lock lock{state_->mutex};
    if (is_contended != nullptr)
      *is_contended = state_->contended;
    return state_->place ? std::nullopt : state_->end;
  }

  const hold_result& place() const {
    return *state_->place;
  }

  const std::shared_ptr<client_runtime>& runtime() const {
    return runtime_;
  }

  bool alive() {
    const std::scoped_lock lock{state_->mutex};
    // After a pause of the process, the loop may not have noticed yet. A late renewal must not keep
    // a lock that the caller considers lost.
    if (!state_->end && runtime_->now() >= state_->valid_until) {
      runtime_->cancel(id_);
      state_->mark_ended(lease_not_renewed());
      state_->lost.set();
    }
    return !state_->end;
  }

  bool wait_until_lost(std::chrono::milliseconds timeout, const std::stop_token& stop) {
    {
      std::unique_lock lock{state_->mutex};
      state_->changed.wait_for(lock, stop, bounded(timeout),
                               [&] { return state_->end.has_value(); });
    }
    return !alive();
  }

  void on_lost(std::function<void(const kv::error&)> callback) {
    state_->lost.notify(
      [state = state_, callback = std::move(callback)] { callback(*state->end); });
  }

  kv::future<kv::done> release(const kv::call_options& options) {
    return begin_call<kv::done>(runtime_, options.stop, [&](operation_id, auto done) {
      give_up();
      runtime_->release(id_, place().release, std::move(done), options.timeout);
    });
  }

  void detach() {
    if (give_up())
      runtime_->detach(id_);
  }

  /// Runs the holder's last request, and then releases the lease whatever the outcome.
  template <class Request>
  kv::future<typename Request::result> finish(Request request, const kv::call_options& options) {
    return begin_call<typename Request::result>(
      runtime_, options.stop,
      [&](operation_id id, auto done) {
        give_up();
        runtime_->finish(id, id_, std::move(request), std::move(done), options.timeout);
      },
      [runtime = runtime_, held = id_] { runtime->abandon(held, {}, [](const auto&) {}); });
  }

private:
  /// Shared with the callbacks, which may outlive this object.
  struct shared_state {
    /// Returns false if it had ended already. The caller holds the mutex.
    bool mark_ended(const kv::error& reason) {
      if (end)
        return false;
      end = reason;
      changed.notify_all();
      return true;
    }

    completion_signal ready, lost;
    std::mutex mutex;
    std::condition_variable_any changed;
    /// These two are constant once they are set.
    std::optional<hold_result> place;
    std::optional<kv::error> end;
    time_point valid_until;
    bool contended = false;
  };

  /// Ends the hold without a report of its loss. Returns false if it had ended already.
  bool give_up() {
    const std::scoped_lock lock{state_->mutex};
    return state_->mark_ended(canceled_call());
  }

  std::shared_ptr<client_runtime> runtime_;
  operation_id id_;
  /// Until the caller has the handle, an existing lease is not revoked.
  std::atomic<bool> adopts_;
  std::shared_ptr<shared_state> state_ = std::make_shared<shared_state>();
};

} // namespace clients

namespace kv {

lease::lease(std::shared_ptr<clients::held_lease> state) : state_{std::move(state)} {}

clients::held_lease& lease::state() const {
  return *clients::checked(state_);
}

lease_id lease::id() const {
  return state().place().lease;
}

bool lease::alive() const {
  return state_ != nullptr && state_->alive();
}

bool lease::wait_until_lost(std::chrono::milliseconds timeout, const std::stop_token& stop) const {
  return state_ == nullptr || state_->wait_until_lost(timeout, stop);
}

void lease::on_lost(std::function<void(const error&)> callback) const {
  state().on_lost(std::move(callback));
}

future<done> lease::async_release(const call_options& options) {
  return state().release(options);
}

void lease::detach() {
  state().detach();
}

held_lock::held_lock(std::shared_ptr<clients::held_lease> state) : lease{std::move(state)} {}

const std::string& held_lock::key() const {
  return state().place().key;
}

std::int64_t held_lock::fencing_token() const {
  return state().place().fencing_token;
}

condition held_lock::guard() const {
  return state().place().guard();
}

future<done> held_lock::async_proclaim(std::string value, const call_options& options) {
  return clients::begin_request(state().runtime(), kv::proclaim{state().place(), std::move(value)},
                                options);
}

future<bool> held_barrier::async_leave(std::chrono::milliseconds max_wait,
                                       const call_options& options) {
  return state().finish(leave_barrier{state().place(), max_wait}, options);
}

const entry& held_item::item() const {
  return state().place().item;
}

future<done> held_item::async_acknowledge(std::vector<operation> writes,
                                          const call_options& options) {
  return state().finish(kv::acknowledge{state().place().claim(), std::move(writes)}, options);
}

} // namespace kv

template <class Request>
kv::future<typename Request::handle> client::start_hold(const Request& request,
                                                        const kv::call_options& options,
                                                        bool* is_contended) const {
  using handle = Request::handle;
  if (options.stop.stop_requested())
    return clients::canceled_future<handle>();
  clients::hold_request wanted{request};
  wanted.timeout = options.timeout;
  const auto held =
    std::make_shared<clients::held_lease>(clients::checked(runtime_), std::move(wanted));
  // The call keeps no reference to a handle that it has returned, so that destroying that releases.
  return clients::make_future<handle>(
    held->ready(), options.stop,
    [weak = std::weak_ptr{held}] {
      if (const auto pending = weak.lock())
        pending->cancel();
    },
    [held = held, is_contended] mutable -> kv::expected<handle> {
      if (auto failure = held->take(is_contended))
        return std::unexpected{*std::move(failure)};
      return handle{std::move(held)};
    });
}

#define TROUPE_INSTANTIATE(name)                                                                   \
  template kv::future<kv::name::handle> client::start_hold(const kv::name&,                        \
                                                           const kv::call_options&, bool*) const
TROUPE_INSTANTIATE(grant);
TROUPE_INSTANTIATE(lock);
TROUPE_INSTANTIATE(campaign);
TROUPE_INSTANTIATE(semaphore);
TROUPE_INSTANTIATE(read_lock);
TROUPE_INSTANTIATE(write_lock);
TROUPE_INSTANTIATE(enter_barrier);
TROUPE_INSTANTIATE(claim);
#undef TROUPE_INSTANTIATE

kv::lease client::grant(std::chrono::seconds ttl, const kv::call_options& options) const {
  return call(kv::grant{ttl}, options);
}

kv::lease client::adopt(lease_id lease, const kv::call_options& options) const {
  if (lease == lease_id{})
    throw kv::error{kv::error_code::invalid_argument, "0 is not the id of a lease"};
  return call(kv::grant{.lease = lease}, options);
}

kv::held_lock client::lock(std::string name, std::chrono::seconds ttl,
                           const kv::call_options& options) const {
  return call(kv::lock{std::move(name), ttl}, options);
}

std::optional<kv::held_lock> client::try_lock(std::string name, std::chrono::milliseconds max_wait,
                                              std::chrono::seconds ttl,
                                              const kv::call_options& options) const {
  return try_acquire(kv::lock{std::move(name), ttl}, max_wait, options);
}

kv::held_lock client::campaign(std::string name, std::string value, std::chrono::seconds ttl,
                               const kv::call_options& options) const {
  return call(kv::campaign{std::move(name), std::move(value), ttl}, options);
}

} // namespace troupe
