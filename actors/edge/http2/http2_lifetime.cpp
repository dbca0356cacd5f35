#include "actors/edge/http2/http2_lifetime.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

namespace troupe {

namespace {

/// GRPC_ALLOW_TRUE_BINARY_METADATA, which only gRPC's C core sends.
constexpr std::int32_t c_core_setting = 0xfe03;

constexpr std::array<std::uint8_t, 8> goaway_ping{'d', 'r', 'a', 'i', 'n', 'i', 'n', 'g'};

std::string_view why_no_grpc(const edge_shared& shared, const transport_info& transport) {
  if (!shared.http.takes_calls)
    return "gRPC is not served on --listen-metrics-urls";
  if (!transport.serves_grpc)
    return "gRPC is not served on --listen-client-http-urls";
  if (shared.quarantined)
    return "this member is quarantined because its state is corrupt; use another member";
  return {};
}

} // namespace

http2_lifetime::http2_lifetime(http2_context& context)
    : context_(context), no_grpc_cause_(why_no_grpc(context.shared, context.transport)),
      header_due_(context.schedule(context.limits.header_timeout)), last_input_(context.now),
      idle_since_(context.now) {
  // On an HTTP-only listener etcd closes a plaintext gRPC connection, and responds 404 over TLS.
  if (!no_grpc_cause_.empty() && (context.shared.quarantined || !context.transport.tls))
    first_request_due_ = context.schedule(context.limits.first_request_timeout);
  if (context.limits.keepalive_interval.count() > 0)
    context.schedule(context.limits.keepalive_interval);
  if (no_grpc_cause_.empty() && context.shared.reconnects->delays(context.now)) {
    settings_due_ = context.schedule(reconnect_gate::delay);
    context.returning_until = time_point::max();
  }
}

bool http2_lifetime::on_settings(const nghttp2_settings& settings) {
  if ((settings.hd.flags & NGHTTP2_FLAG_ACK) != 0)
    context_.returning_until =
      std::min(context_.returning_until, context_.now + reconnect_gate::return_time);
  if (std::exchange(settings_received_, true))
    return false;
  stop_header_timeout();
  const std::span entries{settings.iv, settings.niv};
  if (std::ranges::count(entries, c_core_setting, &nghttp2_settings_entry::settings_id) > 0)
    broken_ |= context_.shared.reconnects->closes(context_.remote, context_.now);
  return true;
}

void http2_lifetime::on_stream_closed() {
  // A header block that was refused halfway is never reported as complete.
  stop_header_timeout();
  if (is_http_only() && context_.streams.all().empty()) {
    idle_since_ = context_.now;
    context_.schedule(context_.limits.idle_timeout);
  }
}

time_point http2_lifetime::check() {
  if (first_request_due_ <= context_.now)
    reject_grpc_client();
  else if (header_due_ <= context_.now)
    fail("timed out waiting for HTTP/2 settings or headers");
  else if (ping_ack_due_ <= context_.now)
    fail("keepalive ping not acknowledged within --grpc-keepalive-timeout");
  if (broken_)
    return time_point::max();
  const auto idle_due = check_idle();
  if (settings_due_ <= context_.now)
    settings_due_ = time_point::max();
  if (final_goaway_due_ <= context_.now) {
    final_goaway_due_ = time_point::max();
    context_.draining = drain_phase::final_notice;
    submit_goaway(NGHTTP2_NO_ERROR);
  }
  return std::min({first_request_due_, settings_due_, final_goaway_due_, header_due_, idle_due,
                   check_keepalive()});
}

time_point http2_lifetime::check_idle() {
  if (!is_http_only() || !context_.streams.all().empty() || closing_)
    return time_point::max();
  const auto due = deadline_after(idle_since_, context_.limits.idle_timeout);
  if (due > context_.now)
    return due;
  close(NGHTTP2_NO_ERROR, "idle");
  return time_point::max();
}

time_point http2_lifetime::check_keepalive() {
  if (context_.limits.keepalive_interval.count() <= 0 || ping_ack_due_ != time_point::max())
    return ping_ack_due_;
  const auto due = deadline_after(last_input_, context_.limits.keepalive_interval);
  if (due > context_.now)
    return due;
  nghttp2_submit_ping(context_.session, NGHTTP2_FLAG_NONE, nullptr);
  ping_ack_due_ = context_.schedule(context_.limits.keepalive_timeout);
  return ping_ack_due_;
}

void http2_lifetime::drain() {
  if (context_.draining != drain_phase::no || broken_)
    return;
  context_.draining = drain_phase::announced;
  nghttp2_submit_shutdown_notice(context_.session);
  settings_due_ = time_point::max();
  // Calls that are in flight when the client reads the notice are still served (RFC 9113, 6.8).
  final_goaway_due_ = context_.schedule(context_.limits.goaway_timeout);
  if (std::exchange(has_sent_goaway_, false)) // nghttp2 sends no second notice
    on_goaway_sent();
}

// nghttp2 would send a PING before a GOAWAY that is still queued.
void http2_lifetime::on_goaway_sent() {
  if (!std::exchange(has_sent_goaway_, true) && !closing_)
    nghttp2_submit_ping(context_.session, NGHTTP2_FLAG_NONE, goaway_ping.data());
}

// grpc-java keeps a connection until the server closes it, which follows the final GOAWAY.
void http2_lifetime::on_ping_ack(const nghttp2_ping& ack) {
  if (!has_sent_goaway_ || !std::ranges::equal(ack.opaque_data, goaway_ping))
    return;
  if (context_.draining == drain_phase::announced)
    final_goaway_due_ = context_.schedule({});
  else if (!context_.excludes_new_streams)
    submit_goaway(NGHTTP2_NO_ERROR);
}

void http2_lifetime::submit_goaway(std::uint32_t error, std::string_view why) {
  context_.submit_goaway(nghttp2_session_get_last_proc_stream_id(context_.session), error, why);
}

void http2_lifetime::close(std::uint32_t error, std::string_view why) {
  submit_goaway(error, why);
  closing_ = true;
}

void http2_lifetime::fail(std::string cause) {
  broken_ = true;
  context_.warn(client_warning::what::closed_connection, std::move(cause));
}

void http2_lifetime::reject_grpc_client() {
  if (!std::exchange(broken_, true))
    context_.warn(client_warning::what::rejected_connection, std::string{no_grpc_cause_});
}

bool http2_lifetime::is_finished() const {
  if (broken_)
    return true;
  const bool ends =
    closing_ || nghttp2_session_want_read(context_.session) == 0
    || (context_.draining == drain_phase::final_notice && context_.streams.all().empty());
  return ends && nghttp2_session_want_write(context_.session) == 0;
}

} // namespace troupe
