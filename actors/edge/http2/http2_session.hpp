#pragma once

#include "actors/edge/http2/frame_filter.hpp"
#include "actors/edge/http2/http2_arena.hpp"
#include "actors/edge/http2/http2_context.hpp"
#include "actors/edge/http2/http2_grpc_calls.hpp"
#include "actors/edge/http2/http2_lifetime.hpp"
#include "actors/edge/http2/http2_plain_http.hpp"
#include "actors/edge/http2/leaky_bucket.hpp"
#include "actors/edge/http2/ping_limiter.hpp"
#include "actors/edge/http2/ping_responder.hpp"
#include "actors/edge/protocol/eviction.hpp"

#include <nghttp2/nghttp2.h>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <vector>

namespace troupe {

/// One HTTP/2 connection: bytes in, requests out; responses in, bytes out. Holds no socket and no
/// clock. Handles frames, passes each stream to `http2_grpc_calls` or `http2_plain_http`, depending
/// on its content type, and leaves the connection's timeouts to `http2_lifetime`.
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
    return context_.next_check;
  }

  /// Tells the client to open no more calls here; soon ends those that would go on for ever.
  void drain(time_point now);

  /// The connection has nothing more to say or to hear once everything is written.
  bool finished() const {
    return lifetime_.is_finished();
  }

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
    return lifetime_.has_carried_grpc();
  }

  /// Calls whose answer is not complete.
  std::size_t open_calls() const {
    return context_.streams.all().size();
  }

  /// Bytes of unfinished messages, of open streams and of unsent answers.
  std::size_t buffered_bytes() const {
    return context_.responses.unsent_bytes() + context_.partial.bytes();
  }

private:
  /// The user data of these callbacks is the session. The table is never freed.
  static nghttp2_session_callbacks* callbacks();
  static ssize_t read_data(nghttp2_session*, std::int32_t, std::uint8_t*, std::size_t length,
                           std::uint32_t* flags, nghttp2_data_source* source, void* user);

  void on_header_block(const nghttp2_frame& frame);
  int on_field(const nghttp2_frame& frame, std::string_view name, std::string_view value);
  void forget_header();
  void on_request_header(http2_stream& s, bool has_body);
  void on_chunk(std::int32_t id, std::string_view bytes);
  void on_frame(const nghttp2_frame& frame);
  void on_ping(const nghttp2_ping& ping);
  void fail_on(int error);
  void on_reset();
  void on_closed(std::int32_t id);
  void charge(http2_stream& s, std::size_t bytes);
  std::size_t max_waiting_frames() const;

  ssize_t next_piece(http2_stream& s, std::size_t length, std::uint32_t& flags);
  int append_piece(http2_stream& s, const std::uint8_t* header, std::size_t length);
  void on_frame_sent(const nghttp2_frame& frame);
  void on_frame_not_sent(const nghttp2_frame& frame);
  void on_goaway_sent(const nghttp2_goaway& frame);

  void check_stream(http2_stream& s, time_point& next);
  void give_up(http2_stream& s, std::string cause);

  http2_arena arena_;
  http2_context context_;
  http2_lifetime lifetime_{context_};
  http2_grpc_calls calls_{context_};
  http2_plain_http http_{context_};
  frame_filter frame_filter_;

  /// Set while `write` runs.
  std::vector<char>* to_ = nullptr;
  std::size_t write_until_ = 0;

  /// The request header that is being received, and its stream or null. Header blocks of one
  /// connection never interleave (RFC 9113, 4.3).
  call_header header_;
  http2_stream* header_stream_ = nullptr;

  // Calls of one connection mostly repeat the path.
  std::string last_path_;
  const rpc_shape* last_shape_ = nullptr;

  /// A later SETTINGS frame than the first has set the size of the HPACK table.
  bool table_resized_ = false;
  ping_limiter pings_;
  ping_responder ping_responder_;
  leaky_bucket resets_;
};

} // namespace troupe
