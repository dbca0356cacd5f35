#include "actors/api/service/service_core.hpp"

#include "actors/api/service/maintenance_calls.hpp"
#include "actors/auth/audit_log.hpp"
#include "actors/watch/health_refusal.hpp"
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
         && !(call.metadata && call.metadata->require_leader) && !watch::has_untried_endpoint(call);
}

bool is_movable_watch(const call_event& call) {
  return call.method == rpc_method::watch_watch && watch::has_untried_endpoint(call);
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

/// Whether a call with `hasleader` should leave a cut-off member instead of failing. A watcher, and
/// clientv3 except in a streamed list, set it to learn of the partition.
bool prefers_another_member(const call_event& call) {
  return call.method == rpc_method::kv_range_stream
         || (call.metadata && call.metadata->resends_refused_calls
             && call.metadata->client_api_version.empty() && !is_subscription(call.method));
}

bool is_cancellable(rpc_method method) {
  return rule_of(method).duration == rpc_duration::cancellable;
}

} // namespace

service_core::service_core(service_limits limits, catch_up replay)
    : member_(std::make_unique<member_view>(std::move(limits), replay)),
      reads_(replay.applied(), replay.done()), writes_(*member_), auth_calls_(*member_),
      requests_(member_->limits.max_txn_ops, member_->limits.min_lease_seconds,
                member_->limits.seed) {}

void service_core::on(const call_batch& batch, time_point now, service_output& out) {
  note_leaderless(now);
  for (const auto& event : batch.events)
    route(event, false, out);
  release(out);
}

void service_core::route(const call_event& event, bool confirmed, service_output& out) {
  const bool begins = begins_call(event);
  if (!member_->limits.out_of_service.empty() && event.method != rpc_method::diagnostics_status) {
    if (begins)
      out.answers.push_back(
        refuse_with(event.call, errc::unhealthy, member_->limits.out_of_service));
    return;
  }
  if (rule_of(event.method).path == rpc_path::health)
    return grpc_health_.on(event, out.answers);
  if (!begins) {
    // Flow control must go on for the watches that a waiting stream has already.
    if (const auto reason = waiting_.reason_of(event.call);
        !reason || event.kind == call_event::what::writable)
      dispatch(event, confirmed, out);
    else if (event.kind == call_event::what::cancel)
      drop_waiting(event.call, out);
    else
      hold(event, *reason, out);
    return;
  }
  const bool needs_voter = is_beyond_a_learner(event);
  if (member_->raft.is_cut_off && is_movable_watch(event))
    out.answers.push_back(refuse_with(event.call, errc::not_serving));
  else if (!confirmed && member_->lacks_leader(event))
    hold(event, wait_reason::leader, out);
  else if (const auto refusal = member_->check_health(event); refusal != errc::none)
    out.answers.push_back(refuse_with(event.call, refusal));
  else if (!confirmed && (needs_voter || member_->needs_current_state(event)))
    hold(event, wait_reason::read_index, out);
  else if (needs_voter)
    out.answers.push_back(refuse_with(event.call, errc::not_supported_for_learner));
  else
    dispatch(event, confirmed, out);
}

void service_core::dispatch(const call_event& event, bool confirmed, service_output& out) {
  if (is_delegated(event.method))
    return delegate(event, confirmed, out);
  const auto now = member_->now;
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
void service_core::delegate(const call_event& event, bool confirmed, service_output& out) {
  if (!member_->replay.done()) {
    if (begins_call(event))
      hold(event, wait_reason::replay, out);
    return;
  }
  auto sender = member_->callers.identify(event.metadata, member_->now);
  if (begins_call(event)) {
    const auto verdict = member_->check_guard(rule_of(event.method).guard, caller_of(sender));
    if (!admit({event, sender, confirmed}, verdict, out))
      return;
  } else if (!confirmed && event.method == rpc_method::watch_watch
             && request_judge::forbids_watch(event.body, *member_->auth_state, caller_of(sender))) {
    return hold(event, wait_reason::read_index, out);
  }
  sink_of(event.method, out).emplace_back(event).sender = std::move(sender);
}

void service_core::hold(const call_event& event, wait_reason reason, service_output& out) {
  const auto& limits = member_->limits;
  const bool is_new = !waiting_.reason_of(event.call);
  const bool needs_barrier = is_new && reason == wait_reason::read_index;
  const auto deadline = deadline_of(event, reason);
  waiting_.add(event, reason, deadline);
  if (waiting_.size() > limits.max_waiting_reads || waiting_.bytes() > limits.max_waiting_bytes
      || (needs_barrier && reads_.waiting() >= limits.max_waiting_reads))
    give_up(event.call, errc::too_many_requests, out);
  else if ((is_new && deadline <= member_->now) || (needs_barrier && !member_->health.serving))
    give_up(event.call, errc::timeout, out);
  else if (needs_barrier)
    reads_.add_linearizable({.call = {event.call, event.method, {}, event.deadline},
                             .patience = deadline,
                             .is_barrier = true});
}

time_point service_core::deadline_of(const call_event& call, wait_reason reason) const {
  // A watch, or its login, that was sent away and came back has as long as an open watch.
  const bool is_back =
    call.metadata && call.metadata->has_returned
    && (call.method == rpc_method::watch_watch || call.method == rpc_method::auth_authenticate);
  if (reason == wait_reason::leader)
    return leaderless_since_.value_or(member_->now)
           + (is_back ? 3 : 1) * member_->limits.leader_wait;
  return reason == wait_reason::replay && is_patient(call)
           ? time_point::max()
           : member_->now + member_->limits.request_timeout;
}

void service_core::resume(const std::vector<call_event>& events, std::size_t confirmed,
                          service_output& out) {
  for (std::size_t i = 0; i < events.size(); ++i)
    route(events[i], i < confirmed, out);
}

call_event service_core::drop_waiting(call_id call, service_output& out) {
  auto first = std::move(waiting_.take(call).front());
  if (!begins_call(first))
    dispatch({.kind = call_event::what::cancel, .call = call, .method = first.method}, true, out);
  return first;
}

// A call that has only waited was not executed, and clientv3 repeats even a write elsewhere after
// errc::not_serving. "No leader" ends clientv3's watches and keep-alives for good. A member that
// has had no leader since its start may be the first of a restarting cluster, so its streams get a
// status that is retried.
void service_core::give_up(call_id call, errc cause, service_output& out) {
  if (const auto reason = waiting_.reason_of(call)) {
    const auto first = drop_waiting(call, out);
    const bool moves_on = (!had_leader_ && shape_of(first.method).server_stream)
                          || is_movable_watch(first)
                          || (member_->raft.is_cut_off && prefers_another_member(first));
    if (reason == wait_reason::leader)
      cause = moves_on ? errc::not_serving : errc::no_leader;
    else if (cause != errc::too_many_requests)
      cause = errc::not_serving;
  }
  out.answers.push_back(refuse_with(call, cause));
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
      give_up(read.call.call, reply.error, out);
  }
  if (reply.error == errc::timeout)
    out.reads_without_index += failed.size();
  // After a refusal the next leader or the next tick asks again, not this very moment.
  if (reply.error == errc::none)
    release(out);
}

void service_core::on(const applied& done, service_output& out) {
  member_->replay.on_applied(done.upto);
  if (member_->own.is_announced() && std::exchange(member_->limits.awaits_recovery, false))
    member_->replay = {done.upto, done.upto};
  member_->alarms = done.alarms;
  member_->has_space_reserve = done.has_space_reserve;
  writes_.on(done, out);
  if (member_->replay.done())
    resume(waiting_.take(wait_reason::replay), 0, out);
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
  resume(waiting_.take(wait_reason::leader), 0, out);
  release(out);
}

void service_core::on(const feature_status& status, service_output& out) {
  member_->feature_level = status.level;
  writes_.admit_writes(out);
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
    give_up(call, reason, out);
    out.reads_without_index += reason == errc::timeout ? 1 : 0;
  }
  for (const auto& call : waiting_.due_by(now))
    give_up(call, errc::timeout, out);
  auth_calls_.expire(now, out);
  member_->callers.on_tick(now);
  writes_.expire_writes(now, out);
  moves_.expire(now, out.answers);
  if (member_->has_leader())
    if (auto command = member_->own.on_tick(now))
      writes_.submit(std::move(*command), out);
  release(out);
}

void service_core::on(const members_applied& news) {
  member_->own.on(news);
  member_->members = news;
}

void service_core::release(service_output& out) {
  bool resumed = false;
  for (auto& read : reads_.take_ready()) {
    if (read.is_barrier) {
      resumed = true;
      // The read index may be older than the later messages of a stream.
      const auto confirmed = waiting_.first_events_of(read.call.call);
      resume(waiting_.take(read.call.call), confirmed, out);
    } else if (!member_->auth_state->enabled || admit_released(read.call, out)) {
      (read.point ? out.points : out.lists).push_back(std::move(read.call));
    }
  }
  // The resumed calls may be serializable reads, which are ready at once.
  if (resumed)
    release(out);
  else if (!out.to_confirm)
    out.to_confirm = reads_.next_round(member_->now);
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
  grpc_health_.set_serving(health.serving, out.answers);
  writes_.on_health(out);
  if (health.serving)
    return;
  auth_calls_.refuse_waiting(out);
  refuse_waiting_reads(time_point::max(), out);
}

void service_core::refuse_waiting_reads(time_point limit, service_output& out) {
  for (const auto& call : waiting_.due_by(limit))
    if (waiting_.reason_of(call) == wait_reason::replay)
      give_up(call, errc::not_serving, out);
  for (const auto& read : reads_.expire(limit))
    give_up(read.call, errc::not_serving, out);
}

void service_core::on(const auth_update& update, time_point now) {
  member_->auth_state = update.state;
  for (const auto& token : update.tokens)
    member_->callers.add(token, now, member_->stage() != catch_up_stage::caught_up);
}

caller service_core::identify(const std::string& token, time_point now) {
  return caller_of(member_->callers.identify(
    std::make_shared<const call_metadata>(call_metadata{.token = token}), now));
}

bool service_core::admit(const admission& attempt, errc verdict, service_output& out) {
  const auto& [call, sender, confirmed] = attempt;
  const bool may_lack_login = member_->may_lack_login(caller_of(sender));
  // A call about this member can go nowhere else, and an operator needs it most without a leader.
  const bool is_final =
    confirmed
    || (rule_of(call.method).leader == rpc_leader::leaderless && !may_lack_login
        && !member_->has_leader() && member_->stage() == catch_up_stage::caught_up);
  if (!is_final && (verdict != errc::none || may_lack_login)) {
    hold(call, wait_reason::read_index, out);
    return false;
  }
  if (verdict == errc::none)
    return true;
  auth::audit_denial(shape_of(call.method).name, audited_caller(call, sender), verdict);
  out.answers.push_back(refuse_with(call.call, verdict));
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
    return start_diagnostics(attempt, out);
  const bool judged =
    rule.path == rpc_path::proposal || rule.path == rpc_path::either || is_read_path(rule.path);
  if (!judged && !admit(attempt, member_->check_guard(rule.guard, caller_of(attempt.sender)), out))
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
    // The reader checks a linearizable read, after its read index.
    if (verdict == errc::none && member_->auth_state->enabled
        && (!request.reads || request.serializable))
      verdict = requests_.check_keys(call.method, *member_->auth_state, sender);
    if (!admit(attempt, verdict, out))
      return;
    request.error = request.reads ? start_read(attempt, request, now)
                                  : writes_.propose(call, attempt.sender, guard, request, now, out);
  }
  if (!attempt.confirmed && (request.error == errc::no_space || request.error == errc::corrupt))
    hold(call, wait_reason::read_index, out);
  else if (request.error != errc::none)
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
void service_core::start_diagnostics(const admission& attempt, service_output& out) {
  using enum diagnostics_call::access;
  const auto& call = attempt.call;
  troupepb::ClusterStatusRequest empty;
  if (auto [error, detail] = parse(empty, call.body.view()); error != errc::none)
    return out.answers.push_back(refuse_with(call.call, error, std::move(detail)));
  const auto verdict = member_->check_guard(rule_of(call.method).guard, caller_of(attempt.sender));
  const bool is_stale =
    member_->stage() < catch_up_stage::replayed || !member_->limits.out_of_service.empty();
  const bool can_log_in = member_->has_leader() && member_->health.writable;
  const bool is_status = call.method == rpc_method::diagnostics_status;
  if (is_status && (is_stale || (verdict != errc::none && !can_log_in)))
    out.diagnostics.push_back(
      {call.call, call.method, is_stale ? unverified : restricted, member_->members});
  else if (admit(attempt, verdict, out))
    out.diagnostics.push_back({call.call, call.method, full, member_->members, attempt.sender});
}

} // namespace troupe::service
