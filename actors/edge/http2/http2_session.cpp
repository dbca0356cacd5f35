#include "actors/edge/http2/http2_session.hpp"

#include "actors/edge/http2/http2_callbacks.hpp"
#include "actors/edge/protocol/answer_status.hpp"
#include "actors/grpc/status_table.hpp"
#include "messages/ensure.hpp"
#include "messages/rpc_table.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace troupe {

namespace {

constexpr std::size_t max_spare_streams = 128;

std::string_view why_no_grpc(const edge_shared& shared, const transport_info& transport) {
  if (!shared.http.takes_calls)
    return "gRPC is not served on --listen-metrics-urls";
  if (!transport.serves_grpc)
    return "gRPC is not served on --listen-client-http-urls";
  if (shared.quarantined)
    return "this member is quarantined because its state is corrupt; use another member";
  return {};
}

nghttp2_session* create_server_session(http2_arena& arena, http2_session* owner) {
  nghttp2_option* option = nullptr;
  ensure(nghttp2_option_new(&option) == 0, "nghttp2 can allocate memory");
  nghttp2_option_set_no_auto_window_update(option, 1);
  nghttp2_option_set_no_closed_streams(option, 1);
  // field_rules says why.
  nghttp2_option_set_no_http_messaging(option, 1);
  // `on_reset` limits them instead: nghttp2 would queue its GOAWAY without notice.
  nghttp2_option_set_stream_reset_rate_limit(option, UINT32_MAX, UINT32_MAX);
#ifdef __SANITIZE_ADDRESS__
  arena.seal(); // The sanitizer cannot see overflows inside the arena.
#endif
  auto allocator = arena.allocator();
  nghttp2_session* session = nullptr;
  auto created =
    nghttp2_session_server_new3(&session, http2_callbacks::table(), owner, option, &allocator);
  arena.seal();
  nghttp2_option_del(option);
  ensure(created == 0, "nghttp2 can allocate memory");
  return session;
}

} // namespace

http2_session::http2_session(const connection_limits& limits, edge_shared& shared, call_id origin,
                             std::string remote, transport_info transport, time_point now)
    : limits_(limits), shared_(shared), origin_(origin), remote_(std::move(remote)),
      transport_(std::move(transport)), session_(create_server_session(arena_, this)),
      windows_(limits, session_), responses_(limits, shared, remote_), now_(now),
      partial_(shared.requests), under_way_(shared.under_way),
      no_grpc_cause_(why_no_grpc(shared, transport_)), idle_since_(now),
      header_due_(later(now, limits.header_timeout)), last_heard_(now) {
  std::array<nghttp2_settings_entry, 3> settings{{
    {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS,
     std::min(limits.max_concurrent_streams, connection_limits::most_concurrent_streams)},
    {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, limits.stream_window_bytes},
    {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, static_cast<std::uint32_t>(limits.max_header_bytes)},
  }};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
  nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0,
                                        static_cast<std::int32_t>(limits.connection_window_bytes));
  due(header_due_);
  // On an HTTP-only listener etcd closes a plaintext gRPC connection, and responds 404 over TLS.
  if (!no_grpc_cause_.empty() && (shared.quarantined || !transport_.tls)) {
    first_request_due_ = later(now, limits.first_request_timeout);
    due(first_request_due_);
  }
  if (limits.keepalive_interval.count() > 0)
    due(later(now, limits.keepalive_interval));
}

http2_session::~http2_session() {
  nghttp2_session_del(session_);
  for (auto* s : streams_)
    delete s;
}

void http2_session::receive(std::string_view bytes, time_point now, heard& out) {
  if (broken_)
    return;
  now_ = now;
  out_ = &out;
  last_heard_ = now;
  ping_answer_due_ = time_point::max();
  std::string filtered;
  bytes = goaway_filter_.apply(bytes, filtered);
  auto taken = nghttp2_session_mem_recv(
    session_, reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  // Protocol errors are answered by nghttp2 with GOAWAY; what comes back here is a flood or no
  // HTTP/2 at all, and gets nothing.
  if (taken < 0)
    fail(std::string{"HTTP/2 error: "} + nghttp2_strerror(static_cast<int>(taken)));
  else if (nghttp2_session_get_outbound_queue_size(session_) > max_waiting_frames())
    fail("HTTP/2 frame flood: the client keeps sending and does not read");
  dispatch_bodies();
  dispatch_pages();
  out_ = nullptr;
}

void http2_session::reject_grpc_client() {
  if (!std::exchange(broken_, true))
    shared_.warnings.push_back(
      {client_warning::what::rejected_connection, remote_, std::string{no_grpc_cause_}});
}

void http2_session::fail(std::string cause) {
  broken_ = true;
  shared_.warnings.push_back({client_warning::what::closed_connection, remote_, std::move(cause)});
}

void http2_session::answer(rpc_answer answer, time_point now, heard& out) {
  auto* s = stream(answer.call.stream);
  if (s == nullptr || s->http || s->ended || broken_)
    return;
  now_ = now;
  out_ = &out;
  auto charge =
    answer.has_message ? responses_.charge_for(*s, answer) : std::optional{output_charge{}};
  if (!charge) {
    postpone_read(*s, answer);
    out_ = nullptr;
    return;
  }
  s->only_read = answer.only_read;
  s->unread = 0;
  const auto method = s->shape->method;
  if (shared_.calls && answer.has_message) {
    shared_.calls->sent(method, std::max(answer.bundled, 1U));
    shared_.calls->add_response_bytes({s->metadata.get(), method, s->request.view()},
                                      answer.message.size());
  }
  if (answer.has_message && !push(*s, answer, std::move(*charge))) {
    const std::string cause = "too many unread responses on this stream";
    shared_.warnings.push_back({client_warning::what::reset_stream, remote_, cause, s->shape});
    abort(*s, {is_resumable(method) ? grpc_code::unavailable : grpc_code::resource_exhausted,
               "etcdserver: " + cause});
  } else if (answer.error == errc::not_serving && is_resumable(method) && !s->responded
             && !s->metadata->token.empty()) {
    refuse_stream(*s);
  } else if (answer.ends) {
    end(*s, status_of(answer, method));
  } else if (answer.has_message) {
    s->owes_writable |= answer.wants_writable && s->shape->server_stream;
    respond(*s);
  }
  // The later parts of a range are counted under the key of its request.
  if (s->ended || method != rpc_method::kv_range_stream)
    s->request = {};
  if (s->withheld > 0)
    windows_.give_window(*s, 0);
  out_ = nullptr;
}

void http2_session::write(std::vector<char>& to, std::size_t budget, time_point now, heard& out) {
  if (broken_ || withholds_settings())
    return;
  now_ = now;
  out_ = &out;
  to_ = &to;
  write_until_ = budget;
  while (to.size() < budget) {
    const std::uint8_t* bytes = nullptr;
    auto before = to.size();
    auto n = nghttp2_session_mem_send(session_, &bytes);
    if (n < 0)
      fail(std::string{"HTTP/2 error: "} + nghttp2_strerror(static_cast<int>(n)));
    if (n <= 0 && to.size() == before)
      break;
    if (n > 0)
      to.insert(to.end(), bytes, bytes + n);
  }
  dispatch_pages();
  to_ = nullptr;
  out_ = nullptr;
}

bool http2_session::wants_write() const {
  return !broken_ && !withholds_settings()
         && (nghttp2_session_want_write(session_) != 0 || can_dispatch_page());
}

bool http2_session::finished() const {
  if (broken_)
    return true;
  if (nghttp2_session_want_write(session_) != 0)
    return false;
  return closing_ || nghttp2_session_want_read(session_) == 0
         || (draining_ == draining::final_notice && streams_.empty());
}

void http2_session::lost(heard& out) {
  out_ = &out;
  for (auto* s : streams_) {
    cancel(*s);
    count_end(*s, grpc_code::canceled);
  }
  out_ = nullptr;
  broken_ = true;
}

void http2_session::drain(time_point now) {
  if (draining_ != draining::no || broken_)
    return;
  now_ = now;
  draining_ = draining::announced;
  nghttp2_submit_shutdown_notice(session_);
  // Calls that were under way when the client reads the notice still count (RFC 9113, 6.8).
  due(later(now, std::chrono::milliseconds{100}));
}

// -- streams

http2_stream* http2_session::stream(std::int32_t id) const {
  return static_cast<http2_stream*>(nghttp2_session_get_stream_user_data(session_, id));
}

http2_stream& http2_session::open_stream(std::int32_t id) {
  std::unique_ptr<http2_stream> fresh;
  if (spare_.empty()) {
    fresh = std::make_unique<http2_stream>();
  } else {
    fresh = std::move(spare_.back());
    spare_.pop_back();
  }
  fresh->id = id;
  fresh->position = streams_.size();
  fresh->last_progress = now_;
  streams_.push_back(fresh.get());
  charge(*fresh, limits_.open_stream_bytes);
  nghttp2_session_set_stream_user_data(session_, id, fresh.get());
  return *fresh.release();
}

void http2_session::close_stream(http2_stream& s) {
  nghttp2_session_set_stream_user_data(session_, s.id, nullptr);
  if (&s == header_stream_)
    forget_header();
  if (s.http)
    close_http(s);
  responses_.release(s);
  partial_.remove(s.assembler.buffered() + s.charged);
  s.assembler.reset(limits_.max_message_bytes); // a spare stream must not keep the buffer
  windows_.release_reservation(s);
  streams_[s.position] = streams_.back();
  streams_[s.position]->position = s.position;
  streams_.pop_back();
  if (is_http_only() && streams_.empty()) {
    idle_since_ = now_;
    due_in(limits_.idle_timeout);
  }
  std::unique_ptr<http2_stream> owner{&s};
  if (spare_.size() < max_spare_streams) {
    owner->reset();
    spare_.push_back(std::move(owner));
  }
}

void http2_session::on_closed(std::int32_t id) {
  auto* s = stream(id);
  if (s == nullptr)
    return;
  // A header block that was refused half way is never reported as complete.
  if (settings_received_)
    header_due_ = time_point::max();
  cancel(*s);
  count_end(*s, grpc_code::canceled);
  close_stream(*s);
}

call_event http2_session::event_of(const http2_stream& s, call_event::what kind, blob body) const {
  return {.kind = kind,
          .call = {origin_.edge, origin_.connection, s.id},
          .method = s.shape->method,
          .body = std::move(body),
          .metadata = has_metadata(kind) ? s.metadata : nullptr,
          .deadline = s.deadline};
}

void http2_session::emit(http2_stream& s, call_event::what kind, std::string body) {
  auto begins = kind == call_event::what::request || kind == call_event::what::open;
  if (begins) {
    s.dispatched = true;
    s.dispatched_at = now_;
    if (draining_ == draining::final_notice)
      due(now_);
  }
  count_heard(s, kind);
  out_->calls.push_back(event_of(s, kind, under_way_.hold(std::move(body))));
  if (kind == call_event::what::request)
    s.request = out_->calls.back().body;
}

void http2_session::count_heard(const http2_stream& s, call_event::what kind) {
  if (!shared_.calls)
    return;
  auto method = s.shape->method;
  if (kind == call_event::what::request || kind == call_event::what::open)
    shared_.calls->started(method, s.metadata->client_api_version);
  if (kind == call_event::what::request || kind == call_event::what::message)
    shared_.calls->received(method);
}

void http2_session::count_end(http2_stream& s, grpc_code code) {
  if (!s.dispatched || s.http || std::exchange(s.counted, true))
    return;
  const auto* shape = s.shape;
  const auto took = now_ - s.dispatched_at;
  const auto response_bytes = s.unsent.bytes() - std::min(s.unsent.bytes(), grpc_prefix_size);
  if (shared_.calls) {
    shared_.calls->handled(shape->method, static_cast<std::size_t>(code), took, s.only_read);
    shared_.calls->add_duration({s.metadata.get(), shape->method, s.request.view()}, took,
                                response_bytes);
  }
  if (is_slow_call(*shape, took, limits_.slow_call_duration)) {
    shared_.slow_calls.push_back({shape, remote_, took, s.request_bytes, response_bytes, code,
                                  request_content(shape->method, s.request.view())});
  }
}

void http2_session::cancel(http2_stream& s) {
  if (!s.dispatched || s.ended)
    return;
  if (s.http)
    emit_http(s, http_event::what::gone);
  else
    emit(s, call_event::what::cancel);
}

} // namespace troupe
