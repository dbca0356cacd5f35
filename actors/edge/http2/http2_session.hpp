#pragma once

#include "actors/edge/http2/goaway_filter.hpp"
#include "actors/edge/http2/http2_arena.hpp"
#include "actors/edge/http2/http2_stream.hpp"
#include "actors/edge/http2/leaky_bucket.hpp"
#include "actors/edge/http2/ping_limiter.hpp"
#include "actors/edge/http2/receive_windows.hpp"
#include "actors/edge/http2/response_account.hpp"
#include "actors/edge/protocol/call_header.hpp"
#include "actors/edge/protocol/connection_limits.hpp"
#include "actors/edge/protocol/edge_shared.hpp"
#include "actors/edge/protocol/eviction.hpp"
#include "actors/edge/protocol/heard.hpp"
#include "actors/edge/protocol/transport_info.hpp"
#include "messages/clock.hpp"

#include <memory>
#include <nghttp2/nghttp2.h>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <vector>

namespace troupe {

/// One HTTP/2 connection: bytes in, requests out; responses in, bytes out. Holds no socket and no
/// clock. The content type makes each stream a gRPC call or a plain HTTP request.
///
/// gRPC clients take the server's SETTINGS frame to mean that the endpoint is usable, and wait for
/// it; HTTP clients send their request at once. So a session that must turn gRPC clients away sends
/// nothing until a plain HTTP request arrives, and closes after `first_request_timeout`.
class http2_session {
public:
  /// `origin` names edge and connection. `limits` and `shared` outlive the session.
  http2_session(const connection_limits& limits, edge_shared& shared, call_id origin,
                std::string remote, transport_info transport, time_point now);
  ~http2_session();
  http2_session(const http2_session&) = delete;
  http2_session& operator=(const http2_session&) = delete;

  void receive(std::string_view bytes, time_point now, heard& out);

  /// Answers for streams that are gone are dropped.
  void answer(rpc_answer answer, time_point now, heard& out);

  /// `unix_seconds` becomes the Date field.
  void answer(http_response response, time_point now, std::int64_t unix_seconds);

  /// Dropped unless the response has begun. Resets the stream if too much of it is unsent.
  void answer(http_body_part part, time_point now, heard& out);

  /// Appends what is to be sent until `to` holds at least `budget` bytes or nothing is left.
  void write(std::vector<char>& to, std::size_t budget, time_point now, heard& out);

  /// True if `write` may have something.
  bool wants_write() const;

  /// Does what is due at `now`; to be called at or after `next_check()`.
  void check(time_point now, heard& out);

  time_point next_check() const {
    return next_check_;
  }

  /// Tells the client to open no more calls here; soon ends those that would go on for ever.
  void drain(time_point now);

  /// The connection has nothing more to say or to hear once everything is written.
  bool finished() const;

  /// The transport is gone: nobody waits for the open calls any more.
  void lost(heard& out);

  /// Dispatches a postponed read again. Returns false if the budget still has no room for it.
  bool retry_read(const postponed_read& read, heard& out);

  /// Appends the streams that hold part of the output budget.
  void list_output(std::vector<output_holder>& to) const;

  /// Resets a stream and frees its unsent output at once.
  void evict(std::int32_t id, time_point now, heard& out);

  /// Whether a gRPC call has been accepted.
  bool has_carried_grpc() const {
    return carried_grpc_;
  }

  /// Calls whose answer is not complete.
  std::size_t open_calls() const {
    return streams_.size();
  }

  /// Bytes of unfinished messages, of open streams and of unsent answers.
  std::size_t buffered_bytes() const {
    return responses_.unsent_bytes() + partial_.bytes();
  }

private:
  friend struct http2_callbacks;

  http2_stream* stream(std::int32_t id) const;
  http2_stream& open_stream(std::int32_t id);
  void close_stream(http2_stream& s);

  void on_header_block(const nghttp2_frame& frame);
  int on_field(const nghttp2_frame& frame, std::string_view name, std::string_view value);
  void forget_header();
  void on_request_header(http2_stream& s, bool has_body);
  void on_call_header(http2_stream& s);
  void on_chunk(std::int32_t id, std::string_view bytes);
  void on_data(http2_stream& s, std::string_view bytes);
  void on_message(http2_stream& s);
  void on_half_close(http2_stream& s);
  void on_ping();
  void on_reset();
  void on_frame(const nghttp2_frame& frame);
  void on_frame_sent(const nghttp2_frame& frame);
  void on_frame_not_sent(const nghttp2_frame& frame);
  void on_closed(std::int32_t id);

  call_event event_of(const http2_stream& s, call_event::what kind, blob body) const;
  void emit(http2_stream& s, call_event::what kind, std::string body = {});
  void end(http2_stream& s, grpc_refusal status, std::string_view http_status = "200");
  void abort(http2_stream& s, grpc_refusal status);
  void refuse_stream(http2_stream& s);
  void cancel(http2_stream& s);
  void count_heard(const http2_stream& s, call_event::what kind);
  /// Once per call.
  void count_end(http2_stream& s, grpc_code code);
  void respond(http2_stream& s, std::string_view http_status = "200");
  void submit_trailer(http2_stream& s);
  bool push(http2_stream& s, rpc_answer& answer, output_charge&& charge);

  // Plain HTTP requests.
  void on_http_header(http2_stream& s, bool has_body);
  /// Fills `s.http` from the header. Returns the status to refuse the request with, or 0.
  unsigned read_http_header(http2_stream& s);
  void on_http_data(http2_stream& s, std::string_view bytes);
  void on_http_half_close(http2_stream& s);
  void dispatch_http(http2_stream& s);
  bool can_dispatch_page() const;
  void dispatch_pages();
  void dispatch_body(http2_stream& s, bool last);
  void dispatch_bodies();
  void emit_http(const http2_stream& s, http_event::what kind);
  void respond_http(http2_stream& s, http_response response,
                    std::optional<std::int64_t> unix_seconds);
  void on_http_frame_sent(http2_stream& s, const nghttp2_frame& frame);
  /// Queues `bytes`, or the body of `generator` if that is set.
  void push_http(http2_stream& s, std::string bytes,
                 std::shared_ptr<body_generator> generator = nullptr);
  /// Responds with an error, or resets the stream if its response has begun.
  void refuse_http(http2_stream& s, unsigned status);
  /// Ends the response after the queued bytes, and frees the request.
  void end_http(http2_stream& s);
  void close_http(const http2_stream& s);
  void check_http(http2_stream& s);
  /// The connection is not a gRPC client's, so it has an idle timeout.
  bool is_http_only() const;
  bool withholds_settings() const {
    return first_request_due_ != time_point::max();
  }
  void reject_grpc_client();

  void postpone_read(http2_stream& s, const rpc_answer& answer);

  void charge(http2_stream& s, std::size_t bytes);
  bool over_budget() const;
  std::size_t max_waiting_frames() const;
  void refuse_as_too_many(http2_stream& s, std::string_view cause);

  ssize_t next_piece(http2_stream& s, std::size_t length, std::uint32_t& flags);
  void report_writable(http2_stream& s);
  bool append_piece(http2_stream& s, const std::uint8_t* header, std::size_t length);

  void check_stream(http2_stream& s, time_point& next);
  void check_call(http2_stream& s);
  void check_idle(time_point& next);
  static bool may_stall(const http2_stream& s);
  void give_up(http2_stream& s, std::string cause);
  void check_connection(time_point& next);
  /// `now + wait`, at most `time_point::max()`.
  static time_point later(time_point now, std::chrono::nanoseconds wait);
  void due(time_point when);
  void due_in(std::chrono::nanoseconds wait);
  void close_now(std::uint32_t error, std::string_view why);
  /// Ends the connection without GOAWAY.
  void fail(std::string cause);
  void on_goaway_sent(const nghttp2_goaway& frame);

  const connection_limits& limits_;
  edge_shared& shared_;
  call_id origin_;
  std::string remote_;
  transport_info transport_;
  http2_arena arena_;
  nghttp2_session* session_;
  receive_windows windows_;
  response_account responses_;
  goaway_filter goaway_filter_;

  /// Set while one of the public functions runs.
  time_point now_;
  heard* out_ = nullptr;
  /// Set while `write` runs.
  std::vector<char>* to_ = nullptr;
  std::size_t write_until_ = 0;

  std::vector<http2_stream*> streams_;
  std::vector<std::unique_ptr<http2_stream>> spare_;
  byte_share partial_;
  request_account under_way_;

  /// Page requests that wait for one of the `max_page_requests` slots, oldest first.
  std::set<std::int32_t> queued_pages_;
  /// A slot is held until the page has been rendered and its stream is closed, so resetting the
  /// stream does not free it.
  std::set<std::int32_t> running_pages_;
  /// Streamed requests that got more of their body during this `receive`.
  std::vector<std::int32_t> grown_bodies_;

  /// Why gRPC is not served; empty if it is.
  std::string_view no_grpc_cause_;
  /// Set while SETTINGS is withheld.
  time_point first_request_due_ = time_point::max();
  time_point idle_since_;
  bool carried_grpc_ = false;
  bool carried_http_ = false;

  /// The request header that is being received, and its stream or null. Header blocks of one
  /// connection never interleave (RFC 9113, 4.3).
  call_header header_;
  http2_stream* header_stream_ = nullptr;

  // Calls of one connection mostly repeat both.
  std::string last_path_;
  const rpc_shape* last_shape_ = nullptr;
  std::shared_ptr<const call_metadata> last_metadata_;

  time_point next_check_ = time_point::max();
  time_point header_due_;
  bool settings_received_ = false;
  /// A later SETTINGS frame than the first has set the size of the HPACK table.
  bool table_resized_ = false;
  time_point last_heard_;
  time_point ping_answer_due_ = time_point::max();
  ping_limiter pings_;
  leaky_bucket resets_;
  enum class draining : std::uint8_t { no, announced, final_notice } draining_ = draining::no;
  bool closing_ = false;
  bool broken_ = false;
};

} // namespace troupe
