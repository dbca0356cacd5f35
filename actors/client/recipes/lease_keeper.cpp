#include "actors/client/recipes/lease_keeper.hpp"

#include "actors/client/dial/token_errors.hpp"
#include "actors/client/recipes/retry.hpp"
#include "actors/runtime/callback_scope.hpp"
#include "actors/runtime/log/log.hpp"

namespace troupe::clients {

namespace {

using renewal_handler = std::function<void(const call_status&, const wire::lease_response&)>;

/// Longer TTLs count as this, so that a point in time cannot overflow.
constexpr std::chrono::seconds max_counted_ttl = std::chrono::years{100};

class lease_renewal final : public operation {
public:
  lease_renewal(connection& to, std::int64_t lease, call_options options, renewal_handler done)
      : to_{to}, lease_{lease}, options_{std::move(options)}, done_{std::move(done)} {
    open();
  }

private:
  void open() {
    stream_ = to_.open(rpc_method::lease_keep_alive, options_,
                       {.on_message = [this](const blob& bytes) { receive(bytes); },
                        .on_end = [this](const call_status& status) { ended(status); }});
    stream_->write(connection::serialize(wire::message(lease_)));
  }

  void receive(const blob& bytes) {
    wire::lease_response response;
    if (!connection::parse(bytes, response))
      finish(connection::malformed_response());
    else if (response.lease.ttl.count() <= 0)
      finish({.code = grpc_code::not_found,
              .message = "etcdserver: requested lease not found",
              .not_executed = true});
    else
      finish({}, response);
  }

  void ended(call_status status) {
    if (status.token_expired && token_retries_++ < dial::max_token_retries) {
      open();
      return;
    }
    if (status.ok())
      status = {.code = grpc_code::unavailable,
                .message = "the server closed the lease keep-alive stream"};
    if (is_retryable(status))
      stream_->avoid_endpoint();
    finish(status);
  }

  void finish(const call_status& status, const wire::lease_response& response = {}) {
    stream_.reset();
    std::exchange(done_, {})(status, response);
  }

  connection& to_;
  std::int64_t lease_;
  call_options options_;
  renewal_handler done_;
  int token_retries_ = 0;
  connection_stream_ptr stream_;
};

class lease_keeper final : public operation {
public:
  lease_keeper(connection& to, std::int64_t lease, time_point valid_until, lease_handlers handlers)
      : to_{to}, lease_{lease},
        handlers_{std::make_shared<const lease_handlers>(std::move(handlers))},
        backoff_{to.loop()} {
    expire_at(valid_until);
    renew();
  }

private:
  void expire_at(time_point valid_until) {
    valid_until_ = valid_until;
    expiry_ = to_.loop().start_timer(valid_until, [this] {
      lose({.code = grpc_code::deadline_exceeded,
            .message = "no renewal of the lease succeeded within its TTL",
            .connection_problem = last_problem_.connection_problem,
            .tls_failure = last_problem_.tls_failure});
    });
  }

  bool may_renew() const try {
    return !handlers_->may_renew || handlers_->may_renew();
  } catch (...) {
    log::error("may_renew threw an exception", {{"error", current_exception_text()}});
    return false;
  }

  void renew_if_allowed() {
    if (may_renew())
      return renew();
    step_ = to_.loop().start_timer(to_.loop().now() + std::chrono::milliseconds{50},
                                   [this] { renew_if_allowed(); });
  }

  void renew() {
    const auto sent = to_.loop().now();
    // Half of the remaining time is left for another member, in case this one is silent.
    const auto deadline = sent + (std::max(valid_until_, sent) - sent) / 2;
    step_ = renew_lease(to_, lease_, {.deadline = deadline, .require_leader = true},
                        [this, sent](const call_status& status, const auto& response) {
                          if (status.ok())
                            renewed(response, sent);
                          else
                            failed(status);
                        });
  }

  void renewed(const wire::lease_response& response, time_point sent) {
    const std::chrono::nanoseconds ttl = std::min(response.lease.ttl, max_counted_ttl);
    last_problem_ = {};
    backoff_.reset_delay();
    expire_at(sent + ttl);
    step_ = to_.loop().start_timer(sent + ttl / 3, [this] { renew_if_allowed(); });
    if (const auto handlers = handlers_; handlers->on_renewed)
      handlers->on_renewed(response, sent + ttl);
  }

  void failed(const call_status& status) {
    if (!is_retryable(status)) {
      lose(status);
      return;
    }
    // The last attempts are too short to get as far as a TLS failure.
    if (status.tls_failure || (!status.connection_problem.empty() && !last_problem_.tls_failure))
      last_problem_ = status;
    backoff_.start([this] { renew(); });
  }

  void lose(const call_status& status) {
    step_.reset();
    expiry_.reset();
    backoff_.cancel();
    std::exchange(handlers_, {})->on_lost(status);
  }

  connection& to_;
  std::int64_t lease_;
  /// Shared, so that a handler outlives a keeper that it destroys.
  std::shared_ptr<const lease_handlers> handlers_;
  time_point valid_until_;
  /// Since the last renewal.
  call_status last_problem_;
  backoff_timer backoff_;
  operation_ptr expiry_;
  /// A renewal, or the timer for the next one.
  operation_ptr step_;
};

} // namespace

operation_ptr renew_lease(connection& to, std::int64_t lease, call_options options,
                          renewal_handler done) {
  return std::make_unique<lease_renewal>(to, lease, std::move(options), std::move(done));
}

operation_ptr keep_alive(connection& to, std::int64_t lease, time_point valid_until,
                         lease_handlers handlers) {
  return std::make_unique<lease_keeper>(to, lease, valid_until, std::move(handlers));
}

} // namespace troupe::clients
