#include "actors/edge/http2/http2_session.hpp"

#include "messages/ensure.hpp"
#include "messages/rpc_table.hpp"

#include <algorithm>
#include <array>
#include <dlfcn.h>
#include <span>
#include <utility>

namespace troupe {

namespace {

nghttp2_session* create_server_session(http2_arena& arena,
                                       const nghttp2_session_callbacks* callbacks,
                                       http2_session* owner) {
  nghttp2_option* option = nullptr;
  ensure(nghttp2_option_new(&option) == 0, "nghttp2 can allocate memory");
  nghttp2_option_set_no_auto_window_update(option, 1);
  nghttp2_option_set_no_auto_ping_ack(option, 1);
  nghttp2_option_set_no_closed_streams(option, 1);
  // field_rules says why.
  nghttp2_option_set_no_http_messaging(option, 1);
  // `on_reset` limits them instead: nghttp2 would queue its GOAWAY without notice.
  nghttp2_option_set_stream_reset_rate_limit(option, UINT32_MAX, UINT32_MAX);
  // From 1.67 on, nghttp2 ends a connection after 1,000 DATA frames on closed streams. A client's
  // END_STREAM is one whenever our response has overtaken it.
  static auto* const set_glitch_limit =
    reinterpret_cast<void (*)(nghttp2_option*, std::uint64_t, std::uint64_t)>(
      ::dlsym(RTLD_DEFAULT, "nghttp2_option_set_glitch_rate_limit"));
  if (set_glitch_limit != nullptr)
    set_glitch_limit(option, UINT32_MAX, UINT32_MAX);
#ifdef __SANITIZE_ADDRESS__
  arena.seal(); // The sanitizer cannot see overflows inside the arena.
#endif
  auto allocator = arena.allocator();
  nghttp2_session* session = nullptr;
  auto created = nghttp2_session_server_new3(&session, callbacks, owner, option, &allocator);
  arena.seal();
  nghttp2_option_del(option);
  ensure(created == 0, "nghttp2 can allocate memory");
  return session;
}

http2_session& session_of(void* user) {
  return *static_cast<http2_session*>(user);
}

std::string_view as_text(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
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

// As in etcd, a stalled watch, election observer or range stream has no timeout. It can still be
// evicted. kube-apiserver reads a range stream at the pace of its decoding, up to the last part.
bool may_stall(const http2_stream& s) {
  if (s.http)
    return !s.ended && s.http->is_streamed;
  return s.shape->method == rpc_method::kv_range_stream
         || (!s.ended && is_subscription(s.shape->method));
}

} // namespace

http2_session::http2_session(const connection_limits& limits, edge_shared& shared, call_id origin,
                             std::string remote, transport_info transport, time_point now)
    : context_(limits, shared, origin, std::move(remote), std::move(transport),
               create_server_session(arena_, callbacks(), this), read_data, now) {
  std::array<nghttp2_settings_entry, 3> settings{{
    {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS,
     std::min(limits.max_concurrent_streams, connection_limits::most_concurrent_streams)},
    {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, limits.stream_window_bytes},
    {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, static_cast<std::uint32_t>(limits.max_header_bytes)},
  }};
  nghttp2_submit_settings(context_.session, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(context_.session, NGHTTP2_FLAG_NONE, 0,
                                        static_cast<std::int32_t>(limits.connection_window_bytes));
}

http2_session::~http2_session() {
  nghttp2_session_del(context_.session);
}

nghttp2_session_callbacks* http2_session::callbacks() {
  static auto* const table = [] {
    nghttp2_session_callbacks* x = nullptr;
    ensure(nghttp2_session_callbacks_new(&x) == 0, "nghttp2 can allocate memory");
    nghttp2_session_callbacks_set_on_begin_headers_callback(x, [](auto, auto frame, void* user) {
      session_of(user).on_header_block(*frame);
      return 0;
    });
    nghttp2_session_callbacks_set_on_header_callback(x, [](auto, auto frame, auto name,
                                                           auto name_size, auto value,
                                                           auto value_size, auto, void* user) {
      return session_of(user).on_field(*frame, as_text(name, name_size),
                                       as_text(value, value_size));
    });
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
      x, [](auto, auto, auto id, auto bytes, auto size, void* user) {
        session_of(user).on_chunk(id, as_text(bytes, size));
        return 0;
      });
    nghttp2_session_callbacks_set_on_frame_recv_callback(x, [](auto, auto frame, void* user) {
      session_of(user).on_frame(*frame);
      return 0;
    });
    nghttp2_session_callbacks_set_on_frame_send_callback(x, [](auto, auto frame, void* user) {
      session_of(user).on_frame_sent(*frame);
      return 0;
    });
    nghttp2_session_callbacks_set_on_frame_not_send_callback(
      x, [](auto, auto frame, auto, void* user) {
        session_of(user).on_frame_not_sent(*frame);
        return 0;
      });
    nghttp2_session_callbacks_set_on_stream_close_callback(x, [](auto, auto id, auto, void* user) {
      session_of(user).on_closed(id);
      return 0;
    });
    nghttp2_session_callbacks_set_send_data_callback(
      x, [](auto, auto, auto header, auto length, auto source, void* user) {
        return session_of(user).append_piece(*static_cast<http2_stream*>(source->ptr), header,
                                             length);
      });
    return x;
  }();
  return table;
}

ssize_t http2_session::read_data(nghttp2_session*, std::int32_t, std::uint8_t*, std::size_t length,
                                 std::uint32_t* flags, nghttp2_data_source* source, void* user) {
  return session_of(user).next_piece(*static_cast<http2_stream*>(source->ptr), length, *flags);
}

// -- input

void http2_session::receive(std::string_view bytes, time_point now, heard& out) {
  if (lifetime_.is_broken())
    return;
  context_.now = now;
  context_.out = &out;
  lifetime_.on_input();
  std::string filtered;
  auto [accepted, dropped_resets] = frame_filter_.apply(bytes, filtered);
  auto taken = nghttp2_session_mem_recv(
    context_.session, reinterpret_cast<const std::uint8_t*>(accepted.data()), accepted.size());
  for (; dropped_resets > 0; --dropped_resets)
    on_reset();
  // Protocol errors are answered by nghttp2 with GOAWAY; what comes back here is a flood or no
  // HTTP/2 at all, and gets nothing.
  if (taken < 0)
    fail_on(static_cast<int>(taken));
  else if (nghttp2_session_get_outbound_queue_size(context_.session) > max_waiting_frames())
    lifetime_.fail("HTTP/2 frame flood: the client keeps sending and does not read");
  http_.dispatch_bodies();
  if (!lifetime_.is_broken())
    http_.dispatch_pages();
  context_.out = nullptr;
}

// What answers the client's frames: a few for each stream that it may open. nghttp2 bounds only
// some kinds.
std::size_t http2_session::max_waiting_frames() const {
  return 1'000
         + std::size_t{4}
             * std::min(context_.limits.max_concurrent_streams,
                        connection_limits::most_concurrent_streams);
}

void http2_session::on_header_block(const nghttp2_frame& frame) {
  forget_header(); // of a block that was refused halfway
  // nghttp2 accepts streams until a queued GOAWAY is written, but that frame declares them
  // unprocessed, and the client sends them again.
  if (context_.excludes_new_streams)
    return;
  lifetime_.start_header_timeout();
  if (frame.headers.cat != NGHTTP2_HCAT_REQUEST)
    return;
  header_stream_ = &context_.streams.add(frame.hd.stream_id);
  header_stream_->last_progress = context_.now;
  charge(*header_stream_, context_.limits.open_stream_bytes);
}

void http2_session::forget_header() {
  if (std::exchange(header_stream_, nullptr) != nullptr)
    header_.reset();
}

void http2_session::charge(http2_stream& s, std::size_t bytes) {
  s.charged += bytes;
  context_.partial.add(bytes);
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
  if (s.header_bytes > context_.limits.max_header_bytes)
    return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  switch (s.rules.on(name, value)) {
  case field_rules::verdict::malformed:
    context_.reset_stream(s.id, NGHTTP2_PROTOCOL_ERROR);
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
  lifetime_.stop_header_timeout();
  if (!s.rules.complete()) {
    s.discarding = true;
    context_.reset_stream(s.id, NGHTTP2_PROTOCOL_ERROR);
    return;
  }
  if (!header_.is_grpc() && context_.transport.serves_http) {
    lifetime_.on_http_request();
    http_.on_header(s, header_, has_body);
  } else if (lifetime_.awaits_http_request()) {
    s.discarding = true;
    lifetime_.reject_grpc_client();
  } else if (lifetime_.no_grpc_cause().empty()) {
    lifetime_.on_grpc_call();
    calls_.on_header(s, header_);
  } else if (context_.shared.quarantined) {
    calls_.end(s, {grpc_code::unavailable, std::string{lifetime_.no_grpc_cause()}});
  } else {
    calls_.end(s, {grpc_code::unimplemented, std::string{lifetime_.no_grpc_cause()}}, "404");
  }
}

void http2_session::on_chunk(std::int32_t id, std::string_view bytes) {
  // What a connection may hold is bounded by its streams, so it never withholds window itself.
  nghttp2_session_consume_connection(context_.session, bytes.size());
  if (auto* s = context_.streams.find(id))
    s->http ? http_.on_data(*s, bytes) : calls_.on_data(*s, bytes);
}

void http2_session::on_frame(const nghttp2_frame& frame) {
  switch (frame.hd.type) {
  case NGHTTP2_HEADERS:
  case NGHTTP2_DATA: {
    auto* s = context_.streams.find(frame.hd.stream_id);
    if (s == nullptr)
      return;
    const bool is_last = (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    if (frame.hd.type == NGHTTP2_HEADERS && frame.headers.cat == NGHTTP2_HCAT_REQUEST) {
      on_request_header(*s, !is_last);
      forget_header();
    } else {
      lifetime_.stop_header_timeout();
    }
    if (is_last && !s->discarding)
      s->http ? http_.on_half_close(*s) : calls_.on_half_close(*s);
    return;
  }
  case NGHTTP2_SETTINGS:
    if (!lifetime_.on_settings(frame.settings)) {
      for (const auto& setting : std::span{frame.settings.iv, frame.settings.niv})
        table_resized_ |= setting.settings_id == NGHTTP2_SETTINGS_HEADER_TABLE_SIZE;
    }
    return;
  case NGHTTP2_RST_STREAM:
    return on_reset();
  case NGHTTP2_PING:
    if ((frame.hd.flags & NGHTTP2_FLAG_ACK) == 0)
      on_ping(frame.ping);
    else
      lifetime_.on_ping_ack(frame.ping);
    return;
  default:
    return;
  }
}

/// @param error a result of nghttp2, which is negative for an error.
void http2_session::fail_on(int error) {
  if (error < 0 && !lifetime_.is_broken())
    lifetime_.fail(std::string{"HTTP/2 error: "} + nghttp2_strerror(error));
}

void http2_session::on_ping(const nghttp2_ping& ping) {
  fail_on(ping_responder_.on_ping(context_.session, ping));
  // etcd serves these connections with Go's HTTP/2 server, which has no rule for keepalive pings.
  const bool is_abuse =
    lifetime_.is_http_only() || (context_.transport.tls && context_.transport.serves_http)
      ? pings_.is_flood(context_.now) && !lifetime_.is_closing()
      : pings_.breaks_grpc_rule(context_.now, !context_.streams.all().empty(),
                                context_.limits.keepalive_min_time);
  if (is_abuse)
    lifetime_.close(NGHTTP2_ENHANCE_YOUR_CALM, "too_many_pings");
}

void http2_session::on_reset() {
  if (resets_.overflows(context_.now, context_.limits.reset_burst,
                        context_.limits.resets_per_second)
      && !lifetime_.is_closing())
    lifetime_.close(NGHTTP2_INTERNAL_ERROR, "too many stream resets");
}

void http2_session::on_closed(std::int32_t id) {
  auto* s = context_.streams.find(id);
  if (s == nullptr)
    return;
  s->http ? http_.cancel(*s) : calls_.on_lost(*s);
  if (s == header_stream_)
    forget_header();
  if (s->http)
    http_.on_closed(*s);
  context_.responses.release(*s);
  context_.partial.remove(s->assembler.buffered() + s->charged);
  s->assembler.reset(context_.limits.max_message_bytes); // a spare stream must not keep the buffer
  context_.windows.release_reservation(*s);
  context_.streams.remove(*s);
  lifetime_.on_stream_closed();
}

// -- output

void http2_session::answer(rpc_answer answer, time_point now, heard& out) {
  auto* s = context_.streams.find(answer.call.stream);
  if (s == nullptr || s->http || s->ended || lifetime_.is_broken())
    return;
  context_.now = now;
  context_.out = &out;
  calls_.answer(*s, answer);
  context_.out = nullptr;
}

void http2_session::answer(http_response response, time_point now, std::int64_t unix_seconds) {
  auto* s = context_.streams.find(response.call.stream);
  if (s == nullptr)
    http_.release_page(response.call.stream);
  if (s == nullptr || !s->http || !s->dispatched || s->responded || lifetime_.is_broken())
    return;
  context_.now = now;
  http_.answer(*s, std::move(response), unix_seconds);
}

void http2_session::answer(http_body_part part, time_point now, heard& out) {
  auto* s = context_.streams.find(part.call.stream);
  if (s == nullptr || !s->http || !s->responded || s->ended || lifetime_.is_broken())
    return;
  context_.now = now;
  context_.out = &out;
  http_.answer(*s, std::move(part));
  context_.out = nullptr;
}

bool http2_session::retry_read(const postponed_read& read, heard& out) {
  auto* s = context_.streams.find(read.stream);
  return s == nullptr || s->ended || lifetime_.is_broken() || calls_.retry_read(*s, read, out);
}

void http2_session::write(std::vector<char>& to, std::size_t budget, time_point now, heard& out) {
  if (lifetime_.is_broken() || lifetime_.withholds_settings())
    return;
  context_.now = now;
  context_.out = &out;
  to_ = &to;
  write_until_ = budget;
  while (to.size() < budget) {
    const std::uint8_t* bytes = nullptr;
    auto before = to.size();
    auto n = nghttp2_session_mem_send(context_.session, &bytes);
    fail_on(static_cast<int>(n));
    if (n <= 0 && to.size() == before)
      break;
    if (n > 0)
      to.insert(to.end(), bytes, bytes + n);
  }
  if (!lifetime_.is_broken())
    http_.dispatch_pages();
  to_ = nullptr;
  context_.out = nullptr;
}

bool http2_session::wants_write() const {
  return !lifetime_.is_broken() && !lifetime_.withholds_settings()
         && (nghttp2_session_want_write(context_.session) != 0 || http_.can_dispatch_page());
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
      calls_.submit_trailer(s);
    }
  }
  return static_cast<ssize_t>(n);
}

int http2_session::append_piece(http2_stream& s, const std::uint8_t* header, std::size_t length) {
  // nghttp2 may have prepared this frame before the stream's output was dropped.
  if (s.dropped)
    return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
  // nghttp2 would go on as long as there is data.
  if (to_->size() >= write_until_)
    return NGHTTP2_ERR_WOULDBLOCK;
  const auto data_at = to_->size();
  to_->insert(to_->end(), header, header + frame_header_size);
  s.unsent.move_to(*to_, length);
  if (!s.http && (header[frame_flags_at] & NGHTTP2_FLAG_END_STREAM) != 0)
    append_ok_trailer(*to_, data_at);
  context_.responses.on_sent(length);
  fail_on(ping_responder_.on_data_sent(context_.session, length));
  s.last_progress = context_.now;
  s.http ? http_.report_writable(s) : calls_.report_writable(s);
  return 0;
}

void http2_session::on_frame_sent(const nghttp2_frame& frame) {
  if (frame.hd.type == NGHTTP2_GOAWAY)
    on_goaway_sent(frame.goaway);
  if (frame.hd.type != NGHTTP2_HEADERS && frame.hd.type != NGHTTP2_DATA)
    return;
  pings_.on_response_frame();
  if (auto* s = lifetime_.has_carried_http() ? context_.streams.find(frame.hd.stream_id) : nullptr;
      s != nullptr && s->http)
    return http_.on_frame_sent(*s, frame);
  // The answer is complete but the client still sends: it may stop (RFC 9113, 8.1).
  if ((frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0
      && nghttp2_session_get_stream_remote_close(context_.session, frame.hd.stream_id) == 0)
    context_.reset_stream(frame.hd.stream_id, NGHTTP2_NO_ERROR);
}

// Without its header or trailer the client would wait for ever.
void http2_session::on_frame_not_sent(const nghttp2_frame& frame) {
  if (frame.hd.type == NGHTTP2_HEADERS && context_.streams.find(frame.hd.stream_id) != nullptr)
    context_.reset_stream(frame.hd.stream_id, NGHTTP2_INTERNAL_ERROR);
}

// Covers the protocol errors that nghttp2 answers by itself.
void http2_session::on_goaway_sent(const nghttp2_goaway& frame) {
  if (frame.error_code == NGHTTP2_NO_ERROR)
    return lifetime_.on_goaway_sent();
  auto cause = std::string{"sent GOAWAY "} + nghttp2_http2_strerror(frame.error_code);
  if (frame.opaque_data_len > 0)
    cause.append(": ").append(as_text(frame.opaque_data, frame.opaque_data_len));
  if (frame.error_code == NGHTTP2_ENHANCE_YOUR_CALM && pings_.has_strikes())
    cause += "; the client's keepalive time must be at least --grpc-keepalive-min-time";
  context_.warn(client_warning::what::closed_connection, std::move(cause));
}

void http2_session::list_output(std::vector<output_holder>& to) const {
  for (const auto* s : context_.streams.all()) {
    if (s->unsent.empty() && s->reservation.bytes() == 0)
      continue;
    output_holder holder{.connection = context_.origin.connection,
                         .stream = s->id,
                         .is_watch = s->http ? s->http->is_streamed
                                             : s->shape->method == rpc_method::watch_watch,
                         .last_progress = s->unsent.empty() ? time_point::max() : s->last_progress,
                         .client = context_.responses.recipient_of(*s)};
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
  auto* s = context_.streams.find(id);
  if (s == nullptr)
    return;
  context_.now = now;
  context_.out = &out;
  give_up(*s, std::string{eviction_cause});
  context_.out = nullptr;
}

void http2_session::give_up(http2_stream& s, std::string cause) {
  s.http ? http_.give_up(s, std::move(cause)) : calls_.give_up(s, std::move(cause));
}

// -- timeouts and shutdown

void http2_session::check(time_point now, heard& out) {
  if (lifetime_.is_broken() || now < context_.next_check)
    return;
  context_.now = now;
  context_.out = &out;
  auto next = lifetime_.check();
  // A stream that ends here stays in the list until its answer is written.
  for (auto* s : context_.streams.all())
    check_stream(*s, next);
  context_.next_check = next;
  context_.out = nullptr;
}

void http2_session::check_stream(http2_stream& s, time_point& next) {
  s.http ? http_.check(s) : calls_.check(s);
  if (!s.unsent.empty()) {
    auto stalled = deadline_after(s.last_progress, context_.limits.stall_timeout);
    if (stalled <= context_.now && !may_stall(s))
      give_up(s, "timed out waiting for the client to read its response");
    else
      next = std::min(next, std::max(stalled, context_.now + context_.limits.stall_timeout / 4));
  }
  next = std::min({next, s.deadline, s.message_due});
}

void http2_session::drain(time_point now) {
  context_.now = now;
  lifetime_.drain();
}

void http2_session::lost(heard& out) {
  context_.out = &out;
  for (auto* s : context_.streams.all())
    s->http ? http_.cancel(*s) : calls_.on_lost(*s);
  context_.out = nullptr;
  lifetime_.on_lost();
}

} // namespace troupe
