#include "actors/api/service/auth_calls.hpp"

#include "actors/api/service/auth_requests.hpp"
#include "actors/api/service/watch_ticket.hpp"
#include "actors/auth/audit_log.hpp"
#include "messages/proto/relay.pb.h"
#include "storage/auth/auth_commands.hpp"
#include "storage/requests/request_parser.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe::service {

namespace {

/// A login may wait this long for a worker, so that a crowd of reconnecting clients is served.
constexpr std::chrono::minutes longest_wait_for_worker{1};

} // namespace

caller audited_caller(const call_event& call, const caller_ptr& sender) {
  auto result = caller_of(sender);
  if (call.metadata)
    result.remote = call.metadata->remote;
  return result;
}

void auth_calls::start(const call_event& call, const caller_ptr& sender, write_submitter& writes,
                       time_point now, service_output& out) {
  auto request = parse_auth_request(call, member_.limits.bcrypt_cost);
  if (request.error == errc::none && call.body.size() > member_.limits.max_request_bytes)
    request.error = errc::request_too_large;
  if (request.error != errc::none) {
    out.answers.push_back(refuse_with(call.call, request.error, std::move(request.detail)));
    return;
  }
  auth::password_job job{.call = call.call,
                         .sender = std::make_shared<const caller>(audited_caller(call, sender)),
                         .deadline = std::min(call.deadline, now + longest_wait_for_worker),
                         .command = std::move(request.command)};
  if (!request.password) {
    propose_auth(job, writes, now, out);
    return;
  }
  job.password = std::move(*request.password);
  if (job.command.has_login())
    job.digest = logins_.digest_of(job.command.login().user(), job.password);
  auto error = job.command.has_login() ? prepare_login(job) : errc::none;
  if (error == errc::none && !passwords_.add(std::move(job)))
    error = errc::too_many_requests;
  if (error != errc::none)
    out.answers.push_back(refuse_with(call.call, error));
  start_password_jobs(writes, now, out);
}

rpc_answer auth_calls::check_watch(const call_event& call, const caller_ptr& relayed) const {
  troupepb::CheckWatchRequest request;
  auto [error, detail] = parse(request, call.body.view());
  if (error == errc::none && std::cmp_greater(request.ranges_size(), member_.limits.max_txn_ops))
    error = errc::too_many_ops;
  if (error != errc::none)
    return refuse_with(call.call, error, std::move(detail));

  auto sender = audited_caller(call, relayed);
  const bool by_ticket = !request.ticket().empty();
  if (by_ticket) {
    // Like a certificate, a ticket proves a name and has no auth revision.
    sender.user = user_of_watch_ticket(*member_.auth_state, request.ticket());
    sender.proven_by =
      sender.user.empty() ? caller::proof::invalid_token : caller::proof::certificate;
  }
  error = member_.auth_state->check_key_caller(sender);
  for (const auto& range : request.ranges())
    if (error == errc::none)
      error = member_.auth_state->check_range(sender, auth::access::read,
                                              mvcc::key_range::of(range.key(), range.range_end()));
  if (error != errc::none) {
    auth::audit_denial(shape_of(call.method).name, sender, error);
    return refuse_with(call.call, error);
  }
  troupepb::CheckWatchResponse response;
  if (member_.auth_state->enabled && !by_ticket && call.metadata && !call.metadata->token.empty()) {
    response.set_ticket(make_watch_ticket(*member_.auth_state, sender.user));
    response.set_token_ttl_seconds(member_.callers.time_to_live(call.metadata->token).count());
  }
  return reply_with(call.call, blob{response.SerializeAsString()});
}

errc auth_calls::prepare_login(auth::password_job& job) const {
  if (!member_.auth_state->enabled)
    return errc::auth_not_enabled;
  auto& login = *job.command.mutable_login();
  const auto* user = member_.auth_state->find_user(login.user());
  if (user != nullptr && user->no_password) {
    auth::audit_failed_login(login.user(), job.sender->remote,
                             "a password was given for a user without a password");
    return errc::no_password_user;
  }
  job.account = user != nullptr ? *member_.auth_state->users.find(login.user()) : nullptr;
  job.applied_index = member_.replay.applied().value;
  login.set_auth_revision(member_.auth_state->revision);
  return errc::none;
}

void auth_calls::start_password_jobs(write_submitter& writes, time_point now, service_output& out) {
  while (auto job = passwords_.take()) {
    auto error = job->deadline <= now ? errc::too_many_requests : errc::none;
    // A JWT must be of the newest revision, and the state may have changed while the job waited.
    if (error == errc::none && job->command.has_login())
      error = prepare_login(*job);
    if (error != errc::none) {
      passwords_.finished(*job);
      out.answers.push_back(refuse_with(job->call, error));
      continue;
    }
    // Only here does every miss cost a bcrypt run. With a lookup on arrival, a client could test
    // passwords for free by canceling the logins that do not succeed at once.
    logins_.look_up(*job, now, member_.callers.unix_seconds());
    if (job->verified && !member_.limits.tokens.jwt)
      auth::run(*job, {}, member_.callers.unix_seconds()); // A simple token takes microseconds.
    if (job->token.empty()) {
      out.password_jobs.push_back(std::move(*job));
    } else {
      passwords_.finished(*job);
      propose_auth(*job, writes, now, out);
    }
  }
}

void auth_calls::on(auth::password_job done, write_submitter& writes, time_point now,
                    service_output& out) {
  passwords_.finished(done);
  if (done.error == errc::none && done.command.has_login())
    logins_.add(done, now);
  start_password_jobs(writes, now, out);
  if (done.error == errc::none) {
    // A JWT is useless once the auth revision has moved. The entry keeps the revision at which the
    // password was verified, so the login still fails if that password has changed.
    if (const auto& login = done.command.login();
        member_.limits.tokens.jwt && !done.token.empty()
        && login.auth_revision() != member_.auth_state->revision)
      done.token = member_.limits.tokens.jwt->sign(login.user(), member_.auth_state->revision,
                                                   member_.callers.unix_seconds());
    propose_auth(done, writes, now, out);
    return;
  }
  const auto& name = done.command.login().user();
  const std::string reason = done.error != errc::auth_failed ? to_string(done.error)
                             : member_.auth_state->find_user(name) != nullptr ? "wrong password"
                                                                              : "unknown user";
  auth::audit_failed_login(name, done.sender->remote, reason);
  out.answers.push_back(refuse_with(done.call, done.error));
}

void auth_calls::propose_auth(const auth::password_job& job, write_submitter& writes,
                              time_point now, service_output& out) {
  const auto body = job.command.SerializeAsString();
  blob response_tail;
  if (!job.token.empty()) {
    etcdserverpb::AuthenticateResponse response;
    response.set_token(job.token);
    response_tail = blob{response.SerializeAsString()};
  }
  writes.submit(job.call, nullptr, job.sender,
                {.payload = auth::encode_with_caller(*job.sender, command_kind::auth, body)}, now,
                out, std::move(response_tail), job.deadline);
}

void auth_calls::expire(time_point now, service_output& out) {
  logins_.on_tick(now);
  for (const auto& call : passwords_.expire(now))
    out.answers.push_back(refuse_with(call, errc::too_many_requests));
}

void auth_calls::refuse_waiting(service_output& out) {
  for (const auto& call : passwords_.expire(time_point::max()))
    out.answers.push_back(refuse_with(call, errc::not_serving));
}

} // namespace troupe::service
