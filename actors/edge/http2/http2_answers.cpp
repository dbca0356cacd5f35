// The half of http2_session that writes: answers in, frames out.

#include "actors/edge/http2/http2_callbacks.hpp"
#include "actors/edge/http2/http2_session.hpp"
#include "actors/grpc/http2_field.hpp"
#include "actors/grpc/status_table.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace troupe {

namespace {

// nghttp2 sends no header block above 64 KiB, and percent-encoding takes three bytes for one.
constexpr std::size_t max_status_text_bytes = 4'096;

// Not inside of a UTF-8 character.
void cut_status_text(std::string& text) {
  if (text.size() <= max_status_text_bytes)
    return;
  auto size = max_status_text_bytes;
  while (size > 0 && (static_cast<unsigned char>(text[size]) & 0xc0) == 0x80)
    --size;
  text.resize(size);
}

// clientv3 logs in whenever it reopens a watch stream. It strips the code from every error text
// that it knows, and then takes the error as final. A caller with `hasleader` wants just that.
void make_login_retryable(grpc_refusal& status, bool require_leader) {
  if (require_leader && status.text == status_of(errc::no_leader).text)
    return;
  if (status.text == status_of(errc::too_many_requests).text
      || (status.code == grpc_code::unavailable && status.text.starts_with("etcdserver: ")))
    status = {grpc_code::unavailable, "login failed, try again: " + status.text};
}

std::string_view number_of(grpc_code code) {
  constexpr std::array<std::string_view, 17> names{
    "0", "1", "2", "3", "4", "5", "6", "7", "8", "9", "10", "11", "12", "13", "14", "15", "16"};
  return names[static_cast<std::size_t>(code)];
}

constexpr std::size_t frame_header_size = 9;
constexpr std::size_t frame_flags_at = 4;

/// Appends the HEADERS frame that ends a successful call, and moves END_STREAM to it from the DATA
/// frame at `data_at`. This spares nghttp2 one of the three frames of a unary response. The field
/// is an HPACK literal without indexing, so nghttp2's compression state stays valid.
void append_ok_trailer(std::vector<char>& to, std::size_t data_at) {
  using namespace std::string_view_literals;
  constexpr auto block = "\0\013grpc-status\0010"sv;
  constexpr auto stream_id_at = frame_flags_at + 1;
  std::array<char, frame_header_size> header{0, 0, block.size(), NGHTTP2_HEADERS,
                                             NGHTTP2_FLAG_END_HEADERS | NGHTTP2_FLAG_END_STREAM};
  std::copy_n(&to[data_at + stream_id_at], sizeof(std::int32_t), &header[stream_id_at]);
  to[data_at + frame_flags_at] = NGHTTP2_FLAG_NONE;
  to.insert(to.end(), header.begin(), header.end());
  to.insert(to.end(), block.begin(), block.end());
}

} // namespace

// False if the stream holds too much already; one answer of any size may join an empty stream.
bool http2_session::push(http2_stream& s, rpc_answer& answer, output_charge&& charge) {
  if (s.unsent.bytes() > limits_.max_stream_unsent_bytes)
    return false;
  if (s.unsent.empty()) {
    s.last_progress = now_;
    due_in(limits_.stall_timeout);
  }
  auto before = s.unsent.bytes();
  if (answer.bundled > 0)
    s.unsent.push_bundle(std::move(answer.message), std::move(charge));
  else
    s.unsent.push(std::move(answer.message), std::move(answer.tail), std::move(charge));
  responses_.on_queued(s.unsent.bytes() - before);
  return true;
}

void http2_session::end(http2_stream& s, grpc_refusal status, std::string_view http_status) {
  if (s.ended)
    return;
  s.ended = true;
  s.discarding = true;
  s.status = std::move(status);
  if (const auto* shape = s.shape;
      shape != nullptr && shape->method == rpc_method::auth_authenticate)
    make_login_retryable(s.status, s.metadata && s.metadata->require_leader);
  cut_status_text(s.status.text);
  count_end(s, s.status.code);
  s.reservation = {};
  s.deadline = time_point::max();
  s.message_due = time_point::max();
  partial_.remove(s.assembler.buffered());
  s.assembler.reset(limits_.max_message_bytes);
  windows_.release_reservation(s);
  respond(s, http_status);
}

void http2_session::abort(http2_stream& s, grpc_refusal status) {
  cancel(s);
  end(s, std::move(status));
}

// clientv3 logs in before each stream, and both calls advance its round robin. With two endpoints
// it would always log in at the other and return here. grpc-go retries this reset without a login.
void http2_session::refuse_stream(http2_stream& s) {
  s.responded = true;
  end(s, {grpc_code::unavailable, ""});
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, s.id, NGHTTP2_REFUSED_STREAM);
}

void http2_session::refuse_as_too_many(http2_stream& s, std::string_view cause) {
  shared_.warnings.push_back(
    {client_warning::what::rejected_call, remote_, std::string{cause}, s.shape});
  const auto row = status_of(errc::too_many_requests, s.shape->method);
  abort(s, {row.code, std::string{row.text}});
}

void http2_session::respond(http2_stream& s, std::string_view http_status) {
  if (s.responded) {
    if (std::exchange(s.deferred, false))
      nghttp2_session_resume_data(session_, s.id);
    return;
  }
  s.responded = true;
  std::array<nghttp2_nv, 4> header{fixed_field(":status", http_status),
                                   fixed_field("content-type", "application/grpc")};
  nghttp2_data_provider provider{{.ptr = &s}, http2_callbacks::read_data};
  if (!s.ended || !s.unsent.empty()) {
    nghttp2_submit_response(session_, s.id, header.data(), 2, &provider);
    return;
  }
  // Nothing but a status: one header block says it all.
  std::string text;
  append_percent_encoded(text, s.status.text);
  header[2] = fixed_field("grpc-status", number_of(s.status.code));
  header[3] = copied_field("grpc-message", text);
  nghttp2_submit_response(session_, s.id, header.data(), text.empty() ? 3 : 4, nullptr);
}

void http2_session::submit_trailer(http2_stream& s) {
  std::string text;
  append_percent_encoded(text, s.status.text);
  std::array<nghttp2_nv, 2> trailer{fixed_field("grpc-status", number_of(s.status.code)),
                                    copied_field("grpc-message", text)};
  nghttp2_submit_trailer(session_, s.id, trailer.data(), text.empty() ? 1 : 2);
}

ssize_t http2_session::next_piece(http2_stream& s, std::size_t length, std::uint32_t& flags) {
  if (s.dropped || (s.unsent.empty() && !s.ended)) {
    s.deferred = true;
    return NGHTTP2_ERR_DEFERRED;
  }
  auto n = std::min(length, s.unsent.bytes());
  if (n > 0)
    flags |= NGHTTP2_DATA_FLAG_NO_COPY;
  if (n == s.unsent.bytes() && s.ended) {
    flags |= NGHTTP2_DATA_FLAG_EOF;
    // After a resize, the next header block must announce the table's size (RFC 7541, 4.2).
    const bool appends_trailer =
      n > 0 && s.status.code == grpc_code::ok && s.status.text.empty() && !table_resized_;
    if (!s.http && !appends_trailer) {
      flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      submit_trailer(s);
    }
  }
  return static_cast<ssize_t>(n);
}

// False if the budget is used up: nghttp2 would go on as long as there is data.
bool http2_session::append_piece(http2_stream& s, const std::uint8_t* header, std::size_t length) {
  if (to_->size() >= write_until_)
    return false;
  const auto data_at = to_->size();
  to_->insert(to_->end(), header, header + frame_header_size);
  s.unsent.move_to(*to_, length);
  if (!s.http && (header[frame_flags_at] & NGHTTP2_FLAG_END_STREAM) != 0)
    append_ok_trailer(*to_, data_at);
  responses_.on_sent(length);
  s.last_progress = now_;
  report_writable(s);
  return true;
}

void http2_session::report_writable(http2_stream& s) {
  if (!s.owes_writable || s.ended || s.unsent.bytes() > shared_.low_water(limits_.low_water_bytes))
    return;
  s.owes_writable = false;
  if (s.http)
    emit_http(s, http_event::what::writable);
  else
    emit(s, call_event::what::writable);
}

// Covers the protocol errors that nghttp2 answers by itself.
void http2_session::on_goaway_sent(const nghttp2_goaway& frame) {
  if (frame.error_code == NGHTTP2_NO_ERROR)
    return;
  auto cause = std::string{"sent GOAWAY "} + nghttp2_http2_strerror(frame.error_code);
  if (frame.opaque_data_len > 0)
    cause.append(": ").append(reinterpret_cast<const char*>(frame.opaque_data),
                              frame.opaque_data_len);
  if (frame.error_code == NGHTTP2_ENHANCE_YOUR_CALM && pings_.has_strikes())
    cause += "; the client's keepalive time must be at least --grpc-keepalive-min-time";
  shared_.warnings.push_back({client_warning::what::closed_connection, remote_, std::move(cause)});
}

void http2_session::on_frame_sent(const nghttp2_frame& frame) {
  if (frame.hd.type == NGHTTP2_GOAWAY)
    on_goaway_sent(frame.goaway);
  if (frame.hd.type != NGHTTP2_HEADERS && frame.hd.type != NGHTTP2_DATA)
    return;
  pings_.on_response_frame();
  if (auto* s = carried_http_ ? stream(frame.hd.stream_id) : nullptr; s != nullptr && s->http)
    return on_http_frame_sent(*s, frame);
  // The answer is complete but the client still sends: it may stop (RFC 9113, 8.1).
  if ((frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0
      && nghttp2_session_get_stream_remote_close(session_, frame.hd.stream_id) == 0)
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, frame.hd.stream_id, NGHTTP2_NO_ERROR);
}

// Without its header or trailer the client would wait for ever.
void http2_session::on_frame_not_sent(const nghttp2_frame& frame) {
  if (frame.hd.type == NGHTTP2_HEADERS && stream(frame.hd.stream_id) != nullptr)
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, frame.hd.stream_id,
                              NGHTTP2_INTERNAL_ERROR);
}

// The second execution also lies within the call, so the read stays linearizable.
void http2_session::postpone_read(http2_stream& s, const rpc_answer& answer) {
  if (!answer.ends)
    emit(s, call_event::what::cancel);
  shared_.postponed_reads.push_back(
    {origin_.connection, s.id, answer.message.size(), responses_.recipient_of(s)});
}

bool http2_session::retry_read(const postponed_read& read, heard& out) {
  auto* s = stream(read.stream);
  if (s == nullptr || s->ended || broken_)
    return true;
  if (!responses_.reserve(*s, read))
    return false;
  out.calls.push_back(event_of(*s, call_event::what::request, s->request));
  return true;
}

void http2_session::list_output(std::vector<output_holder>& to) const {
  for (const auto* s : streams_) {
    if (s->unsent.empty() && s->reservation.bytes() == 0)
      continue;
    output_holder holder{.connection = origin_.connection,
                         .stream = s->id,
                         .is_watch = s->http ? s->http->is_streamed
                                             : s->shape->method == rpc_method::watch_watch,
                         .last_progress = s->unsent.empty() ? time_point::max() : s->last_progress,
                         .client = responses_.recipient_of(*s)};
    const auto add = [&](const output_charge& charge) {
      holder.oversized = holder.oversized || charge.is_oversized();
      holder.bytes += charge.is_oversized() ? 0 : charge.bytes();
    };
    add(s->reservation);
    s->unsent.for_each_charge(add);
    to.push_back(holder);
  }
}

void http2_session::evict(std::int32_t id, time_point now, heard& out) {
  auto* s = stream(id);
  if (s == nullptr)
    return;
  now_ = now;
  out_ = &out;
  give_up(*s, std::string{eviction_cause});
  out_ = nullptr;
}

} // namespace troupe
