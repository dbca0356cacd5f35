#pragma once

#include <chrono>
#include <coroutine>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <troupe/error.hpp>
#include <utility>

namespace troupe {

namespace kv {

template <class Result>
using expected = std::expected<Result, error>;

/// The last argument of any call: `store.get("mode", {.stop = token, .timeout = 1s})`.
struct call_options {
  /// Ends the call with `error_code::canceled`. A write that has been sent may still be applied. A
  /// lock or campaign that is still waiting leaves its queue.
  std::stop_token stop = {};
  /// Replaces `client_options::timeout`. It also limits the request's `max_wait`, if it has one.
  std::optional<std::chrono::milliseconds> timeout = {};
};

} // namespace kv

namespace clients {

/// The library's side of a `kv::future`.
template <class Result>
class pending_result {
public:
  virtual ~pending_result() = default;
  virtual bool wait(std::chrono::milliseconds timeout) = 0;
  virtual void notify(std::move_only_function<void()> on_ready) = 0;
  virtual void cancel() = 0;
  virtual kv::expected<Result> take() = 0;
};

} // namespace clients

namespace kv {

/// A call in progress. Take its result once: with `get`, `result`, `then` or `co_await`. Destroying
/// the future before that cancels the call, and releases what it has acquired. Not thread-safe.
template <class Result>
class [[nodiscard]] future {
public:
  explicit future(std::unique_ptr<clients::pending_result<Result>> call) : call_{std::move(call)} {}

  /// Waits for the result. @throws error
  Result get() {
    auto outcome = result();
    if (!outcome)
      throw error{std::move(outcome.error())};
    return *std::move(outcome);
  }

  /// The same, but returns the error.
  expected<Result> result() {
    pending().wait(std::chrono::milliseconds::max());
    return std::exchange(call_, nullptr)->take();
  }

  /// Returns whether the result is ready, after waiting at most `timeout`.
  bool wait_for(std::chrono::milliseconds timeout) const {
    return pending().wait(timeout);
  }

  /// Calls `on_result` exactly once, on a callback thread, even if the client is destroyed first.
  /// The process does not wait for it when it exits.
  void then(std::move_only_function<void(expected<Result>)> on_result) {
    if (!on_result)
      throw error{error_code::invalid_argument, "the callback is empty"};
    auto& call = pending();
    call.notify([owned = std::move(call_), on_result = std::move(on_result)] mutable {
      on_result(owned->take());
    });
  }

  /// Has the effect of `call_options::stop`.
  void cancel() {
    pending().cancel();
  }

  /// `co_await` yields what `get` would. If the coroutine has to wait, it continues on a callback
  /// thread.
  bool await_ready() const {
    return wait_for({});
  }

  void await_suspend(std::coroutine_handle<> waiter) {
    pending().notify(waiter);
  }

  Result await_resume() {
    return get();
  }

private:
  clients::pending_result<Result>& pending() const {
    if (call_ == nullptr)
      throw error{error_code::invalid_argument, "this future has been used or moved from"};
    return *call_;
  }

  std::unique_ptr<clients::pending_result<Result>> call_;
};

} // namespace kv

} // namespace troupe
