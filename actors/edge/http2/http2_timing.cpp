// What http2_session does because time passes.

#include "actors/edge/http2/http2_session.hpp"
#include "actors/grpc/status_table.hpp"
#include "messages/rpc_table.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

// A client resets a call at its own deadline. One that has not done so this much later still waits.
constexpr std::chrono::seconds write_deadline_grace{1};

} // namespace

time_point http2_session::later(time_point now, std::chrono::nanoseconds wait) {
  return wait > time_point::max() - now ? time_point::max() : now + wait;
}

void http2_session::due(time_point when) {
  next_check_ = std::min(next_check_, when);
}

void http2_session::due_in(std::chrono::nanoseconds wait) {
  due(later(now_, wait));
}

void http2_session::close_now(std::uint32_t error, std::string_view why) {
  nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE,
                        nghttp2_session_get_last_proc_stream_id(session_), error,
                        reinterpret_cast<const std::uint8_t*>(why.data()), why.size());
  closing_ = true;
}

void http2_session::check(time_point now, heard& out) {
  if (broken_ || now < next_check_)
    return;
  now_ = now;
  out_ = &out;
  auto next = time_point::max();
  check_connection(next);
  // A stream that ends here stays in the list until its answer is written.
  for (auto* s : streams_)
    check_stream(*s, next);
  next_check_ = next;
  out_ = nullptr;
}

void http2_session::on_ping() {
  // etcd serves these connections with Go's HTTP/2 server, which has no rule for keepalive pings.
  const bool is_abuse =
    is_http_only() || (transport_.tls && transport_.serves_http)
      ? pings_.is_flood(now_) && !closing_
      : pings_.breaks_grpc_rule(now_, !streams_.empty(), limits_.keepalive_min_time);
  if (is_abuse)
    close_now(NGHTTP2_ENHANCE_YOUR_CALM, "too_many_pings");
}

void http2_session::on_reset() {
  if (resets_.overflows(now_, limits_.reset_burst, limits_.resets_per_second) && !closing_)
    close_now(NGHTTP2_INTERNAL_ERROR, "too many stream resets");
}

// As in etcd, a stalled watch or election observer has no timeout. It can still be evicted.
bool http2_session::may_stall(const http2_stream& s) {
  if (s.http)
    return !s.ended && s.http->is_streamed;
  return !s.ended && is_subscription(s.shape->method);
}

void http2_session::check_call(http2_stream& s) {
  if (draining_ == draining::final_notice && s.dispatched && !s.ended
      && is_endless(s.shape->method)) {
    const auto& row = status_of(errc::stopped);
    abort(s, {row.code, std::string{row.text}});
  }
  if (s.deadline <= now_) {
    const bool may_be_applied = s.dispatched && is_at_most_once(s.shape->method);
    if (may_be_applied && !std::exchange(s.overdue, true)) {
      s.deadline = later(now_, write_deadline_grace);
      return;
    }
    const auto& row = status_of(may_be_applied ? errc::timeout : errc::deadline_exceeded);
    abort(s, {row.code, std::string{row.text}});
  } else if (s.message_due <= now_) {
    if (s.withheld > 0) {
      s.message_due = later(now_, limits_.body_timeout);
    } else {
      abort(s,
            {is_resumable(s.shape->method) ? grpc_code::unavailable : grpc_code::deadline_exceeded,
             "message took too long to arrive"});
    }
  }
}

void http2_session::check_stream(http2_stream& s, time_point& next) {
  if (s.http)
    check_http(s);
  else
    check_call(s);
  if (!s.unsent.empty()) {
    auto stalled = later(s.last_progress, limits_.stall_timeout);
    if (stalled <= now_ && !may_stall(s))
      give_up(s, "timed out waiting for the client to read its response");
    else
      next = std::min(next, std::max(stalled, now_ + limits_.stall_timeout / 4));
  }
  next = std::min({next, s.deadline, s.message_due});
}

// A status cannot follow a partly sent message. gRPC clients report INTERNAL_ERROR as INTERNAL, on
// which clientv3 resumes its watches. After CANCEL or REFUSED_STREAM it would repeat a write.
void http2_session::give_up(http2_stream& s, std::string cause) {
  const auto* shape = s.http ? nullptr : s.shape;
  shared_.warnings.push_back(
    {client_warning::what::reset_stream, remote_, std::move(cause), shape});
  if (s.http) {
    cancel(s);
    end_http(s);
  } else {
    abort(s, {grpc_code::internal, ""});
  }
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, s.id, NGHTTP2_INTERNAL_ERROR);
  // The socket may be blocked too, so the memory cannot wait for the reset to be sent.
  s.dropped = true;
  responses_.release(s);
  s.unsent.clear();
}

bool http2_session::is_http_only() const {
  return !carried_grpc_ && (carried_http_ || !no_grpc_cause_.empty());
}

void http2_session::check_idle(time_point& next) {
  if (!is_http_only() || !streams_.empty() || closing_)
    return;
  const auto idle_due = later(idle_since_, limits_.idle_timeout);
  if (idle_due <= now_)
    close_now(NGHTTP2_NO_ERROR, "idle");
  else
    next = std::min(next, idle_due);
}

void http2_session::check_connection(time_point& next) {
  if (first_request_due_ <= now_)
    return reject_grpc_client();
  if (header_due_ <= now_)
    return fail("timed out waiting for HTTP/2 settings or headers");
  if (ping_answer_due_ <= now_)
    return fail("keepalive ping not acknowledged within --grpc-keepalive-timeout");
  next = std::min({next, first_request_due_, header_due_, ping_answer_due_});
  check_idle(next);
  if (draining_ == draining::announced) {
    draining_ = draining::final_notice;
    nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE,
                          nghttp2_session_get_last_proc_stream_id(session_), NGHTTP2_NO_ERROR,
                          nullptr, 0);
  }
  if (limits_.keepalive_interval.count() <= 0 || ping_answer_due_ != time_point::max())
    return;
  auto quiet = later(last_heard_, limits_.keepalive_interval);
  if (quiet <= now_) {
    nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr);
    ping_answer_due_ = later(now_, limits_.keepalive_timeout);
    quiet = ping_answer_due_;
  }
  next = std::min(next, quiet);
}

} // namespace troupe
