#include "actors/client/api/client_runtime.hpp"

#include <condition_variable>
#include <mutex>
#include <optional>
#include <troupe/client.hpp>
#include <utility>

namespace troupe {

namespace clients {

/// Hands the updates of a subscription from the event loop to a waiting thread, one at a time.
template <class Update>
class update_slot {
public:
  template <class Request>
  update_slot(std::shared_ptr<client_runtime> runtime, const Request& request)
      : runtime_{std::move(runtime)}, id_{runtime_->new_id()} {
    runtime_->subscribe(
      id_, request,
      {.on_started = [state = state_] { state->change([&] { state->started = true; }); },
       .on_update =
         [state = state_](Update&& update) {
           state->change([&] {
             if (!state->end)
               state->update = std::move(update);
           });
         },
       .on_end = [state = state_](
                   const kv::error& reason) { state->change([&] { state->end = reason; }); }});
    std::unique_lock lock{state_->mutex};
    state_->changed.wait(lock, [&] { return state_->started || state_->end; });
    if (!state_->started)
      throw kv::error{*state_->end};
  }

  ~update_slot() {
    runtime_->cancel(id_);
  }

  update_slot(const update_slot&) = delete;
  update_slot& operator=(const update_slot&) = delete;

  std::optional<Update> next(std::chrono::milliseconds timeout) {
    std::unique_lock lock{state_->mutex};
    if (!state_->changed.wait_for(lock, bounded(timeout),
                                  [&] { return state_->update || state_->end; }))
      return std::nullopt;
    if (!state_->update)
      throw kv::error{*state_->end};
    auto result = std::exchange(state_->update, std::nullopt);
    lock.unlock();
    runtime_->acknowledge(id_);
    result->subscription = {id_.value};
    return result;
  }

  void cancel() {
    runtime_->cancel(id_);
    state_->change([&] {
      state_->update.reset();
      state_->end = kv::error{kv::error_code::canceled, "the subscription was canceled"};
    });
  }

private:
  /// Shared with the callbacks, which may outlive the slot.
  struct shared_state {
    template <class Function>
    void change(Function apply) {
      const std::scoped_lock lock{mutex};
      apply();
      changed.notify_all();
    }

    std::mutex mutex;
    std::condition_variable changed;
    bool started = false;
    std::optional<Update> update;
    std::optional<kv::error> end;
  };

  std::shared_ptr<client_runtime> runtime_;
  operation_id id_;
  std::shared_ptr<shared_state> state_ = std::make_shared<shared_state>();
};

} // namespace clients

namespace kv {

template <class Update>
subscription<Update>::subscription(std::shared_ptr<clients::update_slot<Update>> slot)
    : slot_{std::move(slot)} {}

template <class Update>
Update subscription<Update>::next() {
  return clients::checked(slot_)->next(forever).value();
}

template <class Update>
std::optional<Update> subscription<Update>::next(std::chrono::milliseconds timeout) {
  return clients::checked(slot_)->next(timeout);
}

template <class Update>
void subscription<Update>::cancel() {
  clients::checked(slot_)->cancel();
}

template class subscription<changes>;
template class subscription<election_status>;
template class subscription<cluster_status>;

} // namespace kv

template <class Request>
kv::subscription<typename Request::update> client::subscribe(const Request& request) const {
  using update = typename Request::update;
  return kv::subscription<update>{
    std::make_shared<clients::update_slot<update>>(clients::checked(runtime_), request)};
}

template kv::subscription<kv::changes> client::subscribe(const kv::watch&) const;
template kv::subscription<kv::changes> client::subscribe(const kv::follow&) const;
template kv::subscription<kv::election_status> client::subscribe(const kv::observe_election&) const;
template kv::subscription<kv::cluster_status> client::subscribe(const kv::observe_cluster&) const;

kv::subscription<kv::changes> client::watch(kv::key_range keys, std::int64_t start_revision) const {
  return subscribe(kv::watch{std::move(keys), start_revision});
}

kv::subscription<kv::changes> client::follow(kv::key_range keys) const {
  return subscribe(kv::follow{std::move(keys)});
}

} // namespace troupe
