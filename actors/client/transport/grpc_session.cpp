#include "actors/client/transport/grpc_session.hpp"

#include "actors/client/transport/grpc_callbacks.hpp"
#include "actors/grpc/http2_field.hpp"
#include "actors/runtime/text/base64.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace troupe::clients {

namespace {

constexpr std::size_t send_chunk_bytes = 256 << 10;

/// nghttp2 sends no header block above 64 KiB.
constexpr std::uint32_t max_header_list_bytes = 60 << 10;

grpc_options with_defaults(grpc_options options) {
  using namespace std::chrono;
  const auto limit = [](nanoseconds& span, nanoseconds least) {
    span = std::clamp<nanoseconds>(span, least, years{1});
  };
  limit(options.dial_timeout, 1s);
  // Servers close the connection of a client that pings too often.
  limit(options.keepalive_time, 10s);
  limit(options.keepalive_timeout, 0s);
  if (options.max_request_bytes <= 0)
    options.max_request_bytes = 2 << 20;
  if (options.max_receive_bytes <= 0)
    options.max_receive_bytes = std::numeric_limits<int>::max();
  return options;
}

std::string authority_of(const dial::address& to, const grpc_options& options) {
  if (to.tls && !options.credentials->flags().server_name.empty())
    return options.credentials->flags().server_name;
  return to.unix_path.empty() ? to.name() : "localhost";
}

} // namespace

grpc_session::grpc_session(dial::address to, grpc_options options)
    : to_{std::move(to)}, options_{with_defaults(std::move(options))},
      authority_{authority_of(to_, options_)},
      http2_{callbacks::new_http2(*this), nghttp2_session_del} {}

grpc_session::call_state* grpc_session::find(grpc_call_id id) {
  const auto found = calls_.find(id);
  return found == calls_.end() ? nullptr : &found->second;
}

void grpc_session::call(grpc_call_id id, call_headers headers, blob request) {
  open(id, std::move(headers));
  write(id, std::move(request));
  if (auto* call = find(id)) {
    call->writes_closed = true;
    call->reports_writes = false;
  }
}

void grpc_session::open(grpc_call_id id, call_headers headers) {
  auto& call = calls_.try_emplace(calls_.end(), id)->second;
  call.id = id;
  call.request = std::move(headers);
  if (const auto problem = metadata_problem(call.request); !problem.empty())
    finish(call, {grpc_code::invalid_argument, problem});
  else if (refusal_)
    finish(call, *refusal_);
}

void grpc_session::write(grpc_call_id id, blob message) {
  auto* call = find(id);
  if (call == nullptr || call->writes_closed)
    return;
  if (std::cmp_greater(message.size(), options_.max_request_bytes))
    return finish(*call, {grpc_code::resource_exhausted,
                          "Sent message larger than max (" + std::to_string(message.size())
                            + " vs. " + std::to_string(options_.max_request_bytes) + ")"});
  call->outbox.push_back(std::move(message));
  if (call->stream != 0)
    nghttp2_session_resume_data(http2_.get(), call->stream);
}

void grpc_session::close_writes(grpc_call_id id) {
  if (auto* call = find(id)) {
    call->writes_closed = true;
    if (call->stream != 0)
      nghttp2_session_resume_data(http2_.get(), call->stream);
  }
}

void grpc_session::cancel(grpc_call_id id) {
  if (auto* call = find(id))
    remove(*call);
}

void grpc_session::acknowledge(grpc_call_id id, std::size_t bytes) {
  if (auto* call = find(id)) {
    call->unread_bytes -= bytes;
    refill_window(*call);
  }
}

void grpc_session::refill_window(call_state& call) {
  if (call.withheld_bytes > 0 && call.unread_bytes <= options_.read_ahead_bytes)
    nghttp2_session_consume_stream(http2_.get(), call.stream,
                                   std::exchange(call.withheld_bytes, 0));
}

void grpc_session::finish(call_state& call, call_status status) {
  status.not_executed |= call.stream == 0;
  events_.push_back(
    {.what = grpc_event::kind::ended,
     .call = call.id,
     .status = status.ok() ? nullptr : std::make_shared<call_status>(std::move(status))});
  remove(call);
}

void grpc_session::remove(call_state& call) {
  if (const auto open = streams_.find(call.stream); open != streams_.end()) {
    open->second = nullptr;
    nghttp2_submit_rst_stream(http2_.get(), NGHTTP2_FLAG_NONE, call.stream, NGHTTP2_CANCEL);
  }
  calls_.erase(grpc_call_id{call.id});
}

void grpc_session::submit_waiting(time_point now) {
  const auto max_streams =
    nghttp2_session_get_remote_settings(http2_.get(), NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS);
  while (ready_ && streams_.size() < max_streams && !calls_.empty()
         && calls_.rbegin()->first > last_submitted_)
    submit(calls_.upper_bound(last_submitted_)->second, now);
}

void grpc_session::submit(call_state& call, time_point now) {
  auto& request = call.request;
  std::vector<nghttp2_nv> fields;
  fields.reserve(11 + request.metadata.size());
  fields = {fixed_field(":method", "POST"),
            fixed_field(":scheme", to_.tls ? "https" : "http"),
            fixed_field(":path", path_of(request.method)),
            copied_field(":authority", authority_),
            fixed_field("content-type", "application/grpc"),
            fixed_field("te", "trailers"),
            fixed_field("user-agent", "grpc-c++-troupe"),
            fixed_field("grpc-accept-encoding", "gzip")};
  std::string timeout;
  if (request.deadline != time_point::max() && options_.progress == nullptr) {
    timeout = grpc_timeout_of(std::max(request.deadline, now) - now);
    fields.push_back(copied_field("grpc-timeout", timeout));
  }
  for (auto& [key, value] : request.metadata) {
    if (key.ends_with("-bin"))
      value = encode_base64(value);
    fields.push_back(copied_field(key, value));
  }
  if (!request.token.empty())
    fields.push_back(copied_field("token", request.token));
  if (request.require_leader)
    fields.push_back(fixed_field("hasleader", "true"));

  // A server may close the connection, and with it the other calls, if its limit is exceeded.
  std::size_t size = 0;
  for (const auto& field : fields)
    size += field.namelen + field.valuelen + 32; // RFC 9113, section 6.5.2
  const auto limit = std::min(
    max_header_list_bytes,
    nghttp2_session_get_remote_settings(http2_.get(), NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE));
  if (size > limit)
    return finish(call, {grpc_code::invalid_argument,
                         "the token and the metadata exceed " + std::to_string(limit) + " bytes"});

  const nghttp2_data_provider body{.source = {}, .read_callback = callbacks::read_request};
  const auto stream =
    nghttp2_submit_request(http2_.get(), nullptr, fields.data(), fields.size(), &body, nullptr);
  // The stream ids run out after 2^30 calls.
  if (stream < 0)
    return refuse_new_calls(to_.name() + ": " + nghttp2_strerror(stream), session_end::other);
  call.stream = stream;
  last_submitted_ = call.id;
  streams_[stream] = &call;
}

void grpc_session::on_connected(time_point now) try {
  connected_at_ = now;
  if (to_.tls)
    tls_.emplace(to_, options_.credentials, "h2", output_);
} catch (const tls::tls_error& error) {
  close(to_.name() + ": " + error.what());
}

void grpc_session::receive(std::string_view bytes, time_point now) {
  if (closed_)
    return;
  received_at_ = now;
  ping_sent_at_.reset();
  if (tls_)
    bytes = tls_->receive(bytes, output_);
  const auto result = nghttp2_session_mem_recv(
    http2_.get(), reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size());
  if (result < 0)
    fail(nghttp2_strerror(static_cast<int>(result)));
  else if (tls_ && tls_->ended())
    fail(tls_->state().why());
  // TLS responds to some records by itself, whether or not the socket takes more.
  else if (output_.size() > send_chunk_bytes)
    fail("the server sends TLS control messages and does not read the replies");
}

std::string_view grpc_session::send(time_point now) {
  auto& frames = tls_ ? plaintext_ : output_;
  const bool can_send = connected_at_ && (!tls_ || tls_->established());
  while (can_send && !closed_ && frames.size() < send_chunk_bytes) {
    submit_waiting(now);
    const auto open_streams = streams_.size();
    const std::uint8_t* data = nullptr;
    const auto size = nghttp2_session_mem_send(http2_.get(), &data);
    if (size > 0)
      frames.insert(frames.end(), reinterpret_cast<const char*>(data),
                    reinterpret_cast<const char*>(data) + size);
    else if (size < 0)
      fail(nghttp2_strerror(static_cast<int>(size)));
    else if (nghttp2_session_want_read(http2_.get()) == 0)
      fail(ready_ ? "HTTP/2 protocol error" : "the server did not respond with HTTP/2");
    else if (streams_.size() == open_streams)
      break;
  }
  if (!plaintext_.empty()) {
    tls_->send({plaintext_.data(), plaintext_.size()}, output_);
    plaintext_.clear();
    if (tls_->ended())
      fail(tls_->state().why());
  }
  returned_output_.swap(output_);
  output_.clear();
  return {returned_output_.data(), returned_output_.size()};
}

time_point grpc_session::next_tick() const {
  if (closed_ || !connected_at_)
    return time_point::max();
  if (!ready_)
    return *connected_at_ + options_.dial_timeout;
  if (ping_sent_at_)
    return *ping_sent_at_ + options_.keepalive_timeout;
  // etcd counts a ping on a connection without streams as abuse.
  if (streams_.empty() || options_.keepalive_timeout.count() == 0)
    return time_point::max();
  return received_at_ + options_.keepalive_time;
}

void grpc_session::tick(time_point now) {
  if (now < next_tick())
    return;
  if (!ready_ || ping_sent_at_)
    return close(to_.name() + (ready_ ? ": keep-alive ping timed out" : ": handshake timed out"));
  nghttp2_submit_ping(http2_.get(), NGHTTP2_FLAG_NONE, nullptr);
  ping_sent_at_ = now;
}

std::vector<grpc_event> grpc_session::take_events() {
  return std::exchange(events_, {});
}

void grpc_session::refuse_new_calls(const std::string& reason, session_end cause,
                                    bool tls_failure) {
  if (refusal_)
    return;
  refusal_ = {.code = grpc_code::unavailable, .message = reason, .not_executed = true};
  const auto problem = std::make_shared<call_status>(unreachable(reason, tls_failure));
  events_.push_back({.what = grpc_event::kind::unusable, .cause = cause, .status = problem});
  for (auto waiting = calls_.upper_bound(last_submitted_); waiting != calls_.end();)
    finish((waiting++)->second, *refusal_);
}

void grpc_session::on_disconnected() {
  fail("the server closed the connection");
}

void grpc_session::fail(const std::string& reason) {
  const auto tls_problem = tls_ ? tls_->handshake_problem() : std::string{};
  const auto text = tls_problem.empty() ? to_.name() + ": " + reason : tls_problem;
  if (!ready_)
    refuse_new_calls(text,
                     tls_ && tls_->state().peer_speaks_tls() ? session_end::after_tls
                                                             : session_end::wrong_protocol,
                     !tls_problem.empty());
  close(text);
}

void grpc_session::close(const std::string& reason) {
  refuse_new_calls(reason, session_end::other);
  closed_ = true;
  streams_.clear();
  while (!calls_.empty())
    finish(calls_.begin()->second, {grpc_code::unavailable, reason});
}

} // namespace troupe::clients
