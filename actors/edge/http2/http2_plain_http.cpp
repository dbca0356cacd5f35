// The part of http2_session that serves plain HTTP requests.

#include "actors/admission/fairness/flow_id.hpp"
#include "actors/edge/http2/http2_callbacks.hpp"
#include "actors/edge/http2/http2_session.hpp"
#include "actors/edge/protocol/error_json.hpp"
#include "actors/edge/protocol/http_message.hpp"
#include "actors/grpc/http2_field.hpp"
#include "actors/grpc/url_text.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

namespace troupe {

namespace {

/// How long a client may go on sending after its complete response, before the stream is reset.
/// curl 7.88 discards a response that is directly followed by RST_STREAM.
constexpr std::chrono::seconds upload_linger{1};

std::optional<std::uint64_t> parse_content_length(std::string_view text) {
  std::uint64_t result = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), result);
  if (error != std::errc{} || end != text.data() + text.size())
    return std::nullopt;
  return result;
}

bool is_valid_target(std::string_view target) {
  const auto* bytes = reinterpret_cast<const std::uint8_t*>(target.data());
  return (target.starts_with('/') || target == "*")
         && nghttp2_check_path(bytes, target.size()) != 0;
}

} // namespace

// -- requests

void http2_session::on_http_header(http2_stream& s, bool has_body) {
  carried_http_ = true;
  first_request_due_ = time_point::max();
  s.http = std::make_unique<http_stream_state>();
  const auto status = read_http_header(s);
  s.shape = nullptr;
  if (status != 0)
    return refuse_http(s, status);
  if (over_budget())
    return refuse_http(s, 503);
  if (has_body && header_value(s.http->request, "expect") == "100-continue") {
    const auto field = fixed_field(":status", "100");
    nghttp2_submit_headers(session_, NGHTTP2_FLAG_NONE, s.id, nullptr, &field, 1, nullptr);
  }
  if (s.http->is_streamed) {
    dispatch_http(s);
  } else {
    s.message_due = later(now_, limits_.body_timeout);
    due(s.message_due);
  }
}

unsigned http2_session::read_http_header(http2_stream& s) {
  auto& http = *s.http;
  auto& request = http.request;
  auto fields = header_.http_fields();
  // Pseudo-header fields come first, so `:authority` wins over `host`.
  for (auto& [name, value] : fields) {
    if (name == ":method") {
      request.method = std::move(value);
      http.is_head = request.method == "HEAD";
    } else if (name == ":path") {
      if (!is_valid_target(value))
        return 400;
      set_target(request, value);
      request.path = decode_unreserved(request.path);
    } else if (name == ":authority" || name == "host") {
      if (request.host.empty())
        request.host = std::move(value);
    } else if (name == "content-length") {
      const auto length = parse_content_length(value);
      if (!length || http.content_length.value_or(*length) != *length)
        return 400;
      http.content_length = length;
    } else if (!name.starts_with(':')) {
      request.headers.emplace_back(std::move(name), std::move(value));
    }
  }
  if (request.headers.size() > limits_.max_header_fields)
    return 431;
  request.call = {origin_.edge, origin_.connection, s.id};
  request.remote = remote_;
  request.common_name = transport_.common_name;
  http.allowed_origin = shared_.http.allowed_origin(header_value(request, "origin"));
  http.is_streamed = shared_.http.streams_body(request.method, request.path);
  http.waits_for_others = waits_for_others(request.path);
  request.body_goes_on = http.is_streamed;
  return !http.is_streamed && http.content_length > limits_.max_http_body_bytes ? 413 : 0;
}

void http2_session::on_http_data(http2_stream& s, std::string_view bytes) {
  auto& http = *s.http;
  if (s.discarding)
    return windows_.give_window(s, bytes.size());
  http.received_bytes += bytes.size();
  if (http.content_length && http.received_bytes > *http.content_length)
    return refuse_http(s, 400);
  if (!http.is_streamed && http.received_bytes > limits_.max_http_body_bytes)
    return refuse_http(s, 413);
  if (http.is_streamed) {
    if (http.body.empty())
      grown_bodies_.push_back(s.id);
    s.unread += bytes.size();
    if (s.unread > limits_.max_unread_bytes && s.message_due == time_point::max()) {
      s.message_due = later(now_, limits_.body_timeout);
      due(s.message_due);
    }
  }
  http.body.append(bytes);
  partial_.add(bytes.size());
  if (over_budget())
    return refuse_http(s, 503);
  windows_.give_window(s, bytes.size());
}

void http2_session::on_http_half_close(http2_stream& s) {
  const auto& http = *s.http;
  if (http.content_length && http.received_bytes != *http.content_length)
    return refuse_http(s, 400);
  s.discarding = true;
  s.message_due = time_point::max();
  windows_.release_reservation(s);
  if (http.is_streamed)
    dispatch_body(s, true);
  else if (shared_.http.is_gateway_path(http.request.path))
    dispatch_http(s);
  else
    queued_pages_.insert(s.id);
}

void http2_session::dispatch_http(http2_stream& s) {
  auto& http = *s.http;
  const auto bytes = http.body.size() + s.header_bytes;
  // Health probes and metrics are also served under overload.
  if (shared_.http.is_gateway_path(http.request.path)
      && (responses_.is_over_budget(streams_) || shared_.refuses_request(under_way_, bytes)))
    return refuse_http(s, 503);
  s.dispatched = true;
  if (draining_ == draining::final_notice)
    due(now_);
  partial_.remove(http.body.size());
  http.request.body = blob{std::exchange(http.body, {})};
  http.request.charge = under_way_.charge(bytes);
  out_->requests.push_back(std::move(http.request));
}

bool http2_session::can_dispatch_page() const {
  return !queued_pages_.empty() && running_pages_.size() < limits_.max_page_requests && !broken_;
}

void http2_session::dispatch_pages() {
  while (can_dispatch_page()) {
    auto page = queued_pages_.extract(queued_pages_.begin());
    dispatch_http(*stream(page.value()));
    running_pages_.insert(std::move(page));
  }
}

void http2_session::dispatch_body(http2_stream& s, bool last) {
  partial_.remove(s.http->body.size());
  emit_http(s, http_event::what::body);
  out_->http_events.back().body = under_way_.hold(std::exchange(s.http->body, {}));
  out_->http_events.back().last = last;
}

// One event per stream and read, however small the client's frames are.
void http2_session::dispatch_bodies() {
  for (const auto id : std::exchange(grown_bodies_, {}))
    if (auto* s = stream(id); s != nullptr && !s->http->body.empty())
      dispatch_body(*s, false);
}

void http2_session::emit_http(const http2_stream& s, http_event::what kind) {
  out_->http_events.push_back({.kind = kind, .call = {origin_.edge, origin_.connection, s.id}});
}

// -- responses

void http2_session::answer(http_response response, time_point now, std::int64_t unix_seconds) {
  auto* s = stream(response.call.stream);
  if (s == nullptr)
    running_pages_.erase(response.call.stream);
  if (s == nullptr || !s->http || !s->dispatched || s->responded || broken_)
    return;
  now_ = now;
  // Requests that were admitted together can have more response than the budget has room for.
  const auto& budget = *shared_.output;
  if (!response.body_goes_on && response.body_size() >= output_budget::min_shared_bytes
      && responses_.unsent_bytes() > budget.limit()
      && (budget.used() > budget.limit() || budget.overflow() > 0)) {
    shared_.warnings.push_back({client_warning::what::rejected_call, remote_,
                                "too many unsent responses; see --memory-budget-bytes"});
    response = plain_refusal({}, 503, status_text(503));
  }
  respond_http(*s, std::move(response), unix_seconds);
}

void http2_session::answer(http_body_part part, time_point now, heard& out) {
  auto* s = stream(part.call.stream);
  if (s == nullptr || !s->http || !s->responded || s->ended || broken_)
    return;
  now_ = now;
  out_ = &out;
  if (s->unsent.bytes() > limits_.max_stream_unsent_bytes) {
    give_up(*s, "too many unread responses on this stream");
  } else {
    push_http(*s, std::move(part.bytes));
    if (part.last)
      end_http(*s);
    respond(*s);
    s->unread = 0;
    s->message_due = time_point::max();
    windows_.give_window(*s, 0);
    s->owes_writable = true;
    if (s->unsent.empty())
      report_writable(*s);
  }
  out_ = nullptr;
}

void http2_session::respond_http(http2_stream& s, http_response response,
                                 std::optional<std::int64_t> unix_seconds) {
  const auto status = std::to_string(response.status);
  const auto fields = response_fields(response, s.http->allowed_origin, unix_seconds);
  std::vector<nghttp2_nv> header{copied_field(":status", status)};
  for (const auto& [name, value] : fields)
    header.push_back(copied_field(name, value));
  s.responded = true;
  s.owes_writable = response.body_goes_on;
  push_http(s, std::move(response.body), std::move(response.generator));
  if (!response.body_goes_on)
    end_http(s);
  const nghttp2_data_provider provider{{.ptr = &s}, http2_callbacks::read_data};
  nghttp2_submit_response(session_, s.id, header.data(), header.size(),
                          s.ended && s.unsent.empty() ? nullptr : &provider);
}

void http2_session::on_http_frame_sent(http2_stream& s, const nghttp2_frame& frame) {
  // A streamed response may begin without a body.
  report_writable(s);
  if ((frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0
      && nghttp2_session_get_stream_remote_close(session_, s.id) == 0) {
    s.message_due = later(now_, upload_linger);
    due(s.message_due);
  }
}

void http2_session::push_http(http2_stream& s, std::string bytes,
                              std::shared_ptr<body_generator> generator) {
  const auto size = generator ? generator->size() : bytes.size();
  if (size == 0 || s.http->is_head)
    return;
  if (s.unsent.empty()) {
    s.last_progress = now_;
    due_in(limits_.stall_timeout);
  }
  responses_.on_queued(size);
  auto charge = shared_.output->charge(size + output_budget::reference_bytes);
  charge.attribute_to(client_at(remote_));
  if (generator)
    s.unsent.push_generated(std::move(generator), std::move(charge));
  else
    s.unsent.push_bundle(blob{std::move(bytes)}, std::move(charge));
}

void http2_session::refuse_http(http2_stream& s, unsigned status) {
  auto cause = "HTTP " + status_text(status);
  if (s.responded)
    return give_up(s, std::move(cause));
  if (draining_ == draining::no)
    shared_.warnings.push_back({client_warning::what::rejected_call, remote_, std::move(cause)});
  cancel(s);
  respond_http(s, plain_refusal({}, status, status_text(status)), std::nullopt);
}

void http2_session::end_http(http2_stream& s) {
  s.ended = true;
  s.discarding = true;
  s.message_due = time_point::max();
  s.charged -= s.header_bytes;
  partial_.remove(std::exchange(s.header_bytes, 0) + std::exchange(s.http->body, {}).size());
  // Assigning an empty request would keep the capacity of its strings.
  const auto freed = std::exchange(s.http->request, {});
  windows_.release_reservation(s);
}

void http2_session::close_http(const http2_stream& s) {
  partial_.remove(s.http->body.size());
  queued_pages_.erase(s.id);
  if (s.responded)
    running_pages_.erase(s.id);
}

void http2_session::check_http(http2_stream& s) {
  if (s.ended) {
    if (s.message_due <= now_) {
      s.message_due = time_point::max();
      nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, s.id, NGHTTP2_NO_ERROR);
    }
  } else if (draining_ == draining::final_notice
             && (s.http->is_streamed || s.http->waits_for_others)) {
    const auto& row = status_of(errc::stopped);
    const grpc_refusal why{row.code, std::string{row.text}};
    cancel(s);
    if (!s.responded)
      return respond_http(s, error_response({}, why), std::nullopt);
    push_http(s, error_line(why));
    end_http(s);
    respond(s);
  } else if (s.message_due <= now_) {
    // A body that waits for `max_assembly_bytes` is not late.
    if (s.withheld > 0 && !s.http->is_streamed)
      s.message_due = later(now_, limits_.body_timeout);
    else
      refuse_http(s, 408);
  }
}

} // namespace troupe
