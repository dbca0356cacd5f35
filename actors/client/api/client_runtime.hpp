#pragma once

#include "actors/client/api/backend.hpp"
#include "actors/client/api/lease_holder.hpp"
#include "actors/client/api/requests.hpp"
#include "actors/client/api/update_feed.hpp"

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <troupe/client.hpp>
#include <type_traits>
#include <utility>

namespace troupe::clients {

/// Names a call, subscription or lease of one client.
using operation_id = strong_number<struct operation_id_tag>;

/// Returns the state of a public handle. @throws kv::error if the handle has been moved from.
template <class State>
const std::shared_ptr<State>& checked(const std::shared_ptr<State>& state) {
  if (state == nullptr)
    throw kv::error{kv::error_code::invalid_argument,
                    "this client, cache, subscription or lease has been moved from"};
  return state; // NOLINT(bugprone-return-const-ref-from-parameter): always a member of the handle.
}

/// What both faces of a client share: it owns the connection, and runs operations on the event
/// loop. Thread-safe. Callbacks run on the loop. They must not block or own the runtime.
class client_runtime {
public:
  client_runtime(backend parts, const client_options& options);

  /// Cancels all operations and stops the loop.
  ~client_runtime();

  client_runtime(const client_runtime&) = delete;
  client_runtime& operator=(const client_runtime&) = delete;

  /// @throws kv::error if the options are not valid.
  static client make(backend parts, const client_options& options);

  static const std::shared_ptr<client_runtime>& of(const client& store) {
    return checked(store.runtime_);
  }

  operation_id new_id() {
    return {++last_id_};
  }

  std::chrono::milliseconds timeout() const {
    return timeout_;
  }

  time_point now() const {
    return loop_->now();
  }

  /// Replaces `timeout()` for one operation.
  using own_timeout = std::optional<std::chrono::milliseconds>;

  /// Runs a request of requests.hpp.
  template <class Request>
  void call(operation_id id, Request request, completion<typename Request::result> done,
            own_timeout timeout = {}) {
    if constexpr (requires { request.max_wait; })
      request.max_wait = std::min(request.max_wait, timeout.value_or(kv::forever));
    if constexpr (requires { unary::rpc_of(request); })
      call(id, unary::rpc_of(request), std::move(done), timeout);
    else
      loop_->post([=, this, request = std::move(request), done = std::move(done)] mutable {
        if (calls_.size() >= max_calls)
          return done(
            kv::error{kv::error_code::overloaded, "the client has too many requests in progress"});
        if constexpr (std::is_same_v<Request, kv::release>) {
          if (!request.key.empty())
            request.lease = {};
          end_holds_of(request);
          start_release(request, std::move(done), timeout);
        } else {
          start_call(id, request, std::move(done), timeout);
        }
      });
  }

  /// Starts a subscription of update_feed.hpp.
  template <class Request>
  void subscribe(operation_id id, Request request, feed_handlers<typename Request::update> handlers,
                 own_timeout timeout = {}) {
    handlers.on_end = [this, id, on_end = std::move(handlers.on_end)](const kv::error& reason) {
      on_end(reason);
      feeds_.erase(id);
    };
    handlers.start_timeout = timeout;
    loop_->post([this, id, request = std::move(request), handlers = std::move(handlers)]() mutable {
      feeds_[id] = start_feed(context(), request, std::move(handlers));
    });
  }

  /// Lets a subscription deliver its next update.
  void acknowledge(operation_id id);

  /// See `update_feed::request_progress`.
  void request_progress(operation_id id);

  void hold(operation_id id, hold_request request, hold_handlers handlers);

  /// Ends a hold and releases it, with `request` if the hold has ended already.
  void release(operation_id id, kv::release request, completion<kv::done> done,
               own_timeout timeout = {});

  /// `release` for destructors: calls `done` after a second at most, and at once while an earlier
  /// revocation is overdue. The revocation continues for as long as the runtime exists.
  void abandon(operation_id id, kv::release request, completion<kv::done> done);

  /// Runs the last request of the hold `held` as the call `id`, and then abandons the hold whatever
  /// the outcome.
  template <class Request, class Result = Request::result>
  void finish(operation_id id, operation_id held, Request request, completion<Result> done,
              own_timeout timeout = {}) {
    const auto lease = request.held.lease;
    call(
      id, std::move(request),
      [this, held, lease, done = std::move(done)](const result_or_error<Result>& outcome) {
        revoke_briefly(held, {lease},
                       [done, outcome](const auto&) { done(result_or_error<Result>{outcome}); });
      },
      timeout);
  }

  /// Calls `done` once a call without a requester has been awaited long enough.
  void after_grace_period(std::function<void()> done);

  /// Ends any operation without a callback. The lease of a hold is left to expire, but a lock
  /// on an existing lease is released.
  void cancel(operation_id id);

  /// Ends a hold, and releases nothing.
  void detach(operation_id id);

private:
  /// Further calls fail as overloaded.
  static constexpr std::size_t max_calls = 100'000;
  static constexpr std::chrono::seconds grace_period{1};

  call_context context(own_timeout timeout = {}) {
    return {*connection_, timeout.value_or(timeout_)};
  }

  /// `release` on the loop.
  void revoke(operation_id id, kv::release request, completion<kv::done> done,
              own_timeout timeout = {});

  /// `abandon` on the loop.
  void revoke_briefly(operation_id id, const kv::release& request,
                      const completion<kv::done>& done);

  /// A release cannot be canceled. One with a key is repeated after `done` has reported a failure,
  /// because the key would stay for as long as its lease.
  void start_release(const kv::release& request, completion<kv::done> done = {},
                     own_timeout timeout = {});

  /// Runs `work` after `span`, on the loop.
  void run_after(std::chrono::milliseconds span, std::function<void()> work);

  /// Reports the loss of what `request` releases to its holders in this client.
  void end_holds_of(const kv::release& request);

  template <class Request>
  void start_call(operation_id id, const Request& request,
                  completion<typename Request::result> done, own_timeout timeout) {
    using result = Request::result;
    calls_[id] = start(
      context(timeout), request,
      completion<result>{[this, id, done = std::move(done)](result_or_error<result>&& outcome) {
        done(std::move(outcome));
        calls_.erase(operation_id{id});
      }});
  }

  const std::shared_ptr<event_loop> loop_;
  const std::chrono::milliseconds timeout_;
  std::atomic<std::uint64_t> last_id_ = 0;

  // Used only on the loop.
  std::unique_ptr<connection> connection_;
  std::map<operation_id, operation_ptr> calls_;
  /// Timers, and the grants of abandoned holds.
  std::map<operation_id, operation_ptr> background_;
  std::map<operation_id, feed_ptr> feeds_;
  std::map<operation_id, lease_holder> holds_;
  /// The revocations of `abandon` that have outlasted their wait.
  std::size_t overdue_revocations_ = 0;
};

} // namespace troupe::clients
