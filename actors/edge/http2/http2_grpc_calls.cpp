#include "actors/edge/http2/http2_grpc_calls.hpp"

#include "actors/edge/protocol/answer_status.hpp"
#include "actors/grpc/http2_field.hpp"
#include "actors/grpc/status_table.hpp"
#include "messages/rpc_table.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace troupe {

namespace {

/// The metadata of a call with a larger header counts as a request while it is in memory.
constexpr std::size_t max_uncounted_header_bytes = 2048;

/// The minimum size that an unanswered message counts for: its handler holds more than its bytes.
constexpr std::size_t least_message_cost = 64;

constexpr std::string_view too_many_partial_requests =
  "too many open streams or incomplete requests";
constexpr std::string_view too_many_request_bytes = "too many bytes of requests in flight";

// A client resets a call at its own deadline. One that has not done so this much later still waits.
constexpr std::chrono::seconds write_deadline_grace{1};
// A stopping member answers a renewal, and ends a Lock or Campaign with a status that clientv3
// retries.
constexpr std::chrono::seconds waiter_drain_grace{1};
// The calls that follow a refused one on its connection are refused within a tick of the service.
constexpr std::chrono::milliseconds refusal_wait{150};

// nghttp2 sends no header block above 64 KiB, and percent-encoding takes three bytes for one.
constexpr std::size_t max_status_text_bytes = 4'096;

// Never splits a UTF-8 character.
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
  if (require_leader && errc_of(status.text) == errc::no_leader)
    return;
  if (errc_of(status.text) == errc::too_many_requests
      || (status.code == grpc_code::unavailable && status.text.starts_with("etcdserver: ")))
    status = {grpc_code::unavailable, "login failed, try again: " + status.text};
}

std::string_view number_of(grpc_code code) {
  constexpr std::array<std::string_view, 17> names{
    "0", "1", "2", "3", "4", "5", "6", "7", "8", "9", "10", "11", "12", "13", "14", "15", "16"};
  return names[static_cast<std::size_t>(code)];
}

} // namespace

// -- requests

void http2_grpc_calls::on_header(http2_stream& s, const call_header& header) {
  if (auto refused = header.refusal()) {
    end(s, std::move(refused->status), refused->http_status);
    return;
  }
  if (context_.has_too_much_output())
    return refuse_as_too_many(s, "too many unsent responses; see --memory-budget-bytes");
  if (context_.has_too_much_input())
    return refuse_as_too_many(s, too_many_partial_requests);
  const bool has_large_header = s.header_bytes > max_uncounted_header_bytes;
  if (has_large_header && context_.refuses_request(s.header_bytes))
    return refuse_as_too_many(s, too_many_request_bytes);
  s.deadline = context_.schedule(header.timeout());
  if (!last_metadata_)
    failover_ = header.failover();
  last_metadata_ =
    header.metadata(std::move(last_metadata_), context_.remote, context_.transport.common_name,
                    context_.now < context_.returning_until);
  s.metadata = last_metadata_;
  if (has_large_header)
    s.metadata = {keep_both(last_metadata_, context_.under_way.charge(s.header_bytes)),
                  last_metadata_.get()};
  s.assembler.reset(context_.limits.max_message_bytes, header.gzip());
  if (s.shape->client_stream)
    emit(s, call_event::what::open);
  else
    s.message_due = context_.schedule(context_.limits.body_timeout);
}

void http2_grpc_calls::on_data(http2_stream& s, std::string_view bytes) {
  auto size = bytes.size();
  while (!s.discarding && !bytes.empty()) {
    auto before = s.assembler.buffered();
    auto result = s.assembler.feed(bytes);
    context_.partial.add(s.assembler.buffered() - before);
    if (result == message_assembler::result::message) {
      on_message(s);
    } else if (result == message_assembler::result::bad) {
      abort(s, grpc_refusal{s.assembler.refusal()});
    } else if (context_.has_too_much_input()) {
      refuse_as_too_many(s, too_many_partial_requests);
    } else if (s.message_due == time_point::max()) {
      s.message_due = context_.schedule(context_.limits.body_timeout);
    }
  }
  context_.windows.give_window(s, size);
}

void http2_grpc_calls::on_message(http2_stream& s) {
  auto body = s.assembler.take();
  context_.partial.remove(body.size());
  s.message_due = time_point::max();
  if (s.shape->client_stream || is_endless(s.shape->method))
    context_.windows.release_reservation(s);
  else
    context_.windows.finish_assembly(s);
  if (s.shape->client_stream) {
    ++s.unanswered;
    s.unread += std::max(body.size() + grpc_prefix_size, least_message_cost);
    // Only compressed messages can exceed the window this far.
    if (s.unread > context_.limits.max_unread_bytes + 2 * context_.limits.max_message_bytes)
      refuse_as_too_many(s, "too many unanswered messages on this stream");
    else if (body.size() > least_message_cost // lease renewals pass
             && context_.refuses_request(body.size()))
      refuse_as_too_many(s, too_many_request_bytes);
    else
      emit(s, call_event::what::message, std::move(body));
  } else {
    // grpc-go starts the method with the first message and never looks at what follows it.
    s.discarding = true;
    s.request_bytes = body.size();
    if (context_.refuses_request(body.size()))
      refuse_as_too_many(s, too_many_request_bytes);
    else
      emit(s, call_event::what::request, std::move(body));
  }
}

void http2_grpc_calls::on_half_close(http2_stream& s) {
  const auto& shape = *s.shape;
  auto unary = !shape.client_stream && !shape.server_stream;
  // The statuses are those of grpc-go's server.
  if (!s.assembler.at_boundary())
    abort(s, {unary ? grpc_code::unknown : grpc_code::internal, "unexpected EOF"});
  else if (shape.client_stream)
    emit(s, call_event::what::half_close);
  else
    end(s, {grpc_code::unknown, "EOF"});
  s.discarding = true;
}

void http2_grpc_calls::on_lost(http2_stream& s) {
  if (s.dispatched && !s.refused && is_at_most_once(s.shape->method))
    last_write_ = std::max(last_write_, s.id);
  cancel(s);
  count_end(s, grpc_code::canceled);
}

call_event http2_grpc_calls::event_of(const http2_stream& s, call_event::what kind,
                                      blob body) const {
  return {.kind = kind,
          .call = context_.id_of(s),
          .method = s.shape->method,
          .body = std::move(body),
          .metadata = has_metadata(kind) ? s.metadata : nullptr,
          .deadline = s.deadline};
}

void http2_grpc_calls::emit(http2_stream& s, call_event::what kind, std::string body) {
  auto begins = kind == call_event::what::request || kind == call_event::what::open;
  if (begins) {
    context_.mark_dispatched(s);
    s.dispatched_at = context_.now;
  }
  count_event(s, kind);
  context_.out->calls.push_back(event_of(s, kind, context_.under_way.hold(std::move(body))));
  if (kind == call_event::what::request)
    s.request = context_.out->calls.back().body;
}

void http2_grpc_calls::cancel(http2_stream& s) {
  if (s.dispatched && !s.ended)
    emit(s, call_event::what::cancel);
}

void http2_grpc_calls::count_event(const http2_stream& s, call_event::what kind) {
  if (!context_.shared.calls)
    return;
  auto method = s.shape->method;
  if (kind == call_event::what::request || kind == call_event::what::open)
    context_.shared.calls->started(method, s.metadata->client_api_version);
  if (kind == call_event::what::request || kind == call_event::what::message)
    context_.shared.calls->received(method);
}

void http2_grpc_calls::count_end(http2_stream& s, grpc_code code) {
  if (!s.dispatched || std::exchange(s.counted, true))
    return;
  const auto* shape = s.shape;
  const auto took = context_.now - s.dispatched_at;
  const auto response_bytes = s.unsent.bytes() - std::min(s.unsent.bytes(), grpc_prefix_size);
  if (context_.shared.calls) {
    context_.shared.calls->handled(shape->method, static_cast<std::size_t>(code), took,
                                   s.only_read);
    context_.shared.calls->add_duration({s.metadata.get(), shape->method, s.request.view()}, took,
                                        response_bytes);
  }
  if (is_slow_call(*shape, took, context_.limits.slow_call_duration)) {
    context_.shared.slow_calls.push_back({shape, context_.remote, took, s.request_bytes,
                                          response_bytes, code,
                                          request_content(shape->method, s.request.view())});
  }
}

// -- responses

void http2_grpc_calls::answer(http2_stream& s, rpc_answer& answer) {
  auto charge =
    answer.has_message ? context_.responses.charge_for(s, answer) : std::optional{output_charge{}};
  if (!charge)
    return postpone_read(s, answer);
  s.only_read = answer.only_read;
  s.unread = 0;
  s.unanswered -= answer.has_message ? std::max(answer.bundled, 1U) : 0;
  if (context_.draining == drain_phase::final_notice)
    context_.schedule({});
  const auto method = s.shape->method;
  if (context_.shared.calls && answer.has_message) {
    context_.shared.calls->sent(method, std::max(answer.bundled, 1U));
    context_.shared.calls->add_response_bytes({s.metadata.get(), method, s.request.view()},
                                              answer.message.size());
  }
  if (answer.has_message && !push(s, answer, std::move(*charge))) {
    const std::string cause = "too many unread responses on this stream";
    context_.warn(client_warning::what::reset_stream, cause, s.shape);
    abort(s, {is_resumable(method) ? grpc_code::unavailable : grpc_code::resource_exhausted,
              "etcdserver: " + cause});
  } else if (answer.ends) {
    if (auto status = status_of(answer, method); can_resend(s, status))
      send_elsewhere(s);
    else
      end(s, std::move(status));
  } else if (answer.has_message) {
    s.owes_writable |= answer.wants_writable && s.shape->server_stream;
    respond(s);
  }
  // The later parts of a range are counted under the key of its request.
  if (s.ended || method != rpc_method::kv_range_stream)
    s.request = {};
  if (s.withheld > 0)
    context_.windows.give_window(s, 0);
}

bool http2_grpc_calls::push(http2_stream& s, rpc_answer& answer, output_charge&& charge) {
  if (s.unsent.bytes() > context_.limits.max_stream_unsent_bytes)
    return false;
  context_.start_stall_timer(s);
  auto before = s.unsent.bytes();
  if (answer.bundled > 0)
    s.unsent.push_bundle(std::move(answer.message), std::move(charge));
  else
    s.unsent.push(std::move(answer.message), std::move(answer.tail), std::move(charge));
  context_.responses.on_queued(s.unsent.bytes() - before);
  return true;
}

// The second execution also lies within the call, so the read stays linearizable.
void http2_grpc_calls::postpone_read(http2_stream& s, const rpc_answer& answer) {
  if (!answer.ends)
    emit(s, call_event::what::cancel);
  context_.shared.postponed_reads.push_back(
    {context_.origin.connection, s.id, answer.message.size(), context_.responses.recipient_of(s)});
}

bool http2_grpc_calls::retry_read(http2_stream& s, const postponed_read& read, heard& out) {
  if (!context_.responses.reserve(s, read))
    return false;
  out.calls.push_back(event_of(s, call_event::what::request, s.request));
  return true;
}

void http2_grpc_calls::end(http2_stream& s, grpc_refusal status, std::string_view http_status) {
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
  context_.partial.remove(s.assembler.buffered());
  s.assembler.reset(context_.limits.max_message_bytes);
  context_.windows.release_reservation(s);
  respond(s, http_status);
}

void http2_grpc_calls::abort(http2_stream& s, grpc_refusal status) {
  cancel(s);
  end(s, std::move(status));
}

// clientv3, which sends its version, repeats unary calls itself, and does so more than once. But it
// logs in before each watch stream, and "no leader" there ends the watch for good.
bool http2_grpc_calls::can_resend(const http2_stream& s, const grpc_refusal& status) const {
  if (status.code != grpc_code::unavailable || failover_ == client_failover::none || s.responded)
    return false;
  const auto cause = errc_of(status.text);
  if (s.shape->method == rpc_method::auth_authenticate && s.metadata->require_leader)
    return !s.metadata->has_returned && (cause == errc::not_serving || cause == errc::no_leader);
  return cause == errc::not_serving
         && (s.shape->server_stream || s.metadata->client_api_version.empty());
}

// The GOAWAY comes first, so that the library does not choose this connection for its only retry.
// Open calls continue, and the connection ends after them.
void http2_grpc_calls::send_elsewhere(http2_stream& s) {
  const bool is_first = !std::exchange(sent_away_, true);
  context_.shared.reconnects->on_refusal(
    context_.remote, is_first && failover_ == client_failover::after_failed_connect, context_.now);
  if (is_first && context_.draining == drain_phase::no)
    nghttp2_submit_shutdown_notice(context_.session);
  s.responded = true;
  s.refused = true;
  end(s, {grpc_code::unavailable, ""});
  if (failover_ == client_failover::after_reset)
    context_.reset_stream(s.id, NGHTTP2_REFUSED_STREAM);
  else
    s.deadline = context_.schedule(refusal_wait);
}

// A GOAWAY excludes all streams above an id, so a later call that was accepted is in the way.
void http2_grpc_calls::exclude_refused() {
  auto last = last_write_;
  for (const auto* s : context_.streams.all())
    last = s->refused ? last : std::max(last, s->id);
  for (auto* s : context_.streams.all()) {
    if (s->refused && std::exchange(s->deadline, time_point::max()) != time_point::max()
        && s->id < last)
      context_.reset_stream(s->id, NGHTTP2_REFUSED_STREAM);
  }
  context_.submit_goaway(last, NGHTTP2_NO_ERROR, status_of(errc::not_serving).text);
}

void http2_grpc_calls::refuse_as_too_many(http2_stream& s, std::string_view cause) {
  context_.warn(client_warning::what::rejected_call, std::string{cause}, s.shape);
  const auto row = status_of(errc::too_many_requests, s.shape->method);
  abort(s, {row.code, std::string{row.text}});
}

void http2_grpc_calls::respond(http2_stream& s, std::string_view http_status) {
  if (s.responded)
    return context_.resume(s);
  s.responded = true;
  std::array<nghttp2_nv, 4> header{fixed_field(":status", http_status),
                                   fixed_field("content-type", "application/grpc")};
  if (!s.ended || !s.unsent.empty())
    return context_.submit_response(s, std::span{header}.first(2));
  // A Trailers-Only response.
  std::string text;
  append_percent_encoded(text, s.status.text);
  header[2] = fixed_field("grpc-status", number_of(s.status.code));
  header[3] = copied_field("grpc-message", text);
  context_.submit_response(s, std::span{header}.first(text.empty() ? 3 : 4));
}

void http2_grpc_calls::submit_trailer(http2_stream& s) {
  std::string text;
  append_percent_encoded(text, s.status.text);
  std::array<nghttp2_nv, 2> trailer{fixed_field("grpc-status", number_of(s.status.code)),
                                    copied_field("grpc-message", text)};
  nghttp2_submit_trailer(context_.session, s.id, trailer.data(), text.empty() ? 1 : 2);
}

void http2_grpc_calls::report_writable(http2_stream& s) {
  if (context_.take_writable(s))
    emit(s, call_event::what::writable);
}

// -- timeouts

void http2_grpc_calls::check(http2_stream& s) {
  if (context_.draining == drain_phase::final_notice && s.dispatched && !s.ended
      && is_endless(s.shape->method)) {
    const bool is_renewal = s.shape->method == rpc_method::lease_keep_alive;
    const bool waits = is_renewal ? s.unanswered > 0 || !s.responded : !s.shape->server_stream;
    if (waits && !std::exchange(s.overdue, true)) {
      s.deadline = std::min(s.deadline, context_.schedule(waiter_drain_grace));
    } else if (!waits || s.deadline <= context_.now) {
      // clientv3's KeepAliveOnce does not retry after "server stopped".
      const auto& row = status_of(is_renewal ? errc::not_serving : errc::stopped);
      abort(s, {row.code, std::string{row.text}});
    }
  }
  if (s.refused && s.deadline <= context_.now) {
    exclude_refused();
  } else if (s.deadline <= context_.now) {
    const bool may_be_applied = s.dispatched && is_at_most_once(s.shape->method);
    if (may_be_applied && !std::exchange(s.overdue, true)) {
      s.deadline = context_.schedule(write_deadline_grace);
      return;
    }
    const auto& row = status_of(may_be_applied ? errc::timeout : errc::deadline_exceeded);
    abort(s, {row.code, std::string{row.text}});
  } else if (s.message_due <= context_.now) {
    if (s.withheld > 0) {
      s.message_due = context_.schedule(context_.limits.body_timeout);
    } else {
      abort(s,
            {is_resumable(s.shape->method) ? grpc_code::unavailable : grpc_code::deadline_exceeded,
             "message took too long to arrive"});
    }
  }
}

void http2_grpc_calls::give_up(http2_stream& s, std::string cause) {
  context_.warn(client_warning::what::reset_stream, std::move(cause), s.shape);
  abort(s, {grpc_code::internal, ""});
  context_.drop_output(s);
}

} // namespace troupe
