// The part of http2_session that reads: frames in, calls out.

#include "actors/edge/http2/http2_session.hpp"

#include <algorithm>
#include <span>
#include <utility>

namespace troupe {

namespace {

/// The metadata of a call with a larger header counts as a request while it is in memory.
constexpr std::size_t max_uncounted_header_bytes = 2048;

/// What a message of a client counts for at least until it is answered: those who wait for answers
/// hold more than its bytes.
constexpr std::size_t least_message_cost = 64;

constexpr std::string_view too_many_partial_requests =
  "too many open streams or incomplete requests";
constexpr std::string_view too_many_request_bytes = "too many bytes of requests in flight";

} // namespace

void http2_session::on_header_block(const nghttp2_frame& frame) {
  forget_header(); // of a block that was refused halfway
  // nghttp2 accepts streams until a queued GOAWAY is written, but that frame declares them
  // unprocessed, and the client sends them again.
  if (closing_ || draining_ == draining::final_notice)
    return;
  header_due_ = later(now_, limits_.header_timeout);
  due(header_due_);
  if (frame.headers.cat == NGHTTP2_HCAT_REQUEST)
    header_stream_ = &open_stream(frame.hd.stream_id);
}

void http2_session::forget_header() {
  if (std::exchange(header_stream_, nullptr) != nullptr)
    header_.reset();
}

int http2_session::on_field(const nghttp2_frame& frame, std::string_view name,
                            std::string_view value) {
  // Fields behind the messages mean nothing in gRPC's requests.
  if (header_stream_ == nullptr || header_stream_->id != frame.hd.stream_id)
    return 0;
  auto& s = *header_stream_;
  auto size = name.size() + value.size() + 32;
  s.header_bytes += size;
  charge(s, size);
  if (s.header_bytes > limits_.max_header_bytes)
    return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  switch (s.rules.on(name, value)) {
  case field_rules::verdict::malformed:
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, s.id, NGHTTP2_PROTOCOL_ERROR);
    return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  case field_rules::verdict::ignored:
    return 0;
  case field_rules::verdict::good:
    break;
  }
  if (name != ":path") {
    header_.add(name, value);
    return 0;
  }
  if (value != last_path_) {
    last_path_.assign(value);
    last_shape_ = find_method(value);
  }
  s.shape = last_shape_;
  header_.set_path(value, last_shape_);
  return 0;
}

void http2_session::on_request_header(http2_stream& s, bool has_body) {
  header_due_ = time_point::max();
  if (!s.rules.complete()) {
    s.discarding = true;
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, s.id, NGHTTP2_PROTOCOL_ERROR);
    return;
  }
  if (!header_.is_grpc() && transport_.serves_http) {
    on_http_header(s, has_body);
  } else if (withholds_settings()) {
    s.discarding = true;
    reject_grpc_client();
  } else if (no_grpc_cause_.empty()) {
    on_call_header(s);
  } else if (shared_.quarantined) {
    end(s, {grpc_code::unavailable, std::string{no_grpc_cause_}});
  } else {
    end(s, {grpc_code::unimplemented, std::string{no_grpc_cause_}}, "404");
  }
}

void http2_session::on_call_header(http2_stream& s) {
  carried_grpc_ = true;
  if (auto refused = header_.refusal()) {
    end(s, std::move(refused->status), refused->http_status);
    return;
  }
  if (responses_.is_over_budget(streams_))
    return refuse_as_too_many(s, "too many unsent responses; see --memory-budget-bytes");
  if (over_budget())
    return refuse_as_too_many(s, too_many_partial_requests);
  const bool has_large_header = s.header_bytes > max_uncounted_header_bytes;
  if (has_large_header && shared_.refuses_request(under_way_, s.header_bytes))
    return refuse_as_too_many(s, too_many_request_bytes);
  s.deadline = later(now_, header_.timeout());
  due(s.deadline);
  last_metadata_ = header_.metadata(std::move(last_metadata_), remote_, transport_.common_name);
  s.metadata = last_metadata_;
  if (has_large_header)
    s.metadata = {keep_both(last_metadata_, under_way_.charge(s.header_bytes)),
                  last_metadata_.get()};
  s.assembler.reset(limits_.max_message_bytes, header_.gzip());
  if (s.shape->client_stream) {
    emit(s, call_event::what::open);
  } else {
    s.message_due = later(now_, limits_.body_timeout);
    due(s.message_due);
  }
}

void http2_session::on_chunk(std::int32_t id, std::string_view bytes) {
  // What a connection may hold is bounded by its streams, so it never withholds window itself.
  nghttp2_session_consume_connection(session_, bytes.size());
  if (auto* s = stream(id))
    s->http ? on_http_data(*s, bytes) : on_data(*s, bytes);
}

void http2_session::on_data(http2_stream& s, std::string_view bytes) {
  auto size = bytes.size();
  while (!s.discarding && !bytes.empty()) {
    auto before = s.assembler.buffered();
    auto result = s.assembler.feed(bytes);
    partial_.add(s.assembler.buffered() - before);
    if (result == message_assembler::result::message) {
      on_message(s);
    } else if (result == message_assembler::result::bad) {
      abort(s, grpc_refusal{s.assembler.refusal()});
    } else if (over_budget()) {
      refuse_as_too_many(s, too_many_partial_requests);
    } else if (s.message_due == time_point::max()) {
      s.message_due = later(now_, limits_.body_timeout);
      due(s.message_due);
    }
  }
  windows_.give_window(s, size);
}

void http2_session::on_message(http2_stream& s) {
  auto body = s.assembler.take();
  partial_.remove(body.size());
  s.message_due = time_point::max();
  windows_.release_reservation(s);
  if (s.shape->client_stream) {
    s.unread += std::max(body.size() + grpc_prefix_size, least_message_cost);
    // More than the window lets through: it came packed.
    if (s.unread > limits_.max_unread_bytes + 2 * limits_.max_message_bytes)
      refuse_as_too_many(s, "too many unanswered messages on this stream");
    else if (body.size() > least_message_cost // lease renewals pass
             && shared_.refuses_request(under_way_, body.size()))
      refuse_as_too_many(s, too_many_request_bytes);
    else
      emit(s, call_event::what::message, std::move(body));
  } else {
    // grpc-go starts the method with the first message and never looks at what follows it.
    s.discarding = true;
    s.request_bytes = body.size();
    if (shared_.refuses_request(under_way_, body.size()))
      refuse_as_too_many(s, too_many_request_bytes);
    else
      emit(s, call_event::what::request, std::move(body));
  }
}

void http2_session::on_half_close(http2_stream& s) {
  if (s.discarding)
    return;
  if (s.http)
    return on_http_half_close(s);
  const auto& shape = *s.shape;
  auto unary = !shape.client_stream && !shape.server_stream;
  // What grpc-go's server makes of the end of the stream in each place.
  if (!s.assembler.at_boundary())
    abort(s, {unary ? grpc_code::unknown : grpc_code::internal, "unexpected EOF"});
  else if (shape.client_stream)
    emit(s, call_event::what::half_close);
  else
    end(s, {grpc_code::unknown, "EOF"});
  s.discarding = true;
}

void http2_session::on_frame(const nghttp2_frame& frame) {
  switch (frame.hd.type) {
  case NGHTTP2_HEADERS:
  case NGHTTP2_DATA: {
    auto* s = stream(frame.hd.stream_id);
    if (s == nullptr)
      return;
    const bool is_last = (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    if (frame.hd.type == NGHTTP2_HEADERS && frame.headers.cat == NGHTTP2_HCAT_REQUEST) {
      on_request_header(*s, !is_last);
      forget_header();
    } else if (settings_received_) {
      header_due_ = time_point::max();
    }
    if (is_last)
      on_half_close(*s);
    return;
  }
  case NGHTTP2_SETTINGS:
    if (!settings_received_) {
      settings_received_ = true;
      header_due_ = time_point::max();
    } else {
      for (const auto& setting : std::span{frame.settings.iv, frame.settings.niv})
        table_resized_ |= setting.settings_id == NGHTTP2_SETTINGS_HEADER_TABLE_SIZE;
    }
    return;
  case NGHTTP2_RST_STREAM:
    return on_reset();
  case NGHTTP2_PING:
    if ((frame.hd.flags & NGHTTP2_FLAG_ACK) == 0)
      on_ping();
    return;
  default:
    return;
  }
}

void http2_session::charge(http2_stream& s, std::size_t bytes) {
  s.charged += bytes;
  partial_.add(bytes);
}

// What answers the client's frames: a few for each stream that it may open. nghttp2 bounds only
// some kinds.
std::size_t http2_session::max_waiting_frames() const {
  return 1'000
         + std::size_t{4}
             * std::min(limits_.max_concurrent_streams, connection_limits::most_concurrent_streams);
}

bool http2_session::over_budget() const {
  return partial_.bytes() > limits_.max_partial_bytes
         || edge_shared::refuses(shared_.requests, shared_.max_requests, partial_.bytes());
}

} // namespace troupe
