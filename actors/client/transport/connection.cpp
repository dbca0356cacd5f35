#include "actors/client/transport/connection.hpp"

#include "actors/client/dial/token_errors.hpp"
#include "actors/client/transport/pending_request.hpp"
#include "actors/client/transport/retry_rules.hpp"

#include <atomic>
#include <random>
#include <stdexcept>

namespace troupe::clients {

namespace {

bool is_not_serving(const call_status& status) {
  return status.code == grpc_code::unavailable && errc_of(status.message) == errc::not_serving;
}

/// Completes where a call would be sent.
class ready_wait final : public operation, private pending_request {
public:
  ready_wait(connection_state& state, time_point deadline, wait_list::callback done)
      : pending_request{state, rpc_method::health_check, {.deadline = deadline}},
        done_{std::move(done)} {
    start();
  }

private:
  void send(channel&) override {
    end_attempt();
    deferred_ = owner().loop->start_timer(owner().loop->now(), [this] { fail({}); });
  }

  void fail(call_status status) override {
    std::exchange(done_, nullptr)(status);
  }

  wait_list::callback done_;
  operation_ptr deferred_;
};

/// A unary call. It makes another attempt only after one that was not executed, so an unknown
/// outcome is always the last.
class failover_call final : public operation, private pending_request {
public:
  failover_call(connection_state& state, rpc_method method, blob request, call_options options,
                response_handler done)
      : pending_request{state, method, std::move(options)}, request_{std::move(request)},
        done_{std::move(done)}, caller_requires_leader_{headers().require_leader} {
    // A member without a leader then refuses the call at once, and the next one is tried.
    if (can_fail_over() && !caller_requires_leader_)
      headers().require_leader = needs_leader(method, request_.view());
    start();
  }

private:
  void send(channel& to) override {
    attempt_ =
      to.call(headers(), request_, [this](const call_status& status, const blob& response) {
        end_attempt();
        if (status.ok())
          std::exchange(done_, nullptr)(status, response);
        else
          on_failure(status);
      });
  }

  void fail(call_status status) override {
    std::exchange(done_, nullptr)(status, {});
  }

  /// A write stays: its member may still execute it.
  void on_silence(const call_status& status) override {
    if (is_read_only(headers().method, request_.view()))
      on_failure(status);
  }

  void on_failure(call_status status) {
    attempt_.reset();
    if (errc_of(status.message) == errc::not_supported_for_learner && !is_pinned()
        && ++learner_refusals_ < owner().endpoints.size()) {
      leave_endpoint();
      start();
      return;
    }
    const auto from_channel = status;
    // A member that is not serving counts as unreachable.
    const bool unsent = status.not_executed || is_not_serving(status);
    const bool read_only = is_read_only(headers().method, request_.view());
    status.not_executed = unsent || read_only || is_refusal(headers().method, status);
    if (status.is_transient())
      leave_endpoint();
    const bool token_retry = expire_refused_token(status);
    if (status.not_executed && token_retry && token_retries_++ < dial::max_token_retries) {
      start();
      return;
    }
    if (!status.not_executed || !retries_unavailable(status, unsent, read_only)) {
      if (!restart_if_unprocessed(from_channel))
        fail(std::move(status));
    } else if (failures_ % owner().endpoints.size() == 0) {
      start_after_pause();
    } else {
      start();
    }
  }

  /// Returns whether `status` is an authentication error that another attempt may not get.
  bool expire_refused_token(const call_status& status) {
    if (!dial::is_token_error(status.message))
      return false;
    // A user that a certificate names has no session, and an auth change fails its writes too.
    return expire_sent_token()
           || (!has_own_token() && errc_of(status.message) == errc::auth_old_revision);
  }

  /// Counts an attempt that was not executed, and returns whether to make another.
  bool retries_unavailable(const call_status& status, bool unsent, bool read_only) {
    const bool no_leader = errc_of(status.message) == errc::no_leader;
    if (status.code != grpc_code::unavailable || is_pinned() || !(unsent || read_only || no_leader))
      return false;
    if (++failures_ == 1)
      retry_until_ = headers().deadline == time_point::max()
                       ? owner().after(owner().connect_timeout)
                       : time_point::max();
    if (failures_ < owner().endpoints.size())
      return true;
    if ((no_leader && caller_requires_leader_) || owner().loop->now() >= retry_until_)
      return false;
    return owner().ride_out_outages || (can_fail_over() && (unsent || no_leader));
  }

  const blob request_;
  response_handler done_;
  const bool caller_requires_leader_;
  std::size_t learner_refusals_ = 0;
  int token_retries_ = 0;
  std::size_t failures_ = 0;
  time_point retry_until_;
  operation_ptr attempt_;
};

/// A stream. It is opened again, with the same writes, only if the server never processed it.
class routed_stream final : public connection_stream, private pending_request {
public:
  routed_stream(connection_state& state, rpc_method method, call_options options,
                stream_handlers handlers)
      : pending_request{state, method, std::move(options)}, handlers_{std::move(handlers)} {
    start();
  }

  void write(blob message) override {
    kept_bytes_ += message.size() + sizeof(blob);
    if (stream_ == nullptr || can_reopen_)
      kept_.push_back(message);
    if (stream_ == nullptr)
      return;
    stream_->write(std::move(message));
    if (kept_bytes_ > max_kept_bytes)
      forget_writes();
  }

  void close_writes() override {
    writes_closed_ = true;
    if (stream_ != nullptr)
      stream_->close_writes();
  }

  void pause() override {
    paused_ = true;
    if (stream_ != nullptr)
      stream_->pause();
  }

  void resume() override {
    paused_ = false;
    if (stream_ != nullptr)
      stream_->resume();
  }

  bool expire_token() override {
    return expire_sent_token();
  }

  void avoid_endpoint() override {
    leave_endpoint();
  }

  std::optional<std::size_t> endpoint() const override {
    return used_endpoint();
  }

private:
  static constexpr std::size_t max_kept_bytes = 64 << 10;

  void send(channel& to) override {
    writes_taken_ = 0;
    // A handler may destroy this object, so the channel gets copies.
    stream_ = to.open(headers(), {.on_message =
                                    [this, deliver = handlers_.on_message](const blob& message) {
                                      forget_writes();
                                      deliver(message);
                                    },
                                  .on_end = [this](const call_status& status) { on_end(status); },
                                  .on_written =
                                    [this, report = handlers_.on_written] {
                                      if (++writes_taken_ <= writes_reported_ || !report)
                                        return;
                                      writes_reported_ = writes_taken_;
                                      report();
                                    }});
    if (paused_)
      stream_->pause();
    for (const auto& message : kept_)
      stream_->write(message);
    if (kept_bytes_ > max_kept_bytes)
      forget_writes();
    if (writes_closed_)
      stream_->close_writes();
  }

  void forget_writes() {
    can_reopen_ = false;
    kept_.clear();
  }

  void on_silence(const call_status& status) override {
    if (headers().method == rpc_method::maintenance_snapshot)
      return;
    stream_.reset();
    forget_writes();
    fail(status);
  }

  void on_end(call_status status) {
    end_attempt();
    if (status.is_transient())
      leave_endpoint();
    status.not_executed |= can_reopen_ && can_fail_over() && is_not_serving(status);
    auto ended = std::move(stream_);
    if (can_reopen_ && restart_if_unprocessed(status))
      return;
    stream_ = std::move(ended);
    forget_writes();
    status.token_expired = dial::is_token_error(status.message) && expire_sent_token();
    fail(std::move(status));
  }

  void fail(call_status status) override {
    std::exchange(handlers_.on_end, nullptr)(status);
  }

  stream_handlers handlers_;
  /// All writes, until a response arrives or the open stream has more than `max_kept_bytes`.
  /// Without an open stream the caller bounds them, like the queue of any stream.
  std::vector<blob> kept_;
  std::size_t kept_bytes_ = 0;
  bool can_reopen_ = true;
  /// By the current stream of the channel, and to the caller.
  std::size_t writes_taken_ = 0, writes_reported_ = 0;
  bool writes_closed_ = false;
  bool paused_ = false;
  stream_ptr stream_;
};

} // namespace

struct connection::impl : connection_state {
  using connection_state::connection_state;
};

std::uint32_t next_spread() {
  static std::atomic<std::uint32_t> next = std::random_device{}();
  return next++;
}

connection::connection(std::shared_ptr<event_loop> loop, channel_list channels,
                       connection_options options) {
  if (channels.empty())
    throw std::invalid_argument{"a connection needs at least one endpoint"};
  impl_ = std::make_unique<impl>(*this, std::move(loop), std::move(channels), std::move(options));
}

connection::~connection() = default;

event_loop& connection::loop() const {
  return *impl_->loop;
}

std::size_t connection::endpoint_count() const {
  return impl_->endpoints.size();
}

void connection::add_endpoint(std::unique_ptr<channel> transport) {
  impl_->endpoints.add(std::move(transport));
}

operation_ptr connection::connect(time_point deadline,
                                  std::function<void(const call_status&)> done) {
  return std::make_unique<ready_wait>(*impl_, deadline, std::move(done));
}

operation_ptr connection::log_in(time_point deadline,
                                 std::function<void(const call_status&)> done) {
  if (impl_->session == nullptr || impl_->session->has_token())
    return loop().start_timer(loop().now(), [done = std::move(done)] { done({}); });
  return connect(deadline, std::move(done));
}

operation_ptr connection::call(rpc_method method, blob request, call_options options,
                               response_handler done) {
  return std::make_unique<failover_call>(*impl_, method, std::move(request), std::move(options),
                                         std::move(done));
}

connection_stream_ptr connection::open(rpc_method method, call_options options,
                                       stream_handlers handlers) {
  return std::make_unique<routed_stream>(*impl_, method, std::move(options), std::move(handlers));
}

call_status connection::malformed_response() {
  return {grpc_code::internal, "cannot parse the server's response"};
}

} // namespace troupe::clients
