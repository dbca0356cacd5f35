#pragma once

#include "actors/client/transport/auth_session.hpp"
#include "actors/client/transport/connection.hpp"
#include "actors/client/transport/endpoint_selector.hpp"

namespace troupe::clients {

/// The part of a `connection` that its calls and streams use.
struct connection_state {
  connection_state(connection& self, std::shared_ptr<event_loop> loop, channel_list channels,
                   connection_options options);

  /// Returns the time after `span`, or `time_point::max()` if that is too late to represent.
  time_point after(std::chrono::nanoseconds span) const;

  connection& self;
  const std::shared_ptr<event_loop> loop;
  const std::chrono::nanoseconds connect_timeout;
  const bool ride_out_outages;
  const std::chrono::nanoseconds silence_timeout;
  /// Null without a user.
  const std::shared_ptr<auth_session> session;
  endpoint_selector endpoints;
  /// Belongs to no call, so that it completes even if the calls have short deadlines.
  operation_ptr last_login;
};

/// The start of a call or a stream: waits for a connected endpoint and for a token.
class pending_request {
protected:
  /// The pause before endpoints that have all failed are tried again.
  static constexpr std::chrono::milliseconds retry_pause{50};

  pending_request(connection_state& owner, rpc_method method, call_options options);
  ~pending_request() = default;

  /// Leads to one call of `send`, possibly at once, or to one later call of `fail`.
  void start();
  void start_after_pause();

  /// Starts again, a bounded number of times, if the channel reports in `status` that the server
  /// never processed the request: it was unsent or refused at a GOAWAY. Returns whether it did.
  bool restart_if_unprocessed(const call_status& status);

  /// `headers` has the token by then.
  virtual void send(channel& to) = 0;
  /// Nothing was sent since `start`. May destroy this object.
  virtual void fail(call_status status) = 0;

  /// The member that `send` got does not respond, and the connection has left it. May destroy this
  /// object.
  virtual void on_silence(const call_status& /*status*/) {}

  /// The channel's call or stream has ended, so `on_silence` is not called.
  void end_attempt() {
    wait_.reset();
  }

  /// Drops the session's token if it is still the one that was sent. Returns false if the request
  /// does not use a session that can log in.
  bool expire_sent_token();

  /// Makes the connection prefer another endpoint than the one that was used, if any.
  void leave_endpoint();

  connection_state& owner() const {
    return owner_;
  }

  call_headers& headers() {
    return headers_;
  }

  bool can_fail_over() const {
    return !is_pinned() && owner_.endpoints.size() > 1;
  }

  bool is_pinned() const {
    return pinned_.has_value();
  }

  /// Returns whether the caller has supplied the token.
  bool has_own_token() const {
    return has_own_token_;
  }

  /// Returns the index of the channel that `send` got last.
  std::optional<std::size_t> used_endpoint() const {
    return endpoint_;
  }

private:
  void wait_for_endpoint();
  void wait_for_token();
  void on_login(call_status status);
  void diagnose();
  void report_unreachable();
  /// Cancels the waits and calls `fail`.
  void give_up(call_status status);
  void give_up_at(time_point when, call_status status);

  connection_state& owner_;
  call_headers headers_;
  const endpoint_selector::pin pinned_;
  const bool has_own_token_;
  std::optional<std::size_t> endpoint_;
  auth_session* const session_; // null if none is used
  std::uint64_t token_generation_ = 0;
  int unprocessed_attempts_ = 0;
  operation_ptr wait_, timer_;
};

} // namespace troupe::clients
