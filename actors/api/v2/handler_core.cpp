#include "actors/api/v2/handler_core.hpp"

#include "actors/admission/request_account.hpp"
#include "actors/api/v2/responses.hpp"
#include "actors/auth/audit_log.hpp"
#include "actors/edge/protocol/http_message.hpp"
#include "actors/grpc/status_table.hpp"
#include "messages/proto/rpc.pb.h"
#include "messages/rpc_table.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <iterator>
#include <variant>

namespace troupe::v2_http {

namespace {

bool is_keys_route(route kind) {
  return kind == route::get || kind == route::write || kind == route::wait;
}

bool is_unauthorized(errc error) {
  return auth::is_denial(error) || error == errc::auth_failed || error == errc::no_password_user;
}

bool parse_message(google::protobuf::MessageLite& message, std::string_view bytes) {
  return std::in_range<int>(bytes.size())
         && message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

http_response watcher_cleared() {
  return error_response({error_code::watcher_cleared, "the member is replacing its state"});
}

} // namespace

handler_core::handler_core(handler_config config, std::int64_t unix_ns)
    : config_(std::move(config)), cluster_hex_(fmt::format("{:x}", config_.cluster.value)),
      unix_ns_(unix_ns), auth_(config_.auth->get()), pages_(config_.member, unix_ns) {}

// The shared auth state is at least as new as any event, so a user sees no later write.
void handler_core::advance(std::int64_t unix_ns, handler_output& out) {
  unix_ns_ = unix_ns;
  pages_.note_leader(unix_ns);
  auto newest = config_.auth->get();
  if (newest == auth_)
    return;
  auth_ = std::move(newest);
  for (auto next = open_.begin(); next != open_.end();)
    if (auto& request = (next++)->second; request.responded && !has_access(request))
      finish(request, {}, out);
}

// -- requests

void handler_core::on(const http_request& request, handler_output& out) {
  auto routed = route_request(request, unix_ns_);
  if (auto* response = std::get_if<http_response>(&routed)) {
    respond(request.call, std::move(*response), out);
    return;
  }
  const auto number = ++last_number_;
  auto& opened = open_[number];
  opened.number = number;
  opened.http = request.call;
  opened.call = std::get<routed_call>(std::move(routed));
  opened.call.body = with_charge(opened.call.body, request.charge);
  opened.remote = request.remote;
  opened.common_name = request.common_name;
  opened.credentials = parse_basic_credentials(header_value(request, "authorization"));
  by_http_[request.call] = number;
  const bool waits = opened.call.kind == route::wait;
  if (open_.size() > config_.max_open_requests) {
    fail(opened, errc::too_many_requests, {}, out);
  } else if (waits && (ending_ || !serving_)) {
    refuse_wait(opened, out);
  } else {
    if (waits) {
      waits_.add(number, opened.call.wait);
      out.new_waiters.push_back({number, request.call, opened.call.wait.stream});
    }
    if (auth_->enabled && opened.credentials)
      authenticate(opened, out);
    else
      send_call(opened, out);
  }
}

void handler_core::on(const http_event& event, handler_output& out) {
  const auto known = by_http_.find(event.call);
  if (known == by_http_.end())
    return;
  auto& request = open_.at(known->second);
  if (event.kind == http_event::what::gone && request.now == phase::calling
      && !never_writes(request.call.method))
    out.calls.push_back({.kind = call_event::what::cancel,
                         .call = {config_.edge, request.number, request.attempt},
                         .method = request.call.method});
  if (event.kind == http_event::what::gone)
    forget(request, out);
  else if (event.kind == http_event::what::writable && request.now == phase::live)
    out.writable.push_back(request.number);
  else if (event.kind == http_event::what::writable && request.now == phase::paused)
    send_call(request, out);
}

void handler_core::send_call(open_request& request, handler_output& out) {
  request.now = phase::calling;
  emit(request, request.call.method, request.call.body, out);
}

void handler_core::emit(open_request& request, rpc_method method, blob body,
                        handler_output& out) const {
  request.metadata =
    std::make_shared<const call_metadata>(call_metadata{.token = request.session.token,
                                                        .remote = request.remote,
                                                        .common_name = request.common_name,
                                                        .from_gateway = true});
  request.called_at_ns = unix_ns_;
  out.calls.push_back({.call = {config_.edge, request.number, ++request.attempt},
                       .method = method,
                       .body = std::move(body),
                       .metadata = request.metadata});
}

// -- logins

void handler_core::authenticate(open_request& request, handler_output& out) {
  if (!request.credentials) {
    fail(request, errc::user_empty, {}, out);
    return;
  }
  request.cache_key = tokens_.key_of(*request.credentials);
  tokens_.invalidate(request.cache_key, std::exchange(request.session, {}).token);
  if (const auto* cached = tokens_.find(request.cache_key)) {
    request.session = *cached;
    send_call(request, out);
    return;
  }
  etcdserverpb::AuthenticateRequest message;
  message.set_name(request.credentials->user);
  message.set_password(request.credentials->password);
  request.now = phase::logging_in;
  request.tried_login = true;
  logins_.emplace(request.cache_key, request.number);
  emit(request, rpc_method::auth_authenticate, blob{message.SerializeAsString()}, out);
}

void handler_core::on_login(open_request& request, const rpc_answer& answer, handler_output& out) {
  const auto& key = request.cache_key;
  logins_.erase({key, request.number});
  etcdserverpb::AuthenticateResponse response;
  if (answer.error == errc::none && request.credentials
      && parse_message(response, std::string{answer.message.view()}.append(answer.tail.view()))) {
    request.session = {response.token(), request.credentials->user, auth_->revision};
    tokens_.add(key, request.session);
  } else if (answer.error != errc::auth_not_enabled) {
    fail(request, answer.error == errc::none ? errc::internal : answer.error, answer.detail, out);
    return;
  }
  send_call(request, out);
  for (auto next = logins_.lower_bound({key, 0}); next != logins_.end() && next->first == key;) {
    auto& other = open_.at((next++)->second);
    cancel_login(other, out);
    other.session = request.session;
    send_call(other, out);
  }
}

// A cancelled login that is still queued costs no bcrypt time.
void handler_core::cancel_login(const open_request& request, handler_output& out) {
  if (logins_.erase({request.cache_key, request.number}) != 0)
    out.calls.push_back({.kind = call_event::what::cancel,
                         .call = {config_.edge, request.number, request.attempt},
                         .method = rpc_method::auth_authenticate});
}

bool handler_core::has_access(const open_request& request) const {
  const auto& session = request.session;
  const caller sender{.proven_by =
                        session.token.empty() ? caller::proof::none : caller::proof::simple_token,
                      .user = session.user,
                      .token_revision = session.auth_revision,
                      .remote = request.remote};
  const auto verdict = auth_->check_v2(sender);
  auth::audit_denial(shape_of(rpc_method::v2_read).name, sender, verdict);
  return verdict == errc::none;
}

// -- results

void handler_core::on(const rpc_answer& answer, handler_output& out) {
  const auto found = open_.find(answer.call.connection);
  if (found == open_.end() || found->second.attempt != answer.call.stream || !answer.ends)
    return;
  auto& request = found->second;
  if (request.now != phase::logging_in)
    count_result(request, answer.message.size());
  if (request.now == phase::logging_in)
    on_login(request, answer, out);
  else if (answer.error == errc::none)
    on_result(request, answer.message.view(), out);
  else if (needs_login(answer.error) && !request.tried_login)
    authenticate(request, out);
  else
    fail(request, answer.error, answer.detail, out);
}

void handler_core::count_result(const open_request& request, std::size_t bytes) const {
  const metrics::load_source call{request.metadata.get(), request.call.method,
                                  request.call.body.view()};
  auto& load = *config_.member.counters->load;
  load.add(call, {.bytes = bytes});
  load.add_duration(call, std::chrono::nanoseconds{unix_ns_ - request.called_at_ns}, bytes);
}

void handler_core::on_result(open_request& request, std::string_view message, handler_output& out) {
  const auto kind = request.call.kind;
  v2::Result result;
  if (!is_keys_route(kind)) {
    finish(request, pages_.success(kind, message, counts_, unix_ns_), out);
  } else if (!parse_message(result, message)) {
    fail(request, errc::internal, "failed to decode the result", out);
  } else if (kind == route::wait && result.error() == v2::Result::NONE) {
    on_history(request, result, out);
  } else {
    if (kind == route::get)
      ++(result.error() == v2::Result::NONE ? counts_.gets.success : counts_.gets.fail);
    finish(request, keys_response(result, request.call.omits_nodes, unix_ns_), out);
  }
}

void handler_core::on_history(open_request& request, const v2::Result& result,
                              handler_output& out) {
  if (!has_access(request)) {
    fail(request, errc::permission_denied, {}, out);
    return;
  }
  auto& wait = request.call.wait;
  auto response = keys_response(result, false, unix_ns_);
  response.status = 200;
  if (result.has_event() && !wait.stream) {
    finish(request, std::move(response), out);
    return;
  }
  if (!std::exchange(request.responded, true)) {
    ++counts_.watchers;
    response.body_goes_on = true;
    respond(request.http, std::move(response), out);
  } else if (result.has_event()) {
    out.parts.push_back({request.http, std::move(response.body)});
  }
  if (result.has_event()) {
    wait.first_index = result.event().node().modified_index() + 1;
    request.call.body = history_request(wait);
    request.now = phase::paused;
    request.tried_login = false;
  } else {
    request.now = phase::live;
    request.credentials.reset();
    out.start_after[request.number] = std::max(result.index() + 1, wait.first_index) - 1;
  }
}

void handler_core::fail(open_request& request, errc error, const std::string& detail,
                        handler_output& out) {
  // v2 requests have no deadline of their own.
  const auto& status = status_of(error == errc::deadline_exceeded ? errc::timeout : error);
  const auto cause = detail.empty() ? std::string{status.text} : detail;
  const bool keys = is_keys_route(request.call.kind);
  constexpr std::string_view refusal = "Insufficient credentials";
  http_response response;
  if (is_unauthorized(error))
    response = keys ? error_response({error_code::unauthorized, std::string{refusal}})
                    : message_response(401, refusal);
  else if (!keys)
    response = pages_.failure(request.call, error, cause);
  else
    response = error_response(
      {error == errc::request_too_large ? error_code::invalid_form : error_code::raft_internal,
       cause});
  // Some clients change members only after a broken connection. The request has had no effect.
  response.hangs_up = error == errc::not_serving;
  finish(request, std::move(response), out);
}

// After status 200, etcd's Go client would take an error for an event without a node. So the
// response just ends, and the client gets the error when it asks again.
void handler_core::finish(open_request& request, http_response response, handler_output& out) {
  if (request.responded)
    out.parts.push_back({.call = request.http, .last = true});
  else
    respond(request.http, std::move(response), out);
  forget(request, out);
}

void handler_core::respond(call_id http, http_response response, handler_output& out) const {
  response.call = http;
  if (response.content_type == json_type || response.status == 204)
    response.headers.emplace_back("X-Etcd-Cluster-Id", cluster_hex_);
  out.responses.push_back(std::move(response));
}

void handler_core::forget(open_request& request, handler_output& out) {
  const auto number = request.number;
  if (request.now == phase::logging_in)
    cancel_login(request, out);
  if (request.call.kind == route::wait) {
    waits_.remove(number, request.call.wait);
    out.ended_waiters.push_back(number);
    counts_.watchers -= request.responded ? 1 : 0;
  }
  by_http_.erase(request.http);
  open_.erase(number);
}

// -- waits

void handler_core::on(const v2::applied_changes& applied, handler_output& out) {
  counts_.writes = applied.counts;
  for (const auto& change : applied.changes) {
    const auto woken = waits_.woken_by(change);
    if (woken.empty())
      continue;
    const wait_event event{change.event.node().modified_index(),
                           blob{event_line(change.event, unix_ns_)}};
    for (const auto number : woken) {
      out.events[number].push_back(event);
      config_.member.counters->load->add(
        {.client = open_.at(number).metadata.get(), .key = change.event.node().key()},
        {.bytes = event.line.size(), .watch_events = 1});
    }
  }
}

void handler_core::on_waiter_done(std::uint64_t number, handler_output& out) {
  if (const auto found = open_.find(number); found != open_.end())
    forget(found->second, out);
}

void handler_core::end_waits(wait_ending reason, handler_output& out) {
  ending_ = reason;
  refuse_waits(out);
}

void handler_core::on(const member_health& health, handler_output& out) {
  serving_ = health.serving;
  if (!serving_ && !health.keeps_watches)
    refuse_waits(out);
}

void handler_core::refuse_waits(handler_output& out) {
  for (auto next = open_.begin(); next != open_.end();)
    if (auto& request = (next++)->second; request.call.kind == route::wait)
      refuse_wait(request, out);
}

// For a recovery, a response that has begun gets the error but no end: the edge cuts the connection
// next, so that no client takes the error for an event.
void handler_core::refuse_wait(open_request& request, handler_output& out) {
  if (ending_ != wait_ending::recovery) {
    fail(request, ending_ ? errc::stopped : errc::not_serving, {}, out);
  } else if (!request.responded) {
    finish(request, watcher_cleared(), out);
  } else {
    out.parts.push_back({request.http, watcher_cleared().body});
    forget(request, out);
  }
}

} // namespace troupe::v2_http
