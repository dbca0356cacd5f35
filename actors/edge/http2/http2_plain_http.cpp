#include "actors/edge/http2/http2_plain_http.hpp"

#include "actors/admission/fairness/flow_id.hpp"
#include "actors/edge/protocol/error_json.hpp"
#include "actors/edge/protocol/http_message.hpp"
#include "actors/grpc/http2_field.hpp"
#include "actors/grpc/status_table.hpp"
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

void http2_plain_http::on_header(http2_stream& s, const call_header& header, bool has_body) {
  s.http = std::make_unique<http_stream_state>();
  const auto status = read_header(s, header);
  s.shape = nullptr;
  if (status != 0)
    return refuse(s, status);
  if (context_.has_too_much_input())
    return refuse(s, 503);
  if (has_body && header_value(s.http->request, "expect") == "100-continue") {
    const auto field = fixed_field(":status", "100");
    nghttp2_submit_headers(context_.session, NGHTTP2_FLAG_NONE, s.id, nullptr, &field, 1, nullptr);
  }
  if (s.http->is_streamed)
    dispatch(s);
  else
    s.message_due = context_.schedule(context_.limits.body_timeout);
}

unsigned http2_plain_http::read_header(http2_stream& s, const call_header& header) {
  auto& http = *s.http;
  auto& request = http.request;
  auto fields = header.http_fields();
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
  if (request.headers.size() > context_.limits.max_header_fields)
    return 431;
  request.call = context_.id_of(s);
  request.remote = context_.remote;
  request.common_name = context_.transport.common_name;
  http.allowed_origin = context_.shared.http.allowed_origin(header_value(request, "origin"));
  http.is_streamed = context_.shared.http.streams_body(request.method, request.path);
  http.waits_for_others = waits_for_others(request.path);
  request.body_goes_on = http.is_streamed;
  return !http.is_streamed && http.content_length > context_.limits.max_http_body_bytes ? 413 : 0;
}

void http2_plain_http::on_data(http2_stream& s, std::string_view bytes) {
  auto& http = *s.http;
  if (s.discarding)
    return context_.windows.give_window(s, bytes.size());
  http.received_bytes += bytes.size();
  if (http.content_length && http.received_bytes > *http.content_length)
    return refuse(s, 400);
  if (!http.is_streamed && http.received_bytes > context_.limits.max_http_body_bytes)
    return refuse(s, 413);
  if (http.is_streamed) {
    if (http.body.empty())
      grown_bodies_.push_back(s.id);
    s.unread += bytes.size();
    if (s.unread > context_.limits.max_unread_bytes && s.message_due == time_point::max())
      s.message_due = context_.schedule(context_.limits.body_timeout);
  }
  http.body.append(bytes);
  context_.partial.add(bytes.size());
  if (context_.has_too_much_input())
    return refuse(s, 503);
  context_.windows.give_window(s, bytes.size());
}

void http2_plain_http::on_half_close(http2_stream& s) {
  const auto& http = *s.http;
  if (http.content_length && http.received_bytes != *http.content_length)
    return refuse(s, 400);
  s.discarding = true;
  s.message_due = time_point::max();
  context_.windows.release_reservation(s);
  if (http.is_streamed)
    dispatch_body(s, true);
  else if (context_.shared.http.is_gateway_path(http.request.path))
    dispatch(s);
  else
    queued_pages_.insert(s.id);
}

void http2_plain_http::dispatch(http2_stream& s) {
  auto& http = *s.http;
  const auto bytes = http.body.size() + s.header_bytes;
  // Health probes and metrics are also served under overload.
  if (context_.shared.http.is_gateway_path(http.request.path)
      && (context_.has_too_much_output() || context_.refuses_request(bytes)))
    return refuse(s, 503);
  context_.mark_dispatched(s);
  context_.partial.remove(http.body.size());
  http.request.body = blob{std::exchange(http.body, {})};
  http.request.charge = context_.under_way.charge(bytes);
  context_.out->requests.push_back(std::move(http.request));
}

bool http2_plain_http::can_dispatch_page() const {
  return !queued_pages_.empty() && running_pages_.size() < context_.limits.max_page_requests;
}

void http2_plain_http::dispatch_pages() {
  while (can_dispatch_page()) {
    auto page = queued_pages_.extract(queued_pages_.begin());
    dispatch(*context_.streams.find(page.value()));
    running_pages_.insert(std::move(page));
  }
}

void http2_plain_http::dispatch_body(http2_stream& s, bool last) {
  context_.partial.remove(s.http->body.size());
  emit(s, http_event::what::body);
  context_.out->http_events.back().body = context_.under_way.hold(std::exchange(s.http->body, {}));
  context_.out->http_events.back().last = last;
}

// One event per stream and read, however small the client's frames are.
void http2_plain_http::dispatch_bodies() {
  for (const auto id : std::exchange(grown_bodies_, {}))
    if (auto* s = context_.streams.find(id); s != nullptr && !s->http->body.empty())
      dispatch_body(*s, false);
}

void http2_plain_http::emit(const http2_stream& s, http_event::what kind) {
  context_.out->http_events.push_back({.kind = kind, .call = context_.id_of(s)});
}

void http2_plain_http::cancel(http2_stream& s) {
  if (s.dispatched && !s.ended)
    emit(s, http_event::what::gone);
}

// -- responses

void http2_plain_http::answer(http2_stream& s, http_response&& response,
                              std::int64_t unix_seconds) {
  // Requests that were admitted together can have more response than the budget has room for.
  const auto& budget = *context_.shared.output;
  if (!response.body_goes_on && response.body_size() >= output_budget::min_shared_bytes
      && context_.responses.unsent_bytes() > budget.limit()
      && (budget.used() > budget.limit() || budget.overflow() > 0)) {
    context_.warn(client_warning::what::rejected_call,
                  "too many unsent responses; see --memory-budget-bytes");
    response = plain_refusal({}, 503, status_text(503));
  }
  respond(s, std::move(response), unix_seconds);
}

void http2_plain_http::answer(http2_stream& s, http_body_part&& part) {
  if (s.unsent.bytes() > context_.limits.max_stream_unsent_bytes)
    return give_up(s, "too many unread responses on this stream");
  push(s, std::move(part.bytes));
  if (part.last)
    end(s);
  context_.resume(s);
  s.unread = 0;
  s.message_due = time_point::max();
  context_.windows.give_window(s, 0);
  s.owes_writable = true;
  if (s.unsent.empty())
    report_writable(s);
}

void http2_plain_http::respond(http2_stream& s, http_response response,
                               std::optional<std::int64_t> unix_seconds) {
  const auto status = std::to_string(response.status);
  const auto fields = response_fields(response, s.http->allowed_origin, unix_seconds);
  std::vector<nghttp2_nv> header{copied_field(":status", status)};
  for (const auto& [name, value] : fields)
    header.push_back(copied_field(name, value));
  s.responded = true;
  s.owes_writable = response.body_goes_on;
  push(s, std::move(response.body), std::move(response.generator));
  if (!response.body_goes_on)
    end(s);
  context_.submit_response(s, header);
}

void http2_plain_http::on_frame_sent(http2_stream& s, const nghttp2_frame& frame) {
  // A streamed response may begin without a body.
  report_writable(s);
  if ((frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0
      && nghttp2_session_get_stream_remote_close(context_.session, s.id) == 0) {
    s.message_due = context_.schedule(upload_linger);
  }
}

void http2_plain_http::report_writable(http2_stream& s) {
  if (context_.take_writable(s))
    emit(s, http_event::what::writable);
}

void http2_plain_http::push(http2_stream& s, std::string bytes,
                            std::shared_ptr<body_generator> generator) {
  const auto size = generator ? generator->size() : bytes.size();
  if (size == 0 || s.http->is_head)
    return;
  context_.start_stall_timer(s);
  context_.responses.on_queued(size);
  auto charge = context_.shared.output->charge(size + output_budget::reference_bytes);
  charge.attribute_to(client_at(context_.remote));
  if (generator)
    s.unsent.push_generated(std::move(generator), std::move(charge));
  else
    s.unsent.push_bundle(blob{std::move(bytes)}, std::move(charge));
}

void http2_plain_http::refuse(http2_stream& s, unsigned status) {
  auto cause = "HTTP " + status_text(status);
  if (s.responded)
    return give_up(s, std::move(cause));
  if (context_.draining == drain_phase::no)
    context_.warn(client_warning::what::rejected_call, std::move(cause));
  cancel(s);
  respond(s, plain_refusal({}, status, status_text(status)), std::nullopt);
}

void http2_plain_http::give_up(http2_stream& s, std::string cause) {
  context_.warn(client_warning::what::reset_stream, std::move(cause));
  cancel(s);
  end(s);
  context_.drop_output(s);
}

void http2_plain_http::end(http2_stream& s) {
  s.ended = true;
  s.discarding = true;
  s.message_due = time_point::max();
  s.charged -= s.header_bytes;
  context_.partial.remove(std::exchange(s.header_bytes, 0)
                          + std::exchange(s.http->body, {}).size());
  // Assigning an empty request would keep the capacity of its strings.
  const auto freed = std::exchange(s.http->request, {});
  context_.windows.release_reservation(s);
}

void http2_plain_http::on_closed(const http2_stream& s) {
  context_.partial.remove(s.http->body.size());
  queued_pages_.erase(s.id);
  if (s.responded)
    running_pages_.erase(s.id);
}

void http2_plain_http::check(http2_stream& s) {
  if (s.ended) {
    if (s.message_due <= context_.now) {
      s.message_due = time_point::max();
      context_.reset_stream(s.id, NGHTTP2_NO_ERROR);
    }
  } else if (context_.draining == drain_phase::final_notice
             && (s.http->is_streamed || s.http->waits_for_others)) {
    const auto& row = status_of(errc::stopped);
    const grpc_refusal why{row.code, std::string{row.text}};
    cancel(s);
    if (!s.responded)
      return respond(s, error_response({}, why), std::nullopt);
    push(s, error_line(why));
    end(s);
    context_.resume(s);
  } else if (s.message_due <= context_.now) {
    // A body that waits for `max_assembly_bytes` is not late.
    if (s.withheld > 0 && !s.http->is_streamed)
      s.message_due = context_.schedule(context_.limits.body_timeout);
    else
      refuse(s, 408);
  }
}

} // namespace troupe
