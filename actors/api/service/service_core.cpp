#include "actors/api/service/service_core.hpp"

#include "actors/api/service/maintenance_calls.hpp"
#include "actors/auth/audit_log.hpp"
#include "messages/cluster_condition.hpp"
#include "messages/ensure.hpp"
#include "messages/peer.hpp"
#include "messages/proto/diagnostics.pb.h"
#include "storage/requests/request_parser.hpp"

#include <algorithm>
#include <source_location>
#include <utility>

namespace troupe::service {

namespace {

bool begins_call(const call_event& event) {
  return event.kind == call_event::what::request || event.kind == call_event::what::open;
}

/// Whether another service takes the calls of this method, whole.
bool is_delegated(rpc_method method) {
  auto path = rule_of(method).path;
  return path == rpc_path::watch || path == rpc_path::lease || path == rpc_path::recipe;
}

/// A watch that can do without a leader waits for the log to be replayed as long as that takes; all
/// else has its time.
bool is_patient(const call_event& call) {
  return rule_of(call.method).path == rpc_path::watch
         && !(call.metadata && call.metadata->require_leader);
}

/// @pre is_delegated(method).
std::vector<call_event>& sink_of(rpc_method method, service_output& out) {
  switch (rule_of(method).path) {
  case rpc_path::watch:
    return out.watches;
  case rpc_path::lease:
    return out.leases;
  default:
    return out.recipes;
  }
}

rpc_guard guard_of(rpc_method method, bool reads) {
  return method == rpc_method::maintenance_alarm && !reads ? rpc_guard::root
                                                           : rule_of(method).guard;
}

bool is_cancellable(rpc_method method) {
  return rule_of(method).duration == rpc_duration::cancellable;
}

} // namespace

service_core::service_core(service_limits limits, catch_up replay)
    : member_(std::make_unique<member_view>(std::move(limits), replay)),
      reads_(replay.applied(), replay.done()), writes_(*member_),
      early_(member_->limits.max_waiting_reads, member_->limits.max_waiting_bytes),
      held_(member_->limits.max_waiting_reads, member_->limits.max_waiting_bytes),
      role_checks_(member_->limits.max_waiting_reads, member_->limits.max_waiting_bytes),
      level_waits_(member_->limits.max_parked_writes, member_->limits.max_waiting_bytes),
      auth_checks_(member_->limits.max_waiting_reads, member_->limits.max_waiting_bytes),
      auth_calls_(*member_), requests_(member_->limits.max_txn_ops,
                                       member_->limits.min_lease_seconds, member_->limits.seed) {}

void service_core::on(const call_batch& batch, time_point now, service_output& out) {
  note_leaderless(now);
  for (const auto& event : batch.events)
    on(event, now, out);
  out.to_confirm = reads_.next_round(now);
  release(out);
}

void service_core::on(const call_event& event, time_point now, service_output& out) {
  const bool begins = begins_call(event);
  if (!member_->limits.out_of_service.empty() && event.method != rpc_method::diagnostics_status) {
    if (begins)
      out.answers.push_back(
        refuse_with(event.call, errc::unhealthy, member_->limits.out_of_service));
    return;
  }
  if (rule_of(event.method).path == rpc_path::health) {
    grpc_health_.on(event, out.answers);
    return;
  }
  if (begins ? member_->is_below_level(event) : level_waits_.contains(event.call)) {
    if (!level_waits_.add(event, now + member_->limits.leader_wait))
      refuse_below_level(event.call, out);
    return;
  }
  if (begins ? is_beyond_a_learner(event) : role_checks_.contains(event.call)) {
    check_role(event, begins, now, out);
    return;
  }
  if (begins ? member_->lacks_leader(event) : held_.contains(event.call)) {
    hold(event, now, out);
    return;
  }
  dispatch(event, false, now, out);
}

void service_core::dispatch(const call_event& event, bool confirmed, time_point now,
                            service_output& out) {
  const bool begins = begins_call(event);
  if (const auto refusal = begins ? member_->check_health(event) : errc::none;
      refusal != errc::none) {
    out.answers.push_back(refuse_with(event.call, refusal));
    return;
  }
  if (begins ? !confirmed && member_->needs_current_state(event)
             : auth_checks_.contains(event.call)) {
    if (!(begins ? await_current_state(event, now) : auth_checks_.add(event, time_point::max())))
      out.answers.push_back(refuse_with(event.call, errc::too_many_requests));
    return;
  }
  if (is_delegated(event.method)) {
    delegate(event, confirmed, now, out);
    return;
  }
  switch (event.kind) {
  case call_event::what::request:
    start({event, member_->callers.identify(event.metadata, now), confirmed}, now, out);
    break;
  case call_event::what::open:
    out.answers.push_back(refuse_with(event.call, errc::unimplemented));
    break;
  case call_event::what::writable:
    out.stream_events.push_back({.call = event.call});
    break;
  case call_event::what::cancel:
    cancel(event, out);
    break;
  case call_event::what::message:
  case call_event::what::half_close:
    break; // follow an `open` that was refused
  }
}

// Events of a call that was refused here reach a service that does not know the call, which ignores
// them.
void service_core::delegate(const call_event& event, bool confirmed, time_point now,
                            service_output& out) {
  if (!member_->replay.done()) {
    if (!early_.add(event,
                    is_patient(event) ? time_point::max() : now + member_->limits.request_timeout))
      out.answers.push_back(refuse_with(event.call, errc::too_many_requests));
    return;
  }
  auto sender = member_->callers.identify(event.metadata, now);
  if (begins_call(event)
      && !admit({event, sender, confirmed},
                member_->check_guard(rule_of(event.method).guard, caller_of(sender)), now, out))
    return;
  sink_of(event.method, out).emplace_back(event).sender = std::move(sender);
}

void service_core::hold(const call_event& event, time_point now, service_output& out) {
  const auto deadline = *leaderless_since_ + member_->limits.leader_wait;
  // The next tick refuses calls that are already held.
  const bool too_late = now >= deadline && !held_.contains(event.call);
  if (too_late || !held_.add(event, deadline))
    refuse_held(event, out);
}

// "No leader" ends clientv3's watches and keep-alives for good. A member that has had no leader
// since its start may be the first of a restarting cluster, so its streams get a status that is
// retried.
void service_core::refuse_held(const call_event& event, service_output& out) const {
  const bool resumes = !had_leader_ && shape_of(event.method).server_stream;
  out.answers.push_back(refuse_with(event.call, resumes ? errc::not_serving : errc::no_leader));
}

void service_core::check_role(const call_event& event, bool begins, time_point now,
                              service_output& out) {
  const bool can_ask = member_->health.serving && member_->has_leader()
                       && reads_.waiting() < member_->limits.max_waiting_reads;
  if ((begins && !can_ask) || !role_checks_.add(event, time_point::max()))
    out.answers.push_back(refuse_with(event.call, errc::not_supported_for_learner));
  else if (begins)
    reads_.add_linearizable({.call = {event.call, event.method, {}, event.deadline},
                             .patience = now + member_->limits.leader_wait,
                             .checks_role = true});
}

void service_core::fail_read(call_id call, errc reason, service_output& out) {
  if (const auto events = auth_checks_.take(call); !events.empty()) {
    if (!member_->needs_current_state(events.front()))
      resume(events, out);
    else if (!member_->health.serving || member_->raft.is_cut_off
             || is_patient(events.front())) // "no leader" ends clientv3's watches
      out.answers.push_back(refuse_with(call, errc::not_serving));
    else
      out.answers.push_back(refuse_with(call, !member_->has_leader() ? errc::no_leader : reason));
    return;
  }
  const bool checks_role = !role_checks_.take(call).empty();
  out.answers.push_back(refuse_with(call, checks_role ? errc::not_supported_for_learner : reason));
}

void service_core::refuse_below_level(call_id call, service_output& out) const {
  out.answers.push_back(
    refuse_with(call, errc::unhealthy,
                "etcdserver: the request needs a cluster feature level above "
                  + std::to_string(member_->features.level)
                  + (member_->features.waiting_for == member_id{}
                       ? ", which the leader has not enabled yet"
                       : ", which waits for member " + hex(member_->features.waiting_for)
                           + ": upgrade it, start it or remove it")));
}

void service_core::note_leaderless(time_point now) {
  member_->now = now;
  if (member_->has_leader())
    leaderless_since_.reset();
  else if (!leaderless_since_)
    leaderless_since_ = now;
}

void service_core::on(const read_index_reply& reply, time_point now, service_output& out) {
  member_->now = now;
  auto failed = reads_.on(reply, now);
  for (auto& read : failed) {
    // Nobody leads just now: the reads wait for the next leader as long as their time allows.
    if (reply.error == errc::not_leader || reply.error == errc::no_leader
        || reply.error == errc::leader_changed)
      reads_.add_linearizable(std::move(read));
    else
      fail_read(read.call.call, reply.error, out);
  }
  if (reply.error == errc::timeout)
    out.reads_without_index += failed.size();
  // After a refusal the next leader or the next tick asks again, not this very moment.
  if (reply.error == errc::none)
    out.to_confirm = reads_.next_round(now);
  release(out);
}

void service_core::on(const applied& done, service_output& out) {
  member_->replay.on_applied(done.upto);
  member_->alarms = done.alarms;
  member_->has_space_reserve = done.has_space_reserve;
  writes_.on(done, out);
  if (member_->replay.done()) {
    for (const auto& event : early_.take())
      dispatch(event, false, member_->now, out);
  }
  reads_.on_applied(member_->replay.applied(), member_->replay.done());
  release(out);
}

void service_core::on(const lost_writes& lost, time_point now, service_output& out) {
  member_->now = now;
  writes_.on(lost, out);
}

void service_core::on(const raft_status& status, time_point now, service_output& out) {
  bool known = status.leader != member_id{};
  bool news = known && status.leader != member_->raft.leader;
  const bool has_new_leader = known && status.differs_in_leadership(member_->raft);
  member_->raft = status;
  had_leader_ = had_leader_ || known;
  note_leaderless(now);
  if (news)
    if (auto command = member_->own.for_new_leader())
      writes_.submit(std::move(*command), out);
  moves_.on(status, out.answers);
  if (!has_new_leader)
    return;
  writes_.on_new_leader(out);
  // This also begins a round for the reads that wait.
  const auto events = held_.take();
  on(call_batch{{events.begin(), events.end()}}, now, out);
}

void service_core::on(const transfer_reply& reply, service_output& out) {
  moves_.on(reply, member_->raft, out.answers);
}

void service_core::on_tick(time_point now, service_output& out) {
  note_leaderless(now);
  // Only on ticks: clientv3 gives up after 100 attempts, which so outlast the request timeout.
  if (member_->raft.is_cut_off) {
    writes_.refuse_waiting(out);
    refuse_waiting_reads(now + member_->limits.request_timeout, out);
  }
  out.retried_round = reads_.abandon_round(now, member_->limits.round_retry);
  for (auto& [call, reason] : reads_.expire(now)) {
    fail_read(call, reason, out);
    out.reads_without_index += reason == errc::timeout ? 1 : 0;
  }
  if (std::exchange(tried_level_, member_->features.level) != member_->features.level)
    for (const auto& event : level_waits_.take())
      on(event, now, out);
  for (const auto& event : level_waits_.expire(now))
    refuse_below_level(event.call, out);
  auth_calls_.expire(now, out);
  member_->callers.on_tick(now);
  for (const auto& event : held_.expire(now))
    refuse_held(event, out);
  for (const auto& event : early_.expire(now))
    out.answers.push_back(
      refuse_with(event.call, !member_->has_leader() ? errc::no_leader : errc::timeout));
  writes_.expire_writes(now, out);
  moves_.expire(now, out.answers);
  if (member_->has_leader())
    if (auto command = member_->own.on_tick(now))
      writes_.submit(std::move(*command), out);
  out.to_confirm = reads_.next_round(now);
  release(out);
}

void service_core::on(const members_applied& news) {
  member_->own.on(news);
  member_->members = news;
}

void service_core::release(service_output& out) {
  bool resumed = false;
  for (auto& read : reads_.take_ready()) {
    if (read.checks_auth) {
      resumed = true;
      passed_read_index_ = true;
      resume(auth_checks_.take(read.call.call), out);
    } else if (!read.checks_role) {
      if (!member_->auth_state->enabled || admit_released(read.call, out))
        (read.point ? out.points : out.lists).push_back(std::move(read.call));
    } else if (member_->own.is_learner()) {
      fail_read(read.call.call, errc::not_supported_for_learner, out);
    } else {
      resumed = true;
      for (const auto& event : role_checks_.take(read.call.call))
        on(event, member_->now, out);
    }
  }
  if (!resumed)
    return;
  if (!out.to_confirm)
    out.to_confirm = reads_.next_round(member_->now);
  // The resumed calls may be serializable reads, which are ready at once.
  release(out);
}

bool service_core::is_beyond_a_learner(const call_event& call) {
  if (!member_->own.is_learner() || call.call.edge == member_->limits.probe_edge)
    return false;
  const auto members = rule_of(call.method).members;
  if (members != rpc_members::any_if_serializable)
    return members == rpc_members::voters;
  const auto request = requests_.judge(call);
  return request.error == errc::malformed_message || !request.serializable;
}

// Proposed writes stay with the applier: their outcome is unknown.
void service_core::on(const member_health& health, service_output& out) {
  member_->health = health;
  member_->health.writable = health.writable && health.serving;
  grpc_health_.set_serving(member_->health.writable, out.answers);
  if (!member_->health.writable) {
    writes_.refuse_waiting(out);
    auth_calls_.refuse_waiting(out);
  }
  if (!member_->health.serving)
    refuse_waiting_reads(time_point::max(), out);
}

void service_core::refuse_waiting_reads(time_point limit, service_output& out) {
  for (const auto& event : early_.expire(limit))
    out.answers.push_back(refuse_with(event.call, errc::not_serving));
  for (const auto& read : reads_.expire(limit))
    fail_read(read.call, errc::not_serving, out);
  release(out);
}

void service_core::on(const auth_update& update, time_point now) {
  member_->auth_state = update.state;
  // A login that is applied while this member catches up after a start may be long past.
  if (member_->replay.done() && (member_->own.is_announced() || passed_read_index_))
    for (const auto& token : update.tokens)
      member_->callers.add(token, now);
}

caller service_core::identify(const std::string& token, time_point now) {
  return caller_of(member_->callers.identify(
    std::make_shared<const call_metadata>(call_metadata{.token = token}), now));
}

bool service_core::await_current_state(const call_event& call, time_point now) {
  const bool required = member_->needs_current_state(call);
  if (!member_->health.serving || (!required && !member_->has_leader())
      || reads_.waiting() >= member_->limits.max_waiting_reads
      || !auth_checks_.add(call, time_point::max()))
    return false;
  reads_.add_linearizable(
    {.call = {call.call, call.method, {}, call.deadline},
     .patience = now + (required ? member_->limits.request_timeout : member_->limits.leader_wait),
     .checks_auth = true});
  return true;
}

void service_core::resume(const std::vector<call_event>& events, service_output& out) {
  for (const auto& event : events)
    dispatch(event, true, member_->now, out);
}

bool service_core::admit(const admission& attempt, errc verdict, time_point now,
                         service_output& out) {
  const auto& [call, sender, confirmed] = attempt;
  if (member_->auth_state->enabled && call.metadata && call.metadata->from_gateway
      && !call.metadata->common_name.empty())
    verdict = errc::gateway_common_name;
  // This member may not have applied the login or the grant yet.
  const bool unknown_token =
    sender && sender->proven_by == caller::proof::invalid_token && member_->auth_state->enabled;
  const bool newer_token = sender && sender->token_revision > member_->auth_state->revision;
  if (!confirmed && (verdict != errc::none || unknown_token || newer_token)
      && await_current_state(call, now))
    return false;
  if (verdict == errc::none)
    return true;
  if (member_->health.serving)
    auth::audit_denial(shape_of(call.method).name, audited_caller(call, sender), verdict);
  // A member that is up to date may know the token or the grant.
  out.answers.push_back(
    refuse_with(call.call, member_->health.serving ? verdict : errc::not_serving));
  return false;
}

bool service_core::admit_released(const read_call& read, service_output& out) const {
  const auto verdict = member_->check_guard(rule_of(read.method).guard, caller_of(read.sender));
  if (verdict == errc::none)
    return true;
  auth::audit_denial(shape_of(read.method).name, caller_of(read.sender), verdict);
  out.answers.push_back(refuse_with(read.call, verdict));
  return false;
}

// A proposal goes on, and so does a read that waits for its reader: that has a deadline.
void service_core::cancel(const call_event& event, service_output& out) {
  if (!is_read_path(rule_of(event.method).path))
    writes_.cancel(event.call);
  if (is_cancellable(event.method) && !reads_.forget(event.call))
    out.stream_events.push_back({.call = event.call, .cancelled = true});
  if (rule_of(event.method).path == rpc_path::auth)
    auth_calls_.cancel(event.call);
}

void service_core::start(const admission& attempt, time_point now, service_output& out) {
  const auto& call = attempt.call;
  const auto& rule = rule_of(call.method);
  if (rule.path == rpc_path::diagnostics)
    return start_diagnostics(attempt, now, out);
  const bool judged =
    rule.path == rpc_path::proposal || rule.path == rpc_path::either || is_read_path(rule.path);
  if (!judged
      && !admit(attempt, member_->check_guard(rule.guard, caller_of(attempt.sender)), now, out))
    return;
  switch (rule.path) {
  case rpc_path::proposal:
  case rpc_path::either:
  case rpc_path::read:
  case rpc_path::long_read:
  case rpc_path::scan:
  case rpc_path::hash:
    start_judged(attempt, now, out);
    break;
  case rpc_path::auth:
    auth_calls_.start(call, attempt.sender, writes_, now, out);
    break;
  case rpc_path::watch_check:
    out.answers.push_back(auth_calls_.check_watch(call, attempt.sender));
    break;
  case rpc_path::membership:
    writes_.change_members(call, now, out);
    break;
  case rpc_path::transfer:
    start_transfer(*member_, moves_, call, now, out);
    break;
  case rpc_path::local_read:
    start_status(*member_, call, now, out);
    break;
  case rpc_path::defragment:
    start_defragment(call, out);
    break;
  case rpc_path::watch:
  case rpc_path::lease:
  case rpc_path::recipe:
  case rpc_path::diagnostics:
  case rpc_path::health:
  case rpc_path::edge:
    fail_invariant("the RPC is one that the service handles itself",
                   std::source_location::current());
  }
}

// As in etcd, an invalid request is reported before a missing permission.
void service_core::start_judged(const admission& attempt, time_point now, service_output& out) {
  const auto& call = attempt.call;
  auto request = requests_.judge(call);
  if (call.method == rpc_method::kv_txn && request.error == errc::none
      && names_other_cluster(call.body.view(), member_->limits.cluster))
    request.error = errc::other_cluster;
  if (request.error == errc::none) {
    const auto& sender = caller_of(attempt.sender);
    const auto guard = guard_of(call.method, request.reads);
    auto verdict = member_->check_guard(guard, sender);
    if (verdict == errc::none && member_->auth_state->enabled && !request.reads)
      verdict = requests_.check_keys(call.method, *member_->auth_state, sender);
    if (!admit(attempt, verdict, now, out))
      return;
    request.error = request.reads ? start_read(attempt, request, now)
                                  : writes_.propose(call, attempt.sender, guard, request, now, out);
  }
  if (request.error != errc::none)
    out.answers.push_back(refuse_with(call.call, request.error, std::move(request.detail)));
}

errc service_core::start_read(const admission& attempt, const judged_request& request,
                              time_point now) {
  const auto& call = attempt.call;
  if (!member_->health.serving && !(request.serializable && member_->replay.done()))
    return errc::not_serving;
  // Lists leave room for gets, which include health checks.
  const auto usable = [&](std::size_t limit) {
    return request.point ? limit : limit - (limit / 8);
  };
  if (reads_.waiting() >= usable(member_->limits.max_waiting_reads)
      || reads_.waiting_bytes() + call.body.size() > usable(member_->limits.max_waiting_bytes))
    return errc::too_many_requests;
  // A running read is bounded only by its client's deadline, and so is a waiting hash.
  gated_read read{{call.call, call.method, call.body, call.deadline, attempt.sender, call.metadata},
                  request.point};
  read.call.has_client_deadline = call.deadline != time_point::max();
  read.cancellable = is_cancellable(call.method);
  if (rule_of(call.method).path != rpc_path::hash) {
    read.patience = now + member_->limits.request_timeout;
    // A client without a deadline may have disconnected while the read was queued.
    if (call.deadline == time_point::max())
      read.call.deadline = now + member_->limits.longest_wait_for_reader;
  }
  if (request.serializable)
    reads_.add_serializable(std::move(read));
  else
    reads_.add_linearizable(std::move(read));
  return errc::none;
}

// A login needs a quorum, and the status is needed most when there is none.
void service_core::start_diagnostics(const admission& attempt, time_point now,
                                     service_output& out) {
  using enum diagnostics_call::access;
  const auto& call = attempt.call;
  troupepb::ClusterStatusRequest empty;
  if (auto [error, detail] = parse(empty, call.body.view()); error != errc::none)
    return out.answers.push_back(refuse_with(call.call, error, std::move(detail)));
  const auto verdict = member_->check_guard(rule_of(call.method).guard, caller_of(attempt.sender));
  const bool is_stale =
    !member_->replay.done() || !member_->limits.out_of_service.empty() || member_->is_joining();
  const bool can_log_in = member_->has_leader() && member_->health.writable;
  const bool is_status = call.method == rpc_method::diagnostics_status;
  if (is_status && (is_stale || (verdict != errc::none && !can_log_in)))
    out.diagnostics.push_back(
      {call.call, call.method, is_stale ? unverified : restricted, member_->members});
  else if (admit(attempt, verdict, now, out))
    out.diagnostics.push_back(
      {call.call, call.method, full, member_->members,
       member_->check_guard(rpc_guard::root, caller_of(attempt.sender)) == errc::none});
}

} // namespace troupe::service
