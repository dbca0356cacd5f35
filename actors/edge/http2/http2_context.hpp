#pragma once

#include "actors/edge/http2/http2_stream_table.hpp"
#include "actors/edge/http2/receive_windows.hpp"
#include "actors/edge/http2/response_account.hpp"
#include "actors/edge/protocol/heard.hpp"
#include "actors/edge/protocol/transport_info.hpp"
#include "messages/deadline.hpp"

#include <algorithm>
#include <chrono>
#include <span>
#include <string>
#include <utility>

namespace troupe {

/// The two GOAWAY frames of a graceful shutdown (RFC 9113, 6.8).
enum class drain_phase : std::uint8_t { no, announced, final_notice };

/// The streams, memory accounts and timer of one HTTP/2 connection, and the operations on a stream
/// that are the same for gRPC and plain HTTP.
struct http2_context {
  /// `limits` and `shared` outlive this object.
  http2_context(const connection_limits& limits, edge_shared& shared, call_id origin,
                std::string remote, transport_info transport, nghttp2_session* session,
                nghttp2_data_source_read_callback read_data, time_point now)
      : limits(limits), shared(shared), origin(origin), remote(std::move(remote)),
        transport(std::move(transport)), session(session), read_data(read_data), now(now) {}

  const connection_limits& limits;
  edge_shared& shared;
  /// Names the edge and the connection.
  call_id origin;
  std::string remote;
  transport_info transport;
  /// Not owned.
  nghttp2_session* session;
  /// nghttp2 calls this for the next part of a response. The data source is the stream.
  nghttp2_data_source_read_callback read_data;
  /// The time of the event that is being handled.
  time_point now;
  /// Receives requests and events. Null between events.
  heard* out = nullptr;
  time_point next_check = time_point::max();
  /// Calls that arrive before this time have waited for the `reconnect_gate`.
  time_point returning_until = time_point::min();
  drain_phase draining = drain_phase::no;
  /// A GOAWAY with a last stream id was submitted, so a new stream counts as unprocessed.
  bool excludes_new_streams = false;

  receive_windows windows{limits, shared, session, streams};
  response_account responses{limits, shared, remote};
  /// Open streams and incomplete requests.
  byte_share partial{shared.requests};
  /// Dispatched requests that are still in memory.
  request_account under_way{shared.under_way};
  http2_stream_table streams{session};

  /// Requests a check of the timeouts after `wait`, and returns that time.
  time_point schedule(std::chrono::nanoseconds wait) {
    const auto when = deadline_after(now, wait);
    next_check = std::min(next_check, when);
    return when;
  }

  call_id id_of(const http2_stream& s) const {
    return {origin.edge, origin.connection, s.id};
  }

  void warn(client_warning::what kind, std::string cause, const rpc_shape* shape = nullptr) {
    shared.warnings.push_back({kind, remote, std::move(cause), shape});
  }

  bool has_too_much_input() const {
    return partial.bytes() > limits.max_partial_bytes
           || edge_shared::refuses(shared.requests, shared.max_requests, partial.bytes());
  }

  bool has_too_much_output() const {
    return responses.is_over_budget(streams.all());
  }

  bool refuses_request(std::size_t bytes) const {
    return shared.refuses_request(under_way, bytes);
  }

  /// During a shutdown, also requests the check that ends a request that could run forever.
  void mark_dispatched(http2_stream& s) {
    s.dispatched = true;
    if (draining == drain_phase::final_notice)
      schedule({});
  }

  /// Must be called before output is added to `s.unsent`.
  void start_stall_timer(http2_stream& s) {
    if (!s.unsent.empty())
      return;
    s.last_progress = now;
    schedule(limits.stall_timeout);
  }

  /// The header also ends the stream if the response is complete and has no body.
  void submit_response(http2_stream& s, std::span<const nghttp2_nv> header) {
    const nghttp2_data_provider provider{{.ptr = &s}, read_data};
    nghttp2_submit_response(session, s.id, header.data(), header.size(),
                            s.ended && s.unsent.empty() ? nullptr : &provider);
  }

  /// Must be called when a response that has begun gets more output or ends.
  void resume(http2_stream& s) {
    if (std::exchange(s.deferred, false))
      nghttp2_session_resume_data(session, s.id);
  }

  /// Returns true once when the producer of the response is due a `writable` event.
  bool take_writable(http2_stream& s) const {
    return s.owes_writable && !s.ended
           && s.unsent.bytes() <= shared.low_water(limits.low_water_bytes)
           && std::exchange(s.owes_writable, false);
  }

  void submit_goaway(std::int32_t last_id, std::uint32_t error, std::string_view why = {}) {
    excludes_new_streams = true;
    nghttp2_submit_goaway(session, NGHTTP2_FLAG_NONE, last_id, error,
                          reinterpret_cast<const std::uint8_t*>(why.data()), why.size());
  }

  void reset_stream(std::int32_t id, std::uint32_t error) {
    nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, error);
  }

  /// Resets the stream and frees its output at once, since the socket may be blocked too.
  void drop_output(http2_stream& s) {
    // A status cannot follow a partly sent message. gRPC clients report INTERNAL_ERROR as INTERNAL,
    // on which clientv3 resumes its watches. After CANCEL or REFUSED_STREAM it would repeat a
    // write.
    reset_stream(s.id, NGHTTP2_INTERNAL_ERROR);
    s.dropped = true;
    responses.release(s);
    s.unsent.clear();
  }
};

} // namespace troupe
