#pragma once

#include "actors/edge/http2/http2_context.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe {

/// Decides when one HTTP/2 connection ends: its timeouts, keepalive pings and graceful shutdown.
///
/// gRPC clients take the server's SETTINGS frame to mean that the endpoint is usable, and wait for
/// it; HTTP clients send their request at once. So a connection that must turn gRPC clients away
/// sends nothing until a plain HTTP request arrives, and closes after `first_request_timeout`.
/// A connection that the `reconnect_gate` delays sends nothing until then, or until any request.
class http2_lifetime {
public:
  /// `context` outlives this object.
  explicit http2_lifetime(http2_context& context);

  void on_input() {
    last_input_ = context_.now;
    ping_ack_due_ = time_point::max();
  }

  /// Returns true for the client's first SETTINGS frame, which stops the header timeout.
  bool on_settings(const nghttp2_settings& settings);

  void start_header_timeout() {
    header_due_ = context_.schedule(context_.limits.header_timeout);
  }

  /// Has no effect while the timeout waits for the client's first SETTINGS frame.
  void stop_header_timeout() {
    if (settings_received_)
      header_due_ = time_point::max();
  }

  void on_http_request() {
    carried_http_ = true;
    first_request_due_ = time_point::max();
    settings_due_ = time_point::max();
  }

  void on_grpc_call() {
    carried_grpc_ = true;
    settings_due_ = time_point::max();
  }

  /// Must be called after the stream was removed.
  void on_stream_closed();

  /// Acts on the timeouts that have expired. Returns the time of the next one.
  time_point check();

  /// Starts a graceful shutdown: GOAWAY, PING, and the final GOAWAY after the acknowledgement.
  void drain();
  void on_goaway_sent();
  void on_ping_ack(const nghttp2_ping& ack);

  /// Sends GOAWAY, and ends the connection when that is written.
  void close(std::uint32_t error, std::string_view why);

  /// Logs a warning and ends the connection without GOAWAY.
  void fail(std::string cause);
  void reject_grpc_client();

  void on_lost() {
    broken_ = true;
  }

  /// The connection has ended, and nothing more may be written.
  bool is_broken() const {
    return broken_;
  }

  bool is_closing() const {
    return closing_;
  }

  bool is_finished() const;

  bool awaits_http_request() const {
    return first_request_due_ != time_point::max();
  }

  bool withholds_settings() const {
    return awaits_http_request() || settings_due_ != time_point::max();
  }

  /// Why gRPC is not served. Empty if it is.
  std::string_view no_grpc_cause() const {
    return no_grpc_cause_;
  }

  bool has_carried_grpc() const {
    return carried_grpc_;
  }

  bool has_carried_http() const {
    return carried_http_;
  }

  /// The connection is not a gRPC client's, so it has an idle timeout.
  bool is_http_only() const {
    return !carried_grpc_ && (carried_http_ || !no_grpc_cause_.empty());
  }

private:
  void submit_goaway(std::uint32_t error, std::string_view why = {});
  time_point check_idle();
  time_point check_keepalive();

  http2_context& context_;
  std::string_view no_grpc_cause_;
  time_point header_due_;
  time_point last_input_;
  time_point idle_since_;
  /// SETTINGS is withheld while one of these two is set.
  time_point first_request_due_ = time_point::max();
  time_point settings_due_ = time_point::max();
  time_point final_goaway_due_ = time_point::max();
  time_point ping_ack_due_ = time_point::max();
  bool settings_received_ = false;
  bool carried_grpc_ = false;
  bool carried_http_ = false;
  bool has_sent_goaway_ = false;
  bool closing_ = false;
  bool broken_ = false;
};

} // namespace troupe
