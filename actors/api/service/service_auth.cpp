// The members of service_core that check callers and serve the Auth RPCs.

#include "actors/api/service/auth_requests.hpp"
#include "actors/api/service/service_core.hpp"
#include "actors/api/service/watch_ticket.hpp"
#include "actors/auth/audit_log.hpp"
#include "actors/runtime/log/log.hpp"
#include "messages/feature_level.hpp"
#include "messages/proto/diagnostics.pb.h"
#include "messages/proto/relay.pb.h"
#include "messages/rpc_table.hpp"
#include "storage/auth/auth_commands.hpp"
#include "storage/requests/request_parser.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace troupe::service {

namespace {

/// A login may wait this long for a worker, so that a crowd of reconnecting clients is served.
constexpr std::chrono::minutes longest_wait_for_worker{1};

/// Returns the caller with its address, which an anonymous `sender` lacks.
caller audited_caller(const call_event& call, const caller_ptr& sender) {
  auto result = caller_of(sender);
  if (call.metadata)
    result.remote = call.metadata->remote;
  return result;
}

} // namespace

void service_core::on(const auth_update& update, time_point now) {
  auth_ = update.state;
  // A login that is applied while this member catches up after a start may be long past.
  if (replay_.done() && (own_.is_announced() || passed_read_index_))
    for (const auto& token : update.tokens)
      callers_.add(token, now);
}

caller service_core::identify(const std::string& token, time_point now) {
  return caller_of(
    callers_.identify(std::make_shared<const call_metadata>(call_metadata{.token = token}), now));
}

errc service_core::check_guard(rpc_guard guard, const caller& sender) const {
  switch (guard) {
  case rpc_guard::nothing:
  case rpc_guard::per_message:
    return errc::none;
  case rpc_guard::optional_user:
    return sender.proven_by == caller::proof::none ? errc::none : auth_->check_identity(sender);
  case rpc_guard::valid_user:
  case rpc_guard::key_permission:
    return auth_->check_identity(sender);
  case rpc_guard::v2_role:
    return auth_->check_v2(sender);
  case rpc_guard::root:
    break;
  }
  return auth_->check_root(sender);
}

// The state of a member that has just started may predate AuthEnable. That is harmless where the
// apply path or a reader checks again after the log is replayed.
bool service_core::needs_current_state(const call_event& call) const {
  if (call.method == rpc_method::auth_authenticate || call.method == rpc_method::relay_check_watch)
    return true;
  if ((call.metadata && call.metadata->trusted) || call.method == rpc_method::diagnostics_status)
    return false;
  const auto& rule = rule_of(call.method);
  // These change the cluster, and nothing checks their callers later. A stalled leader cannot
  // confirm its state, and must remain movable.
  if (rule.path == rpc_path::membership)
    return true;
  if (rule.path == rpc_path::transfer && auth_->enabled && raft_.role == raft_role::leader)
    return health_.writable;
  if (own_.is_announced())
    return false;
  if (limits_.joined && !own_.was_ever_announced())
    return rule.path != rpc_path::local_read;
  if (rule.path == rpc_path::defragment)
    return !replay_.done();
  if (rule.path == rpc_path::lease || call.method == rpc_method::lease_grant)
    return true;
  return rule.path != rpc_path::read
         && (rule.guard == rpc_guard::root || call.method == rpc_method::maintenance_alarm);
}

bool service_core::await_current_state(const call_event& call, time_point now) {
  const bool required = needs_current_state(call);
  if (!health_.serving || (!required && raft_.leader == member_id{})
      || reads_.waiting() >= limits_.max_waiting_reads
      || !auth_checks_.add(call, time_point::max()))
    return false;
  reads_.add_linearizable(
    {.call = {call.call, call.method, {}, call.deadline},
     .patience = now + (required ? limits_.request_timeout : limits_.leader_wait),
     .checks_auth = true});
  return true;
}

void service_core::resume(const std::vector<call_event>& events, service_output& out) {
  for (const auto& event : events)
    dispatch(event, true, now_, out);
}

bool service_core::admit(const admission& attempt, errc verdict, time_point now,
                         service_output& out) {
  const auto& [call, sender, confirmed] = attempt;
  if (auth_->enabled && call.metadata && call.metadata->from_gateway
      && !call.metadata->common_name.empty())
    verdict = errc::gateway_common_name;
  // This member may not have applied the login or the grant yet, or even AuthEnable.
  const bool unknown_token =
    sender && sender->proven_by == caller::proof::invalid_token
    && (auth_->enabled
        || auth::index_of_simple_token(call.metadata->token) > replay_.applied().value);
  const bool newer_token = sender && sender->token_revision > auth_->revision;
  if (!confirmed && (verdict != errc::none || unknown_token || newer_token)
      && await_current_state(call, now))
    return false;
  if (verdict == errc::none)
    return true;
  if (health_.serving)
    auth::audit_denial(shape_of(call.method).name, audited_caller(call, sender), verdict);
  // A member that is up to date may know the token or the grant.
  out.answers.push_back(refuse_with(call.call, health_.serving ? verdict : errc::not_serving));
  return false;
}

bool service_core::admit_released(const read_call& read, service_output& out) const {
  const auto verdict = check_guard(rule_of(read.method).guard, caller_of(read.sender));
  if (verdict == errc::none)
    return true;
  auth::audit_denial(shape_of(read.method).name, caller_of(read.sender), verdict);
  out.answers.push_back(refuse_with(read.call, verdict));
  return false;
}

// While auth is off, the caller is named only where AuthEnable could overtake the entry and the
// name would make a difference.
bool service_core::names_caller(const caller_ptr& sender, rpc_guard guard) const {
  return auth_->enabled
         || (features_.level >= auth_feature_level
             && (sender || (guard != rpc_guard::key_permission && guard != rpc_guard::v2_role)));
}

void service_core::start_auth(const call_event& call, const caller_ptr& sender, time_point now,
                              service_output& out) {
  auto request = parse_auth_request(call, limits_.bcrypt_cost);
  if (request.error == errc::none && call.body.size() > limits_.max_request_bytes)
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
    propose_auth(job, now, out);
    return;
  }
  job.password = std::move(*request.password);
  if (job.command.has_user_add() && job.password.empty())
    log::warn("adding a user with an empty password",
              {{"user-name", job.command.user_add().name()}});
  auto error = job.command.has_login() ? prepare_login(job) : errc::none;
  if (error == errc::none && !passwords_.add(std::move(job)))
    error = errc::too_many_requests;
  if (error != errc::none)
    out.answers.push_back(refuse_with(call.call, error));
  start_password_jobs(out);
}

// A login needs a quorum, and the status is needed most when there is none.
void service_core::start_diagnostics(const admission& attempt, time_point now,
                                     service_output& out) {
  using enum diagnostics_call::access;
  const auto& call = attempt.call;
  troupepb::ClusterStatusRequest empty;
  if (auto [error, detail] = parse(empty, call.body.view()); error != errc::none)
    return out.answers.push_back(refuse_with(call.call, error, std::move(detail)));
  const auto verdict = check_guard(rule_of(call.method).guard, caller_of(attempt.sender));
  const bool is_stale = !replay_.done() || !limits_.out_of_service.empty()
                        || (limits_.joined && !own_.was_ever_announced());
  const bool can_log_in = raft_.leader != member_id{} && health_.writable;
  const bool is_status = call.method == rpc_method::diagnostics_status;
  if (is_status && (is_stale || (verdict != errc::none && !can_log_in)))
    out.diagnostics.push_back(
      {call.call, call.method, is_stale ? unverified : restricted, members_});
  else if (admit(attempt, verdict, now, out))
    out.diagnostics.push_back({call.call, call.method, full, members_});
}

rpc_answer service_core::check_watch(const admission& attempt) const {
  const auto& call = attempt.call;
  troupepb::CheckWatchRequest request;
  auto [error, detail] = parse(request, call.body.view());
  if (error == errc::none && std::cmp_greater(request.ranges_size(), limits_.max_txn_ops))
    error = errc::too_many_ops;
  if (error != errc::none)
    return refuse_with(call.call, error, std::move(detail));

  auto sender = audited_caller(call, attempt.sender);
  const bool by_ticket = !request.ticket().empty();
  if (by_ticket) {
    // Like a certificate, a ticket proves a name and has no auth revision.
    sender.user = user_of_watch_ticket(*auth_, request.ticket());
    sender.proven_by =
      sender.user.empty() ? caller::proof::invalid_token : caller::proof::certificate;
  }
  error = auth_->check_key_caller(sender);
  for (const auto& range : request.ranges())
    if (error == errc::none)
      error = auth_->check_range(sender, auth::access::read,
                                 mvcc::key_range::of(range.key(), range.range_end()));
  if (error != errc::none) {
    auth::audit_denial(shape_of(call.method).name, sender, error);
    return refuse_with(call.call, error);
  }
  troupepb::CheckWatchResponse response;
  if (auth_->enabled && !by_ticket && call.metadata && !call.metadata->token.empty()) {
    response.set_ticket(make_watch_ticket(*auth_, sender.user));
    response.set_token_ttl_seconds(callers_.time_to_live(call.metadata->token).count());
  }
  return reply_with(call.call, blob{response.SerializeAsString()});
}

errc service_core::prepare_login(auth::password_job& job) const {
  if (!auth_->enabled)
    return errc::auth_not_enabled;
  auto& login = *job.command.mutable_login();
  const auto* user = auth_->find_user(login.user());
  if (user != nullptr && user->no_password) {
    auth::audit_failed_login(login.user(), job.sender->remote,
                             "a password was given for a user without a password");
    return errc::no_password_user;
  }
  job.stored_hash = user != nullptr ? user->password_hash : std::string{};
  job.applied_index = replay_.applied().value;
  login.set_auth_revision(auth_->revision);
  return errc::none;
}

void service_core::start_password_jobs(service_output& out) {
  while (auto job = passwords_.take()) {
    // A JWT must be of the newest revision, and the state may have changed while the job waited.
    if (const auto error = job->command.has_login() ? prepare_login(*job) : errc::none;
        error != errc::none) {
      passwords_.finished();
      out.answers.push_back(refuse_with(job->call, error));
    } else {
      out.password_jobs.push_back(std::move(*job));
    }
  }
}

void service_core::on(auth::password_job done, time_point now, service_output& out) {
  passwords_.finished();
  start_password_jobs(out);
  if (done.error == errc::none) {
    // A JWT is useless once the auth revision has moved. The entry keeps the revision at which the
    // password was verified, so the login still fails if that password has changed.
    if (const auto& login = done.command.login();
        limits_.tokens.jwt && !done.token.empty() && login.auth_revision() != auth_->revision)
      done.token = limits_.tokens.jwt->sign(login.user(), auth_->revision, callers_.unix_seconds());
    propose_auth(done, now, out);
    return;
  }
  const auto& name = done.command.login().user();
  const std::string reason = done.error != errc::auth_failed     ? to_string(done.error)
                             : auth_->find_user(name) != nullptr ? "wrong password"
                                                                 : "unknown user";
  auth::audit_failed_login(name, done.sender->remote, reason);
  out.answers.push_back(refuse_with(done.call, done.error));
}

void service_core::propose_auth(const auth::password_job& job, time_point now,
                                service_output& out) {
  const auto body = job.command.SerializeAsString();
  blob response_tail;
  if (!job.token.empty()) {
    etcdserverpb::AuthenticateResponse response;
    response.set_token(job.token);
    response_tail = blob{response.SerializeAsString()};
  }
  submit(job.call, nullptr, job.sender,
         {.payload = auth::encode_with_caller(*job.sender, command_kind::auth, body)}, now, out,
         std::move(response_tail));
}

} // namespace troupe::service
