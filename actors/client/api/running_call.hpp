#pragma once

#include "actors/client/api/client_runtime.hpp"
#include "actors/client/api/completion_signal.hpp"

#include <atomic>
#include <troupe/future.hpp>

namespace troupe::clients {

inline kv::error canceled_call(kv::outcome outcome = kv::outcome::not_executed) {
  return kv::error{kv::error_code::canceled, "the call was canceled", outcome};
}

/// What a `kv::future` owns. The event loop shares only the signal, so `Cancel` and `Take` may own
/// the runtime. `Cancel` is thread-safe, never blocks, and leads to the signal within a second.
template <class Result, class Cancel, class Take>
class running_call final : public pending_result<Result> {
public:
  running_call(std::shared_ptr<completion_signal> ready, const std::stop_token& stop, Cancel cancel,
               Take take)
      : ready_{std::move(ready)}, cancel_{std::move(cancel)}, take_{std::move(take)},
        on_stop_{stop, stopper{this}} {}

  ~running_call() override {
    ready_->close();
    cancel();
    ready_->wait(kv::forever);
  }

  bool wait(std::chrono::milliseconds timeout) override {
    return ready_->wait(timeout);
  }

  void notify(std::move_only_function<void()> on_ready) override {
    // The callback may destroy this object before `notify` has returned.
    std::shared_ptr {
      ready_
    } -> notify(std::move(on_ready));
  }

  void cancel() override {
    if (!ready_->wait({}))
      cancel_();
  }

  kv::expected<Result> take() override {
    return take_();
  }

private:
  struct stopper {
    void operator()() const {
      call->cancel();
    }

    running_call* call;
  };

  std::shared_ptr<completion_signal> ready_;
  Cancel cancel_;
  Take take_;
  std::stop_callback<stopper> on_stop_;
};

template <class Result, class Cancel, class Take>
kv::future<Result> make_future(std::shared_ptr<completion_signal> ready,
                               const std::stop_token& stop, Cancel cancel, Take take) {
  return kv::future<Result>{std::make_unique<running_call<Result, Cancel, Take>>(
    std::move(ready), stop, std::move(cancel), std::move(take))};
}

/// Returns the future of a call that was stopped before it began.
template <class Result>
kv::future<Result> canceled_future() {
  auto ready = std::make_shared<completion_signal>();
  ready->set();
  return make_future<Result>(
    std::move(ready), {}, [] {}, [] { return std::unexpected{canceled_call()}; });
}

/// The outcome of a call: its completion or its cancellation, whichever comes first.
template <class Result>
struct call_outcome : completion_signal {
  void complete(result_or_error<Result>&& first) {
    if (is_claimed.test_and_set())
      return;
    outcome = std::move(first);
    set();
  }

  std::atomic_flag is_claimed;
  result_or_error<Result> outcome;
};

/// Calls `begin(id, completion)`, and returns the future of that operation of the runtime.
/// Canceling it also calls `on_cancel`, if that is set.
template <class Result>
kv::future<Result> begin_call(const std::shared_ptr<client_runtime>& runtime,
                              const std::stop_token& stop,
                              const std::function<void(operation_id, completion<Result>)>& begin,
                              std::function<void()> on_cancel = {}) {
  if (stop.stop_requested())
    return canceled_future<Result>();
  const auto id = runtime->new_id();
  auto state = std::make_shared<call_outcome<Result>>();
  auto* call = state.get();
  begin(id, [state](result_or_error<Result>&& outcome) { state->complete(std::move(outcome)); });
  return make_future<Result>(
    std::move(state), stop,
    [runtime, id, call, on_cancel = std::move(on_cancel)] {
      runtime->cancel(id);
      if (on_cancel)
        on_cancel();
      call->complete(canceled_call(kv::outcome::unknown));
    },
    [call] -> kv::expected<Result> {
      if (auto* failure = std::get_if<kv::error>(&call->outcome))
        return std::unexpected{std::move(*failure)};
      return std::get<Result>(std::move(call->outcome));
    });
}

/// Starts a request of requests.hpp.
template <class Request>
kv::future<typename Request::result> begin_request(const std::shared_ptr<client_runtime>& runtime,
                                                   Request request,
                                                   const kv::call_options& options) {
  return begin_call<typename Request::result>(
    runtime, options.stop, [&](operation_id id, auto done) {
      runtime->call(id, std::move(request), std::move(done), options.timeout);
    });
}

} // namespace troupe::clients
