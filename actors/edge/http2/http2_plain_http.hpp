#pragma once

#include "actors/edge/http2/http2_context.hpp"
#include "actors/edge/protocol/call_header.hpp"

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// Serves the plain HTTP requests of one HTTP/2 connection. `on_header` sets a stream's `http`; the
/// other functions take only such streams.
class http2_plain_http {
public:
  /// `context` outlives this object.
  explicit http2_plain_http(http2_context& context) : context_(context) {}

  void on_header(http2_stream& s, const call_header& header, bool has_body);
  void on_data(http2_stream& s, std::string_view bytes);
  void on_half_close(http2_stream& s);
  /// Reports a dispatched request as gone, unless its response is complete.
  void cancel(http2_stream& s);
  /// Must be called before the stream is removed.
  void on_closed(const http2_stream& s);

  /// Dispatches the parts of streamed bodies that have arrived since the last call.
  void dispatch_bodies();
  bool can_dispatch_page() const;
  void dispatch_pages();

  /// Frees the slot of a page whose stream was closed before its response arrived.
  void release_page(std::int32_t id) {
    running_pages_.erase(id);
  }

  /// The request must be dispatched and have no response yet.
  void answer(http2_stream& s, http_response&& response, std::int64_t unix_seconds);
  /// The response must have begun and not ended.
  void answer(http2_stream& s, http_body_part&& part);
  void on_frame_sent(http2_stream& s, const nghttp2_frame& frame);
  void report_writable(http2_stream& s);

  /// Ends a request that has timed out, or that would delay a shutdown forever.
  void check(http2_stream& s);
  /// Logs `cause`, cancels the request and resets its stream.
  void give_up(http2_stream& s, std::string cause);

private:
  /// Fills `s.http` from the header. Returns the status to refuse the request with, or 0.
  unsigned read_header(http2_stream& s, const call_header& header);
  void dispatch(http2_stream& s);
  void dispatch_body(http2_stream& s, bool last);
  void emit(const http2_stream& s, http_event::what kind);
  void respond(http2_stream& s, http_response response, std::optional<std::int64_t> unix_seconds);
  /// Queues `bytes`, or the body of `generator` if that is set.
  void push(http2_stream& s, std::string bytes,
            std::shared_ptr<body_generator> generator = nullptr);
  /// Responds with an error, or resets the stream if its response has begun.
  void refuse(http2_stream& s, unsigned status);
  /// Ends the response after the queued bytes, and frees the request.
  void end(http2_stream& s);

  http2_context& context_;
  /// Page requests that wait for one of the `max_page_requests` slots, oldest first.
  std::set<std::int32_t> queued_pages_;
  /// A slot is held until the page has been rendered and its stream is closed, so resetting the
  /// stream does not free it.
  std::set<std::int32_t> running_pages_;
  /// Streamed requests that got more of their body since `dispatch_bodies`.
  std::vector<std::int32_t> grown_bodies_;
};

} // namespace troupe
