#include "actors/client/api/blocking_call.hpp"

#include <condition_variable>
#include <mutex>
#include <optional>
#include <troupe/client.hpp>
#include <utility>

namespace troupe {

namespace clients {

/// The state behind `kv::lease` and the handles that derive from it.
class held_lease {
public:
  /// Waits until the request is acquired. If it still has to wait after `max_wait`, returns null if
  /// `is_try` is set.
  /// @throws kv::error
  static std::shared_ptr<held_lease> acquire(const std::shared_ptr<client_runtime>& runtime,
                                             hold_request request, bool is_try = false) {
    const auto id = checked(runtime)->new_id();
    const auto state = std::make_shared<shared_state>();
    runtime->hold(id, std::move(request),
                  {.on_acquired =
                     [state](const kv::granted& lease, const hold_result& place) {
                       const std::scoped_lock lock{state->mutex};
                       state->place = place;
                       state->place->lease = lease.id;
                       state->changed.notify_all();
                     },
                   .on_extended =
                     [state](time_point valid_until) {
                       const std::scoped_lock lock{state->mutex};
                       state->valid_until = valid_until;
                     },
                   .on_end =
                     [state](const kv::error& reason, bool contended) {
                       const std::scoped_lock lock{state->mutex};
                       state->end = reason;
                       state->contended = contended;
                       state->changed.notify_all();
                     }});
    std::unique_lock lock{state->mutex};
    state->changed.wait(lock, [&] { return state->place || state->end; });
    if (state->place)
      return std::shared_ptr<held_lease>{new held_lease{runtime, id, state}};
    if (state->contended && is_try)
      return nullptr;
    throw kv::error{*state->end};
  }

  ~held_lease() {
    if (alive())
      wait_for_result<kv::done>(
        [&](completion<kv::done> done) { runtime_->abandon(id_, place().lease, std::move(done)); });
  }

  held_lease(const held_lease&) = delete;
  held_lease& operator=(const held_lease&) = delete;

  const hold_result& place() const {
    return *state_->place;
  }

  client_runtime& runtime() const {
    return *runtime_;
  }

  bool alive() {
    const std::scoped_lock lock{state_->mutex};
    // After a pause of the process, the loop may not have noticed yet. A late renewal must not keep
    // a lock that the caller considers lost.
    if (!state_->end && runtime_->now() >= state_->valid_until) {
      runtime_->cancel(id_);
      mark_ended();
    }
    return !state_->end;
  }

  bool wait_until_lost(std::chrono::milliseconds timeout) {
    {
      std::unique_lock lock{state_->mutex};
      state_->changed.wait_for(lock, bounded(timeout), [&] { return state_->end.has_value(); });
    }
    return !alive();
  }

  void release() {
    {
      const std::scoped_lock lock{state_->mutex};
      mark_ended();
    }
    wait_for_result<kv::done>(
      [&](completion<kv::done> done) { runtime_->release(id_, place().lease, std::move(done)); });
  }

  /// Runs the holder's last request, and then releases the lease whatever the outcome.
  template <class Request>
  typename Request::result finish(Request request) {
    {
      const std::scoped_lock lock{state_->mutex};
      mark_ended();
    }
    using result = typename Request::result;
    return wait_for_result<result>(
      [&](completion<result> done) { runtime_->finish(id_, std::move(request), std::move(done)); });
  }

private:
  /// Shared with the callbacks, which may outlive this object.
  struct shared_state {
    std::mutex mutex;
    std::condition_variable changed;
    /// Constant once it is set.
    std::optional<hold_result> place;
    time_point valid_until;
    std::optional<kv::error> end;
    bool contended = false;
  };

  held_lease(std::shared_ptr<client_runtime> runtime, operation_id id,
             std::shared_ptr<shared_state> state)
      : runtime_{std::move(runtime)}, id_{id}, state_{std::move(state)} {}

  /// The caller holds the mutex.
  void mark_ended() {
    state_->end.emplace(kv::error_code::canceled);
    state_->changed.notify_all();
  }

  std::shared_ptr<client_runtime> runtime_;
  operation_id id_;
  std::shared_ptr<shared_state> state_;
};

} // namespace clients

namespace kv {

namespace {

void throw_if_moved_from(const lease& handle) {
  static_cast<void>(handle.id());
}

} // namespace

lease::lease(std::shared_ptr<clients::held_lease> state) : state_{std::move(state)} {}

lease_id lease::id() const {
  return clients::checked(state_)->place().lease;
}

bool lease::alive() const {
  return state_ != nullptr && state_->alive();
}

bool lease::wait_until_lost(std::chrono::milliseconds timeout) const {
  return state_ == nullptr || state_->wait_until_lost(timeout);
}

void lease::release() {
  if (state_ != nullptr)
    state_->release();
}

held_lock::held_lock(std::shared_ptr<clients::held_lease> state) : lease{std::move(state)} {}

const std::string& held_lock::key() const {
  throw_if_moved_from(*this);
  return state().place().key;
}

std::int64_t held_lock::fencing_token() const {
  throw_if_moved_from(*this);
  return state().place().fencing_token;
}

condition held_lock::guard() const {
  throw_if_moved_from(*this);
  return state().place().guard();
}

void held_lock::proclaim(std::string value) {
  throw_if_moved_from(*this);
  clients::call_and_wait(state().runtime(), kv::proclaim{state().place(), std::move(value)});
}

bool held_barrier::leave(std::chrono::milliseconds max_wait) {
  throw_if_moved_from(*this);
  return state().finish(leave_barrier{state().place(), max_wait});
}

const entry& held_item::item() const {
  throw_if_moved_from(*this);
  return state().place().item;
}

void held_item::acknowledge(std::vector<operation> writes) {
  throw_if_moved_from(*this);
  state().finish(kv::acknowledge{state().place().claim(), std::move(writes)});
}

} // namespace kv

template <class Request>
std::optional<typename Request::handle> client::hold(const Request& request, bool is_try) const {
  if (auto held = clients::held_lease::acquire(runtime_, request, is_try))
    return typename Request::handle{std::move(held)};
  return std::nullopt;
}

template std::optional<kv::held_lock> client::hold(const kv::semaphore&, bool) const;
template std::optional<kv::held_lock> client::hold(const kv::read_lock&, bool) const;
template std::optional<kv::held_lock> client::hold(const kv::write_lock&, bool) const;
template std::optional<kv::held_barrier> client::hold(const kv::enter_barrier&, bool) const;
template std::optional<kv::held_item> client::hold(const kv::claim&, bool) const;

kv::lease client::grant(std::chrono::seconds ttl) const {
  return kv::lease{clients::held_lease::acquire(runtime_, kv::grant{ttl})};
}

kv::held_lock client::lock(std::string name, std::chrono::seconds ttl) const {
  return try_lock(std::move(name), kv::forever, ttl).value();
}

std::optional<kv::held_lock> client::try_lock(std::string name, std::chrono::milliseconds max_wait,
                                              std::chrono::seconds ttl) const {
  if (auto held =
        clients::held_lease::acquire(runtime_, kv::lock{std::move(name), ttl, max_wait}, true))
    return kv::held_lock{std::move(held)};
  return std::nullopt;
}

kv::held_lock client::campaign(std::string name, std::string value,
                               std::chrono::seconds ttl) const {
  return kv::held_lock{
    clients::held_lease::acquire(runtime_, kv::campaign{std::move(name), std::move(value), ttl})};
}

} // namespace troupe
