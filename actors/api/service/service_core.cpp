#include "actors/api/service/service_core.hpp"

#include "actors/api/service/rpc_table.hpp"
#include "messages/command.hpp"
#include "messages/ensure.hpp"
#include "messages/peer.hpp"
#include "messages/proto/rpc.pb.h"
#include "storage/requests/kv_checks.hpp"
#include "storage/requests/request_parser.hpp"

#include <algorithm>
#include <iterator>
#include <source_location>
#include <string_view>
#include <utility>

namespace troupe::service {

namespace {

command_kind command_of(rpc_method method) {
  switch (method) {
  case rpc_method::kv_put:
    return command_kind::put;
  case rpc_method::kv_delete_range:
    return command_kind::delete_range;
  case rpc_method::kv_txn:
    return command_kind::txn;
  case rpc_method::kv_compact:
    return command_kind::compact;
  case rpc_method::lease_grant:
    return command_kind::lease_grant;
  case rpc_method::lease_revoke:
    return command_kind::lease_revoke;
  case rpc_method::maintenance_alarm:
    return command_kind::alarm;
  case rpc_method::maintenance_downgrade:
    return command_kind::downgrade;
  default:
    fail_invariant("only writes become commands", std::source_location::current());
  }
}

rpc_guard guard_of(rpc_method method, bool reads) {
  return method == rpc_method::maintenance_alarm && !reads ? rpc_guard::root
                                                           : rule_of(method).guard;
}

/// Whether another service takes the calls of this method, whole.
bool is_delegated(rpc_method method) {
  auto path = rule_of(method).path;
  return path == rpc_path::watch || path == rpc_path::lease || path == rpc_path::recipe;
}

/// Whether a reader holds something for the call between the parts of its answer.
bool is_read_stream(rpc_method method) {
  return rule_of(method).path == rpc_path::read && shape_of(method).server_stream;
}

/// Reads whose one answer takes long.
bool is_hash(rpc_method method) {
  return method == rpc_method::maintenance_hash || method == rpc_method::maintenance_hash_kv;
}

/// Reads that stop when their client cancels. All others run to their end or their deadline.
bool is_cancellable(rpc_method method) {
  return is_read_stream(method) || is_hash(method);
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
      parked_(limits_.max_parked_writes, limits_.max_waiting_bytes), chance_(~limits_.seed),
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
  const bool begins =
    event.kind == call_event::what::request || event.kind == call_event::what::open;
  if (!limits_.out_of_service.empty()) {
    if (begins)
      out.answers.push_back(refuse_with(event.call, errc::unhealthy, limits_.out_of_service));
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
  const bool begins =
    event.kind == call_event::what::request || event.kind == call_event::what::open;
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
    // A write goes on, and so does a read that waits for its reader: that has a deadline.
    if (is_cancellable(event.method) && !reads_.forget(event.call))
      out.stream_events.push_back({.call = event.call, .cancelled = true});
    if (rule_of(event.method).path == rpc_path::auth)
      passwords_.cancel(event.call);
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
  const bool begins =
    event.kind == call_event::what::request || event.kind == call_event::what::open;
  if (begins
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
    out.answers.push_back(refuse_with(event.call, errc::no_leader));
}

void service_core::check_role(const call_event& event, bool begins, time_point now,
                              service_output& out) {
  const bool can_ask = raft_.leader != member_id{} && reads_.waiting() < limits_.max_waiting_reads;
  if ((begins && !can_ask) || !role_checks_.add(event, time_point::max()))
    out.answers.push_back(refuse_with(event.call, errc::not_supported_for_learner));
  else if (begins)
    reads_.add_linearizable({.call = {event.call, event.method, {}, event.deadline},
                             .patience = now + limits_.leader_wait,
                             .checks_role = true});
}

void service_core::fail_read(call_id call, errc reason, service_output& out) {
  if (const auto events = auth_checks_.take(call);
      !events.empty() && !needs_current_state(events.front())) {
    resume(events, out);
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
  note_leaderless(now);
  if (news)
    if (auto command = own_.for_new_leader())
      submit(std::move(*command), out);
  if (known)
    std::ranges::move(parked_.take(), std::back_inserter(out.to_propose));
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
  for (const auto& call : level_waits_.expire(now))
    refuse_below_level(call, out);
  for (const auto& call : passwords_.expire(now))
    out.answers.push_back(refuse_with(call, errc::too_many_requests));
  callers_.on_tick(now);
  for (const auto& call : held_.expire(now))
    out.answers.push_back(refuse_with(call, errc::no_leader));
  for (const auto& call : early_.expire(now))
    out.answers.push_back(
      refuse_with(call, raft_.leader == member_id{} ? errc::no_leader : errc::timeout));
  // The applier tells who waited for them.
  parked_.expire(now);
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
}

void service_core::release(service_output& out) {
  bool resumed = false;
  for (auto& read : reads_.take_ready()) {
    if (read.checks_auth) {
      resumed = true;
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
         && rule.leader_matters;
}

// As etcd, where also the answer of a learner that does not depend on others is welcome.
bool service_core::is_beyond_a_learner(const call_event& call) const {
  if (!own_.is_learner() || call.call.edge == limits_.probe_edge)
    return false;
  switch (rule_of(call.method).path) {
  case rpc_path::local_read:
  case rpc_path::edge:
    return false;
  default:
    break;
  }
  if (call.method == rpc_method::maintenance_snapshot)
    return false;
  etcdserverpb::RangeRequest range;
  return call.method != rpc_method::kv_range || !parse_accepted(range, call.body.view())
         || !range.serializable();
}

void service_core::start(const admission& attempt, time_point now, service_output& out) {
  const auto& call = attempt.call;
  const auto& rule = rule_of(call.method);
  const bool judged =
    rule.path == rpc_path::proposal || rule.path == rpc_path::either || rule.path == rpc_path::read;
  if (!judged && !admit(attempt, check_guard(rule.guard, caller_of(attempt.sender)), now, out))
    return;
  switch (rule.path) {
  case rpc_path::proposal:
  case rpc_path::either:
  case rpc_path::read:
    start_judged(attempt, now, out);
    break;
  case rpc_path::auth:
    start_auth(call, attempt.sender, now, out);
    break;
  case rpc_path::membership:
    change_members(call, now, out);
    break;
  case rpc_path::transfer:
    start_transfer(call, now, out);
    break;
  case rpc_path::local_read:
    start_local_read(call, now, out);
    break;
  case rpc_path::defragment:
    start_defragment(call, out);
    break;
  case rpc_path::watch:
  case rpc_path::lease:
  case rpc_path::recipe:
  case rpc_path::edge:
    fail_invariant("what others serve does not come here", std::source_location::current());
  }
}

// As in etcd, an invalid request is reported before a missing permission.
void service_core::start_judged(const admission& attempt, time_point now, service_output& out) {
  const auto& call = attempt.call;
  auto request = requests_.judge(call);
  if (request.error == errc::none) {
    const auto& sender = caller_of(attempt.sender);
    auto verdict = check_guard(guard_of(call.method, request.reads), sender);
    if (verdict == errc::none && auth_->enabled && !request.reads)
      verdict = requests_.check_keys(call.method, *auth_, sender);
    if (!admit(attempt, verdict, now, out))
      return;
    request.error =
      request.reads ? start_read(attempt, request, now) : propose(attempt, request, now, out);
  }
  if (request.error != errc::none)
    out.answers.push_back(refuse_with(call.call, request.error, std::move(request.detail)));
}

errc service_core::start_read(const admission& attempt, const judged_request& request,
                              time_point now) {
  const auto& call = attempt.call;
  if (reads_.waiting() >= limits_.max_waiting_reads
      || reads_.waiting_bytes() + call.body.size() > limits_.max_waiting_bytes)
    return errc::too_many_requests;
  // Once it runs, it takes as long as its client waits; a hash may wait so long here, too.
  gated_read read{{call.call, call.method, call.body, call.deadline, attempt.sender},
                  request.point};
  read.cancellable = is_cancellable(call.method);
  if (!is_hash(call.method)) {
    read.patience = now + limits_.request_timeout;
    // Who does not say how long may have gone long ago.
    if (call.deadline == time_point::max())
      read.call.deadline = now + limits_.longest_wait_for_reader;
  }
  if (request.serializable)
    reads_.add_serializable(std::move(read));
  else
    reads_.add_linearizable(std::move(read));
  return errc::none;
}

errc service_core::propose(const admission& attempt, const judged_request& request, time_point now,
                           service_output& out) {
  const auto& call = attempt.call;
  if (!may_park(call.body.size()))
    return errc::too_many_requests;
  auto kind = command_of(call.method);
  auto verdict = check_proposal_size(kind, call.body.size(), limits_.max_request_bytes);
  if (verdict == errc::none)
    verdict = check_alarms(alarms_, kind, request.puts);
  if (verdict != errc::none)
    return verdict;
  auto body = request.completed.empty() ? call.body.view() : std::string_view{request.completed};
  const bool limited = kind == command_kind::txn && features_.level >= limited_txn_level
                       && (limits_.txn_reads.keys != 0 || limits_.txn_reads.bytes != 0);
  blob with_limit;
  if (limited) {
    with_limit = encode_limited_txn(limits_.txn_reads, body);
    kind = command_kind::limited_txn;
    body = with_limit.view().substr(1);
  }
  submit(call.call, entry_kind::command,
         encode_for(attempt.sender, guard_of(call.method, false), kind, body), now, out);
  return errc::none;
}

bool service_core::may_park(std::size_t bytes) const {
  return raft_.leader != member_id{} || parked_.has_room(bytes);
}

void service_core::submit(call_id call, entry_kind kind, blob payload, time_point now,
                          service_output& out) {
  ++counter_;
  auto deadline = now + limits_.request_timeout;
  out.to_await.push_back({counter_, call, deadline});
  proposal write{counter_, kind, std::move(payload)};
  if (raft_.leader == member_id{})
    parked_.add(std::move(write), deadline);
  else
    out.to_propose.push_back(std::move(write));
}

void service_core::submit(blob command, service_output& out) {
  out.to_propose.push_back({++counter_, entry_kind::command, std::move(command)});
}

void service_core::change_members(const call_event& call, time_point now, service_output& out) {
  // Drawn from so many that none comes twice.
  auto wanted = change_of(call.method, call.body, {chance_() | 1});
  if (wanted.error == errc::none && !may_park(call.body.size()))
    wanted.error = errc::too_many_requests;
  wanted.change.started = started_;
  if (wanted.error != errc::none)
    out.answers.push_back(refuse_with(call.call, wanted.error, std::move(wanted.detail)));
  else
    submit(call.call, entry_kind::configuration, encode(wanted.change), now, out);
}

void service_core::start_transfer(const call_event& call, time_point now, service_output& out) {
  etcdserverpb::MoveLeaderRequest request;
  auto [verdict, detail] = parse(request, call.body.view());
  if (verdict == errc::none && raft_.role != raft_role::leader)
    verdict = errc::not_leader;
  // To nobody is not to whoever comes first.
  if (verdict == errc::none && request.targetid() == 0)
    verdict = errc::bad_leader_transferee;
  if (verdict == errc::none) {
    auto deadline = read_deadline(call, now);
    if (auto asked = moves_.begin(call.call, {request.targetid()}, deadline))
      out.to_transfer.push_back(*asked);
    else
      verdict = errc::too_many_requests;
  }
  if (verdict != errc::none)
    out.answers.push_back(refuse_with(call.call, verdict, std::move(detail)));
}

void service_core::start_local_read(const call_event& call, time_point now, service_output& out) {
  etcdserverpb::StatusRequest status;
  auto [verdict, detail] = parse(status, call.body.view());
  if (verdict != errc::none)
    out.answers.push_back(refuse_with(call.call, verdict, std::move(detail)));
  else
    out.points.push_back({call.call, call.method, call.body, read_deadline(call, now)});
}

void service_core::start_defragment(const call_event& call, service_output& out) {
  etcdserverpb::DefragmentRequest request;
  auto [verdict, detail] = parse(request, call.body.view());
  if (verdict != errc::none)
    out.answers.push_back(refuse_with(call.call, verdict, std::move(detail)));
  else
    out.to_defragment.push_back(call.call);
}

time_point service_core::read_deadline(const call_event& call, time_point now) const {
  return std::min(call.deadline, now + limits_.request_timeout);
}

} // namespace troupe::service
