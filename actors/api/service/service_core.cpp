#include "actors/api/service/service_core.hpp"

#include "messages/peer.hpp"
#include "messages/rpc_table.hpp"

#include <algorithm>
#include <iterator>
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

} // namespace

service_core::service_core(service_limits limits, catch_up replay)
    : limits_(std::move(limits)), replay_(replay), reads_(replay.applied(), replay.done()),
      writes_(limits_.write_latency_target, limits_.write_window_bytes), chance_(~limits_.seed),
      early_(limits_.max_waiting_reads, limits_.max_waiting_bytes),
      held_(limits_.max_waiting_reads, limits_.max_waiting_bytes),
      role_checks_(limits_.max_waiting_reads, limits_.max_waiting_bytes),
      level_waits_(limits_.max_parked_writes, limits_.max_waiting_bytes), callers_(limits_.tokens),
      auth_checks_(limits_.max_waiting_reads, limits_.max_waiting_bytes),
      passwords_(limits_.password_workers),
      requests_(limits_.max_txn_ops, limits_.min_lease_seconds, limits_.seed) {}

void service_core::on(const call_batch& batch, time_point now, service_output& out) {
  note_leaderless(now);
  for (const auto& event : batch.events)
    on(event, now, out);
  out.to_confirm = reads_.next_round(now);
  release(out);
}

void service_core::on(const call_event& event, time_point now, service_output& out) {
  const bool begins = begins_call(event);
  if (!limits_.out_of_service.empty() && event.method != rpc_method::diagnostics_status) {
    if (begins)
      out.answers.push_back(refuse_with(event.call, errc::unhealthy, limits_.out_of_service));
    return;
  }
  if (rule_of(event.method).path == rpc_path::health) {
    grpc_health_.on(event, out.answers);
    return;
  }
  if (begins ? is_below_level(event) : level_waits_.contains(event.call)) {
    if (!level_waits_.add(event, now + limits_.leader_wait))
      refuse_below_level(event.call, out);
    return;
  }
  if (begins ? is_beyond_a_learner(event) : role_checks_.contains(event.call)) {
    check_role(event, begins, now, out);
    return;
  }
  if (begins ? lacks_leader(event) : held_.contains(event.call)) {
    hold(event, now, out);
    return;
  }
  dispatch(event, false, now, out);
}

void service_core::dispatch(const call_event& event, bool confirmed, time_point now,
                            service_output& out) {
  const bool begins = begins_call(event);
  if (const auto refusal = begins ? check_health(event) : errc::none; refusal != errc::none) {
    out.answers.push_back(refuse_with(event.call, refusal));
    return;
  }
  if (begins ? !confirmed && needs_current_state(event) : auth_checks_.contains(event.call)) {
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
    start({event, callers_.identify(event.metadata, now), confirmed}, now, out);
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
  if (!replay_.done()) {
    if (!early_.add(event, is_patient(event) ? time_point::max() : now + limits_.request_timeout))
      out.answers.push_back(refuse_with(event.call, errc::too_many_requests));
    return;
  }
  auto sender = callers_.identify(event.metadata, now);
  if (begins_call(event)
      && !admit({event, sender, confirmed},
                check_guard(rule_of(event.method).guard, caller_of(sender)), now, out))
    return;
  sink_of(event.method, out).emplace_back(event).sender = std::move(sender);
}

void service_core::hold(const call_event& event, time_point now, service_output& out) {
  const auto deadline = *leaderless_since_ + limits_.leader_wait;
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
  const bool can_ask =
    health_.serving && raft_.leader != member_id{} && reads_.waiting() < limits_.max_waiting_reads;
  if ((begins && !can_ask) || !role_checks_.add(event, time_point::max()))
    out.answers.push_back(refuse_with(event.call, errc::not_supported_for_learner));
  else if (begins)
    reads_.add_linearizable({.call = {event.call, event.method, {}, event.deadline},
                             .patience = now + limits_.leader_wait,
                             .checks_role = true});
}

void service_core::fail_read(call_id call, errc reason, service_output& out) {
  if (const auto events = auth_checks_.take(call); !events.empty()) {
    if (!needs_current_state(events.front()))
      resume(events, out);
    else if (!health_.serving || is_patient(events.front())) // "no leader" ends clientv3's watches
      out.answers.push_back(refuse_with(call, errc::not_serving));
    else
      out.answers.push_back(
        refuse_with(call, raft_.leader == member_id{} ? errc::no_leader : reason));
    return;
  }
  const bool checks_role = !role_checks_.take(call).empty();
  out.answers.push_back(refuse_with(call, checks_role ? errc::not_supported_for_learner : reason));
}

bool service_core::is_below_level(const call_event& call) const {
  const auto required = limits_.required_levels.find(call.method);
  return required != limits_.required_levels.end() && required->second > features_.level;
}

void service_core::refuse_below_level(call_id call, service_output& out) const {
  out.answers.push_back(refuse_with(
    call, errc::unhealthy,
    "etcdserver: the request needs a cluster feature level above " + std::to_string(features_.level)
      + (features_.waiting_for == member_id{}
           ? ", which the leader has not enabled yet"
           : ", which waits for member " + hex(features_.waiting_for)
               + ": upgrade it, start it or remove it")));
}

void service_core::note_leaderless(time_point now) {
  now_ = now;
  if (raft_.leader != member_id{})
    leaderless_since_.reset();
  else if (!leaderless_since_)
    leaderless_since_ = now;
}

void service_core::on(const read_index_reply& reply, time_point now, service_output& out) {
  now_ = now;
  auto failed = reads_.on(reply);
  for (auto& read : failed) {
    // Nobody leads just now: the reads wait for the next leader as long as their time allows.
    if (reply.error == errc::not_leader || reply.error == errc::no_leader)
      reads_.add_linearizable(std::move(read));
    else
      fail_read(read.call.call, reply.error, out);
  }
  if (reply.error == errc::timeout)
    out.reads_without_index += failed.size();
  // After a refusal the next tick asks again, not this very moment.
  if (reply.error == errc::none)
    out.to_confirm = reads_.next_round(now);
  release(out);
}

void service_core::on(const applied& done, service_output& out) {
  replay_.on_applied(done.upto);
  alarms_ = done.alarms;
  writes_.on_answered(done, now_);
  admit_writes(out);
  if (replay_.done()) {
    for (const auto& event : early_.take())
      dispatch(event, false, now_, out);
  }
  reads_.on_applied(replay_.applied(), replay_.done());
  release(out);
}

void service_core::on(const raft_status& status, time_point now, service_output& out) {
  bool known = status.leader != member_id{};
  bool news = known && status.leader != raft_.leader;
  raft_ = status;
  had_leader_ = had_leader_ || known;
  note_leaderless(now);
  if (news)
    if (auto command = own_.for_new_leader())
      submit(std::move(*command), out);
  admit_writes(out);
  moves_.on(status, out.answers);
  if (known && held_.size() != 0) {
    const auto events = held_.take();
    on(call_batch{{events.begin(), events.end()}}, now, out);
  }
}

void service_core::on(const transfer_reply& reply, service_output& out) {
  moves_.on(reply, raft_, out.answers);
}

void service_core::on_tick(time_point now, service_output& out) {
  note_leaderless(now);
  out.retried_round = reads_.abandon_round(now, limits_.round_retry);
  for (auto& [call, reason] : reads_.expire(now)) {
    fail_read(call, reason, out);
    out.reads_without_index += reason == errc::timeout ? 1 : 0;
  }
  if (std::exchange(tried_level_, features_.level) != features_.level)
    for (const auto& event : level_waits_.take())
      on(event, now, out);
  for (const auto& event : level_waits_.expire(now))
    refuse_below_level(event.call, out);
  for (const auto& call : passwords_.expire(now))
    out.answers.push_back(refuse_with(call, errc::too_many_requests));
  callers_.on_tick(now);
  for (const auto& event : held_.expire(now))
    refuse_held(event, out);
  for (const auto& event : early_.expire(now))
    out.answers.push_back(
      refuse_with(event.call, raft_.leader == member_id{} ? errc::no_leader : errc::timeout));
  expire_writes(now, out);
  moves_.expire(now, out.answers);
  if (raft_.leader != member_id{})
    if (auto command = own_.on_tick(now))
      submit(std::move(*command), out);
  out.to_confirm = reads_.next_round(now);
  release(out);
}

void service_core::on(const members_applied& news) {
  started_.clear();
  for (const auto& [id, published] : news.published)
    started_.push_back(id);
  own_.on(news);
  members_ = news;
}

void service_core::release(service_output& out) {
  bool resumed = false;
  for (auto& read : reads_.take_ready()) {
    if (read.checks_auth) {
      resumed = true;
      passed_read_index_ = true;
      resume(auth_checks_.take(read.call.call), out);
    } else if (!read.checks_role) {
      if (!auth_->enabled || admit_released(read.call, out))
        (read.point ? out.points : out.lists).push_back(std::move(read.call));
    } else if (own_.is_learner()) {
      fail_read(read.call.call, errc::not_supported_for_learner, out);
    } else {
      resumed = true;
      for (const auto& event : role_checks_.take(read.call.call))
        on(event, now_, out);
    }
  }
  if (!resumed)
    return;
  if (!out.to_confirm)
    out.to_confirm = reads_.next_round(now_);
  // The resumed calls may be serializable reads, which are ready at once.
  release(out);
}

// The caller asks for a leader, and this member knows none.
bool service_core::lacks_leader(const call_event& call) const {
  const auto& rule = rule_of(call.method);
  return raft_.leader == member_id{} && call.metadata && call.metadata->require_leader
         && rule.leader != rpc_leader::leaderless;
}

bool service_core::is_beyond_a_learner(const call_event& call) {
  if (!own_.is_learner() || call.call.edge == limits_.probe_edge)
    return false;
  const auto members = rule_of(call.method).members;
  if (members != rpc_members::any_if_serializable)
    return members == rpc_members::voters;
  const auto request = requests_.judge(call);
  return request.error == errc::malformed_message || !request.serializable;
}

} // namespace troupe::service
