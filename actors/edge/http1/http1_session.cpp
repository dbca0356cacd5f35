#include "actors/edge/http1/http1_session.hpp"

#include "actors/admission/fairness/flow_id.hpp"
#include "actors/edge/http1/http1_parser.hpp"
#include "actors/edge/protocol/error_json.hpp"
#include "actors/edge/protocol/http_message.hpp"
#include "actors/edge/protocol/websocket_upgrade.hpp"
#include "actors/runtime/text/lower_case.hpp"

#include <algorithm>
#include <boost/beast/core/string.hpp>
#include <cstdio>
#include <utility>

namespace troupe {

namespace http = boost::beast::http;

http1_session::http1_session(const connection_limits& limits, edge_shared& shared, call_id origin,
                             std::string remote, std::string common_name, time_point now)
    : limits_(limits), shared_(shared), partial_(shared.requests), under_way_(shared.under_way),
      origin_(origin), remote_(std::move(remote)), common_name_(std::move(common_name)),
      parser_(std::make_unique<http1_parser>(limits)), due_(now + limits.header_timeout) {}

http1_session::~http1_session() = default;

void http1_session::receive(std::string_view bytes, time_point now, heard& out) {
  if (closing_)
    return;
  input_.append(bytes);
  partial_.add(bytes.size());
  if (websocket_)
    return read_messages(now, out);
  if (reads())
    parse(now, out);
  if (!busy() && !closing_
      && edge_shared::refuses(shared_.requests, shared_.max_requests, partial_.bytes()))
    refuse(503);
}

void http1_session::end_input(time_point now) {
  if (!std::exchange(input_ended_, true))
    handle_ended_input(now);
}

void http1_session::handle_ended_input(time_point now) {
  if (closing_)
    return;
  if (!busy()) {
    if (parser_->head().has_begun())
      refuse(400, "the request is incomplete");
    closing_ = true;
  } else if (is_open_ended()) {
    due_ = now + limits_.half_close_timeout;
    if (responded_)
      return;
    // Only a write shows whether the client has gone. Every response begins with these bytes.
    constexpr std::string_view status_line_start = "HTTP/1.";
    output_.append(status_line_start);
    sent_ahead_ = status_line_start.size();
  }
}

void http1_session::parse(time_point now, heard& out) {
  if (!feed(now, out) || !parser_->is_header_done())
    return;
  bool complete = parser_->is_done();
  if (!complete && !continued_ && parser_->get().version() >= 11
      && boost::beast::iequals(parser_->get()[http::field::expect], "100-continue")) {
    continued_ = true;
    output_.append("HTTP/1.1 100 Continue\r\n\r\n");
  }
  if (receiving_) {
    hand_on_body(out);
  } else if (complete || streams_body()) {
    const auto& budget = *shared_.output;
    if ((edge_shared::refuses(budget.used(), budget.limit(), 0) || budget.is_overflow_full()
         || shared_.refuses_request(under_way_, partial_.bytes()))
        && shared_.http.is_gateway_path(parser_->target().path))
      return refuse(503);
    hand_on(out);
    due_ = time_point::max();
  }
  if (waits_for_answer())
    due_ = std::min(due_, now + limits_.body_timeout);
}

bool http1_session::waits_for_answer() const {
  return receiving_ && unread_ > limits_.max_unread_bytes;
}

bool http1_session::streams_body() const {
  auto method = parser_->get().method_string();
  return shared_.http.streams_body({method.data(), method.size()}, parser_->target().path);
}

// Returns false if the request was refused.
bool http1_session::feed(time_point now, heard& out) {
  const bool had_begun = parser_->head().has_begun();
  const bool had_header = parser_->is_header_done();
  const auto refusal = parser_->feed(input_);
  if (!had_begun && parser_->head().has_begun())
    due_ = now + limits_.header_timeout;
  if (!had_header && parser_->is_header_done())
    due_ = now + limits_.body_timeout;
  if (refusal.status != 0)
    refuse_rest(refusal.status, out, refusal.reason);
  return refusal.status == 0;
}

void http1_session::hand_on(heard& out) {
  auto& message = parser_->get();
  waiting_ = true;
  receiving_ = !parser_->is_done();
  streams_ = streams_body();
  responded_ = false;
  owes_writable_ = false;
  head_ = message.method() == http::verb::head;
  keep_alive_ = message.keep_alive() && !parser_->head().is_ambiguous();
  version_ = message.version();
  origin_.stream += 1;
  http_request request;
  request.call = origin_;
  request.method = std::string{message.method_string()};
  request.remote = remote_;
  request.common_name = common_name_;
  auto target = parser_->target();
  request.path = std::move(target.path);
  request.query = target.query;
  waits_for_others_ = waits_for_others(request.path);
  is_json_call_ = is_json_call(request.path);
  for (const auto& field : message) {
    if (field.name() == http::field::host)
      request.host = std::string{field.value()};
    else
      request.headers.emplace_back(
        lower_case({field.name_string().data(), field.name_string().size()}),
        std::string{field.value()});
  }
  if (!target.host.empty())
    request.host = target.host;
  allowed_origin_ = shared_.http.allowed_origin(header_value(request, "origin"));
  unread_ = message.body().size();
  request.body = blob{std::exchange(message.body(), {})};
  request.body_goes_on = receiving_;
  request.charge = under_way_.charge(partial_.bytes() - input_.size());
  out.requests.push_back(std::move(request));
  if (receiving_)
    parser_->body_limit(boost::none);
  else
    expect_request();
  partial_.set(input_.size());
}

void http1_session::hand_on_body(heard& out) {
  auto bytes = std::exchange(parser_->get().body(), {});
  receiving_ = !parser_->is_done();
  partial_.set(input_.size());
  unread_ += bytes.size();
  if (receiving_ && bytes.empty())
    return;
  emit(http_event::what::body, out);
  out.http_events.back().body = under_way_.hold(std::move(bytes));
  out.http_events.back().last = !receiving_;
  if (!receiving_)
    expect_request();
}

void http1_session::expect_request() {
  parser_ = std::make_unique<http1_parser>(limits_);
  continued_ = false;
}

void http1_session::start_websocket(const http_response& response, std::int64_t unix_seconds) {
  version_ = 11;
  keep_alive_ = true;
  chunked_ = false;
  append_header(response, unix_seconds);
  websocket_.emplace(limits_);
  receiving_ = true;
  streams_ = true;
}

void http1_session::read_messages(time_point now, heard& out) {
  if (!websocket_ || closing_)
    return;
  auto [lines, close, is_partial] = websocket_->read(input_, now);
  partial_.set(input_.size() + websocket_->buffered_bytes());
  // Lease renewals pass, as over gRPC.
  constexpr std::size_t always_accepted_bytes = 64;
  if ((is_partial && edge_shared::refuses(shared_.requests, shared_.max_requests, partial_.bytes()))
      || (lines.size() > always_accepted_bytes
          && shared_.refuses_request(under_way_, lines.size())))
    return close_websocket({websocket_status::try_again_later, "too many requests"}, out);
  if (!lines.empty()) {
    unread_ += lines.size();
    emit(http_event::what::body, out);
    out.http_events.back().body = under_way_.hold(std::move(lines));
  }
  if (waits_for_answer())
    due_ = std::min(due_, now + limits_.body_timeout);
  if (close)
    close_websocket(*close, out);
}

void http1_session::close_websocket(const websocket_close& close, heard& out) {
  if (!close.reason.empty())
    shared_.warnings.push_back({client_warning::what::closed_connection, remote_,
                                "WebSocket: " + std::string{close.reason}});
  let_go(out);
  output_.append(websocket_close_frame(close));
  charge_output();
}

void http1_session::emit(http_event::what kind, heard& out) {
  out.http_events.push_back({.kind = kind, .call = origin_, .body = {}});
}

void http1_session::refuse(unsigned status, std::string_view reason) {
  const auto line = status_text(status);
  const auto body = reason.empty() ? line : line + ": " + std::string{reason};
  if (!draining_)
    shared_.warnings.push_back(
      {client_warning::what::rejected_connection, remote_, "HTTP " + body});
  append_response_start("HTTP/1.1 " + line + "\r\nContent-Type: text/plain; charset=utf-8\r\n"
                        + "Content-Length: " + std::to_string(body.size())
                        + "\r\nConnection: close\r\n\r\n" + body);
  closing_ = true;
  input_ = {};
  parser_ = std::make_unique<http1_parser>(limits_);
  partial_.set(0);
  charge_output();
}

// Of a request that may be handed on in part already.
void http1_session::refuse_rest(unsigned status, heard& out, std::string_view reason) {
  if (!receiving_)
    return refuse(status, reason);
  bool responded = responded_;
  abort(out);
  if (!responded)
    refuse(status, reason);
}

// Without the end of its answer the client sees that it was cut.
void http1_session::abort(heard& out) {
  let_go(out);
  output_.clear();
  charge_output();
}

// What is written already still leaves, and the answer has an end.
void http1_session::end_stream(errc cause, heard& out) {
  const auto& row = status_of(cause);
  const grpc_refusal why{row.code, std::string{row.text}};
  let_go(out);
  if (responded_ || websocket_)
    return append_part(is_json_call_ ? error_line(why) : "", true);
  if (cause != errc::stopped)
    return refuse(503, "the client closed its sending side while the request was waiting");
  auto response = error_response(origin_, why);
  keep_alive_ = false;
  chunked_ = false;
  append_header(response, std::nullopt);
  append_body(std::move(response.body));
}

void http1_session::let_go(heard& out) {
  emit(http_event::what::gone, out);
  waiting_ = false;
  receiving_ = false;
  closing_ = true;
  input_ = {};
  if (websocket_)
    websocket_->stop();
  partial_.set(0);
}

void http1_session::lost(heard& out) {
  if (waiting_)
    abort(out);
}

void http1_session::answer(http_response response, std::int64_t unix_seconds) {
  if (!waiting_ || responded_ || closing_ || response.call.stream != origin_.stream)
    return;
  if (response.status == switching_protocols)
    return start_websocket(response, unix_seconds);
  responded_ = true;
  if (response.hangs_up) {
    keep_alive_ = false;
    return complete_answer();
  }
  chunked_ = response.body_goes_on && version_ >= 11;
  keep_alive_ = keep_alive_ && !draining_ && (!response.body_goes_on || chunked_)
                && (!receiving_ || response.body_goes_on);
  if (!websocket_)
    append_header(response, unix_seconds);
  if (response.generator && !head_) {
    if (websocket_)
      output_.append(websocket_text_header(response.generator->size()));
    output_.append(std::move(response.generator));
  }
  append_part(std::move(response.body), !response.body_goes_on);
  owes_writable_ = response.body_goes_on;
  if (!response.body_goes_on)
    complete_answer();
}

void http1_session::answer(http_body_part part, heard& out) {
  if (!waiting_ || !responded_ || closing_ || part.call.stream != origin_.stream)
    return;
  if (output_.bytes() > limits_.max_stream_unsent_bytes) {
    shared_.warnings.push_back(
      {client_warning::what::closed_connection, remote_, "too many unread responses"});
    return abort(out);
  }
  append_part(std::move(part.bytes), part.last);
  unread_ = 0;
  if (!input_ended_)
    due_ = time_point::max();
  owes_writable_ = !part.last;
  if (part.last)
    complete_answer();
}

void http1_session::complete_answer() {
  waiting_ = false;
  answering_ = true;
  due_ = time_point::max();
  if (websocket_)
    websocket_->stop();
  // What an unfinished request still brings is not worth reading.
  closing_ = !keep_alive_ || draining_ || receiving_;
  receiving_ = false;
}

// A buffer is freed with its last byte, so the charge lags behind a shrinking queue.
void http1_session::charge_output() {
  const auto charged = charge_.bytes();
  if (output_.bytes() <= charged && output_.bytes() > charged / 2)
    return;
  charge_ = {};
  if (output_.empty())
    return;
  charge_ = shared_.output->charge(output_.bytes());
  charge_.attribute_to(client_at(remote_));
}

void http1_session::list_output(std::vector<output_holder>& to, time_point last_progress) const {
  if (charge_.bytes() > 0)
    to.push_back({.connection = origin_.connection,
                  .bytes = charge_.is_oversized() ? 0 : charge_.bytes(),
                  .oversized = charge_.is_oversized(),
                  .is_watch = streams_,
                  .last_progress = last_progress,
                  .client = client_at(remote_)});
}

void http1_session::append_part(std::string&& bytes, bool last) {
  const bool framed = chunked_ && !head_ && !websocket_;
  if (websocket_ && bytes.ends_with('\n'))
    bytes.pop_back();
  if (websocket_ && !bytes.empty())
    output_.append(websocket_text_header(bytes.size()));
  if (framed && !bytes.empty()) {
    char size[20];
    auto n = std::snprintf(size, sizeof size, "%zx\r\n", bytes.size());
    output_.append(std::string_view{size, static_cast<std::size_t>(n)});
    append_body(std::move(bytes));
    output_.append("\r\n");
  } else {
    append_body(std::move(bytes));
  }
  if (last && framed)
    output_.append("0\r\n\r\n");
  if (last && websocket_)
    output_.append(
      websocket_close_frame({draining_ ? websocket_status::going_away : websocket_status::normal}));
  charge_output();
}

void http1_session::append_body(std::string&& bytes) {
  if (!head_)
    output_.append(std::move(bytes));
  charge_output();
}

void http1_session::append_header(const http_response& response,
                                  std::optional<std::int64_t> unix_seconds) {
  std::string header = version_ >= 11 ? "HTTP/1.1 " : "HTTP/1.0 ";
  header += status_text(response.status);
  auto field = [&](std::string_view name, std::string_view value) {
    header.append("\r\n").append(name).append(": ").append(value);
  };
  for (const auto& [name, value] : response_fields(response, allowed_origin_, unix_seconds))
    field(name, value);
  if (chunked_)
    field("Transfer-Encoding", "chunked");
  if (!keep_alive_)
    field("Connection", "close");
  else if (version_ < 11)
    field("Connection", "keep-alive");
  header += "\r\n\r\n";
  append_response_start(std::move(header));
}

void http1_session::append_response_start(std::string&& text) {
  text.erase(0, std::exchange(sent_ahead_, 0));
  output_.append(std::move(text));
}

void http1_session::write(std::vector<char>& to, std::size_t budget, time_point now, heard& out) {
  read_messages(now, out); // those that came with the handshake
  if (websocket_)
    output_.append(websocket_->take_pong());
  auto room = budget > to.size() ? budget - to.size() : 0;
  output_.move_to(to, std::min(room, output_.bytes()));
  charge_output();
  if (owes_writable_ && output_.bytes() <= shared_.low_water(limits_.low_water_bytes)) {
    owes_writable_ = false;
    emit(http_event::what::writable, out);
  }
  if (input_ended_ && is_open_ended())
    due_ = now + limits_.half_close_timeout;
  if (answering_ && output_.empty())
    go_on(now, out);
}

// The answer has left: the next request may follow.
void http1_session::go_on(time_point now, heard& out) {
  answering_ = false;
  if (closing_)
    return;
  due_ = now + limits_.idle_timeout;
  if (!input_.empty())
    parse(now, out);
  if (input_ended_)
    handle_ended_input(now);
}

void http1_session::check(time_point now, heard& out) {
  if (is_to_end())
    return end_stream(errc::stopped, out);
  if (now < deadline())
    return;
  due_ = time_point::max();
  if (input_ended_ && is_open_ended()) {
    if (output_.empty()) // otherwise the next write sets a new deadline
      end_stream(errc::canceled, out);
    return;
  }
  if (receiving_ && websocket_)
    return close_websocket({websocket_status::policy_violation, "the request timed out"}, out);
  if (receiving_)
    return refuse_rest(408, out);
  if (parser_->head().has_begun() && !closing_)
    refuse(408);
  closing_ = true;
}

void http1_session::drain() {
  draining_ = true;
  if (!waiting_ && !parser_->head().has_begun())
    closing_ = true;
}

bool http1_session::finished() const {
  return closing_ && !wants_write();
}

bool http1_session::wants_pause() const {
  return (busy() && !websocket_ && input_.size() > limits_.max_header_bytes) || waits_for_answer();
}

} // namespace troupe
