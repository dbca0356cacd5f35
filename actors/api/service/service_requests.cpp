// The members of service_core that turn a request into a read, a proposal or a transfer.

#include "actors/api/service/service_core.hpp"
#include "actors/api/service/write_cost.hpp"
#include "messages/command.hpp"
#include "messages/ensure.hpp"
#include "messages/proto/rpc.pb.h"
#include "messages/rpc_table.hpp"
#include "storage/auth/auth_commands.hpp"
#include "storage/requests/kv_checks.hpp"
#include "storage/requests/request_parser.hpp"

#include <algorithm>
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
  case rpc_method::v2_write:
    return command_kind::v2_write;
  default:
    fail_invariant("only writes become commands", std::source_location::current());
  }
}

rpc_guard guard_of(rpc_method method, bool reads) {
  return method == rpc_method::maintenance_alarm && !reads ? rpc_guard::root
                                                           : rule_of(method).guard;
}

/// Reads whose one answer takes long.
bool is_hash(rpc_method method) {
  return method == rpc_method::maintenance_hash || method == rpc_method::maintenance_hash_kv;
}

bool is_cancellable(rpc_method method) {
  return rule_of(method).duration == rpc_duration::cancellable;
}

} // namespace

// A write goes on, and so does a read that waits for its reader: that has a deadline.
void service_core::cancel(const call_event& event, service_output& out) {
  if (is_cancellable(event.method) && !reads_.forget(event.call))
    out.stream_events.push_back({.call = event.call, .cancelled = true});
  if (rule_of(event.method).path == rpc_path::auth)
    passwords_.cancel(event.call);
}

void service_core::start(const admission& attempt, time_point now, service_output& out) {
  const auto& call = attempt.call;
  const auto& rule = rule_of(call.method);
  if (rule.path == rpc_path::diagnostics)
    return start_diagnostics(attempt, now, out);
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
  case rpc_path::watch_check:
    out.answers.push_back(check_watch(attempt));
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
  if (!health_.serving && !(request.serializable && replay_.done()))
    return errc::not_serving;
  // Lists leave room for gets, which include health checks.
  const auto usable = [&](std::size_t limit) {
    return request.point ? limit : limit - (limit / 8);
  };
  if (reads_.waiting() >= usable(limits_.max_waiting_reads)
      || reads_.waiting_bytes() + call.body.size() > usable(limits_.max_waiting_bytes))
    return errc::too_many_requests;
  // A running read is bounded only by its client's deadline, and so is a waiting hash.
  gated_read read{{call.call, call.method, call.body, call.deadline, attempt.sender, call.metadata},
                  request.point};
  read.call.has_client_deadline = call.deadline != time_point::max();
  read.cancellable = is_cancellable(call.method);
  if (!is_hash(call.method)) {
    read.patience = now + limits_.request_timeout;
    // A client without a deadline may have disconnected while the read was queued.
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
  auto kind = command_of(call.method);
  auto verdict = check_proposal_size(kind, call.body.size(), limits_.max_request_bytes);
  if (verdict == errc::none)
    verdict = check_alarms(alarms_, kind, request.puts);
  if (verdict != errc::none)
    return verdict;
  auto body = request.completed.empty() ? call.body.view() : std::string_view{request.completed};
  const bool limited = kind == command_kind::txn && features_.level >= limited_txn_level
                       && (limits_.txn_reads.keys != 0 || limits_.txn_reads.bytes != 0);
  const bool named = names_caller(attempt.sender, guard_of(call.method, false));
  blob payload;
  if (limited) {
    payload = encode_limited_txn(limits_.txn_reads, body);
    if (named)
      payload = auth::encode_with_caller(caller_of(attempt.sender), command_kind::limited_txn,
                                         payload.view().substr(1));
  } else {
    payload = named ? auth::encode_with_caller(caller_of(attempt.sender), kind, body)
                    : encode_command(kind, body);
  }
  submit(call.call, call.metadata.get(), attempt.sender, {.payload = std::move(payload)}, now, out,
         {}, call.deadline);
  return errc::none;
}

void service_core::submit(call_id call, const call_metadata* metadata, const caller_ptr& sender,
                          proposal write, time_point now, service_output& out, blob response_tail,
                          time_point client_deadline) {
  if (!health_.writable) {
    out.answers.push_back(refuse_with(call, errc::not_serving));
    return;
  }
  const bool has_leader = raft_.leader != member_id{};
  const bool is_command = write.kind == entry_kind::command;
  const bool paced =
    is_command && (limits_.has_priority == nullptr || !limits_.has_priority(write.payload));
  const auto cost = is_command ? write_cost(write.payload) : operation_cost;
  const auto timeout = now + limits_.request_timeout;
  pending_write next{.write = std::move(write),
                     .caller = {0, call, timeout, std::move(response_tail), paced},
                     .cost = cost,
                     .overdue_at = now + ((std::min(timeout, client_deadline) - now) * 3 / 4),
                     .client_deadline = client_deadline};
  if (has_leader && (!paced || writes_.is_open()))
    return send_write(std::move(next), out);
  writes_.add(flow_of(call, metadata, sender), std::move(next));
  if (has_leader)
    writes_.trim(limits_.max_waiting_reads, 2 * limits_.max_waiting_bytes, now);
  else
    writes_.trim(limits_.max_parked_writes, limits_.max_waiting_bytes, now);
}

void service_core::send_write(pending_write next, service_output& out) {
  next.write.counter = next.caller.counter = ++counter_;
  // A write that has waited long must not end with an unknown outcome for that reason. And the
  // applier needs deadlines in order, so a write that was overtaken gets more time.
  next.caller.deadline = write_deadline_ =
    std::max({write_deadline_, next.caller.deadline, now_ + (limits_.request_timeout / 2)});
  if (next.caller.paced)
    writes_.on_proposed(next, now_);
  out.to_await.push_back(std::move(next.caller));
  out.to_propose.push_back(std::move(next.write));
}

void service_core::admit_writes(service_output& out) {
  if (raft_.leader != member_id{})
    while (auto next = writes_.take(now_))
      send_write(std::move(*next), out);
}

void service_core::expire_writes(time_point now, service_output& out) {
  if (raft_.leader != member_id{}) {
    writes_.drop_overdue(now);
    admit_writes(out);
  } else {
    // As in etcd. clientv3 repeats a write after this status, so no proposed write may get it.
    for (const auto& call : writes_.expire(now)) {
      out.answers.push_back(refuse_with(call, errc::deadline_exceeded));
      ++out.writes_without_leader;
    }
  }
  for (const auto& call : writes_.take_dropped(now))
    out.answers.push_back(refuse_with(call, errc::too_many_requests));
}

void service_core::submit(blob command, service_output& out) {
  out.to_propose.push_back({++counter_, entry_kind::command, std::move(command)});
}

void service_core::change_members(const call_event& call, time_point now, service_output& out) {
  // A random 63-bit member id, never 0; collisions are negligible.
  auto wanted = change_of(call.method, call.body, {chance_() | 1});
  wanted.change.started = started_;
  if (wanted.error != errc::none)
    out.answers.push_back(refuse_with(call.call, wanted.error, std::move(wanted.detail)));
  else
    submit(call.call, call.metadata.get(), nullptr,
           {.kind = entry_kind::configuration, .payload = encode(wanted.change)}, now, out);
}

void service_core::start_transfer(const call_event& call, time_point now, service_output& out) {
  etcdserverpb::MoveLeaderRequest request;
  auto [verdict, detail] = parse(request, call.body.view());
  if (verdict == errc::none && raft_.role != raft_role::leader)
    verdict = errc::not_leader;
  // In Raft's transfer request, 0 would mean any follower.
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
    return out.answers.push_back(refuse_with(call.call, verdict, std::move(detail)));
  // etcd responds only once it has applied what it published at its start. The request has no
  // fields, so the reader gets the beginning of the response instead, and completes it.
  etcdserverpb::StatusResponse begun;
  if (raft_.leader != member_id{} && (!own_.is_announced() || !health_.serving))
    begun.add_errors("etcdserver: member has not caught up with the cluster");
  out.points.push_back(
    {call.call, call.method, blob{begun.SerializeAsString()}, read_deadline(call, now)});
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
