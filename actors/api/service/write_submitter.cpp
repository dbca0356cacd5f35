#include "actors/api/service/write_submitter.hpp"

#include "actors/api/service/cluster_calls.hpp"
#include "actors/api/service/write_cost.hpp"
#include "messages/command.hpp"
#include "messages/ensure.hpp"
#include "messages/stamp.hpp"
#include "storage/auth/auth_commands.hpp"
#include "storage/requests/kv_checks.hpp"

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
  case rpc_method::keys_set_quota:
    return command_kind::set_quota;
  case rpc_method::v2_write:
    return command_kind::v2_write;
  default:
    fail_invariant("only writes become commands", std::source_location::current());
  }
}

std::size_t cost_of_write(entry_kind kind, const blob& payload) {
  return kind == entry_kind::command ? write_cost(payload) : operation_cost;
}

/// If so, the store decides when it applies the request.
bool may_pass_space_alarm(const member_view& member, const judged_request& request) {
  return request.kubernetes == kubernetes_txn::compaction
         || (request.kubernetes == kubernetes_txn::update && member.has_space_reserve);
}

bool needs_stamp(const member_view& member, command_kind kind) {
  return member.limits.records_authors
         && (kind == command_kind::put || kind == command_kind::delete_range
             || kind == command_kind::txn || kind == command_kind::lease_revoke);
}

std::string stamp_of(const member_view& member, command_kind kind, const call_metadata* metadata,
                     const caller& sender) {
  std::string_view name;
  if (sender.proven_by != caller::proof::invalid_token)
    name = sender.user;
  if (name.empty() && metadata != nullptr)
    name = metadata->common_name;
  return encode_stamp(
    member.unix_ms,
    kind == command_kind::lease_revoke ? stamp::cause::revocation : stamp::cause::write, name,
    member.limits.records_addresses && metadata != nullptr ? std::string_view{metadata->remote}
                                                           : "");
}

} // namespace

write_submitter::write_submitter(const member_view& member)
    : member_(member),
      writes_(member.limits.write_latency_target, member.limits.write_window_bytes),
      random_(~member.limits.seed) {}

errc write_submitter::propose(const call_event& call, const caller_ptr& sender, rpc_guard guard,
                              const judged_request& request, time_point now, service_output& out) {
  auto kind = command_of(call.method);
  auto verdict = check_proposal_size(kind, call.body.size(), member_.limits.max_request_bytes);
  if (verdict == errc::none)
    verdict =
      check_alarms(member_.alarms, kind, request.puts && !may_pass_space_alarm(member_, request));
  if (verdict != errc::none)
    return verdict;
  auto body = request.completed.empty() ? call.body.view() : std::string_view{request.completed};
  const bool limited =
    kind == command_kind::txn
    && (member_.limits.txn_reads.keys != 0 || member_.limits.txn_reads.bytes != 0);
  const bool named = names_caller(sender, guard);
  blob payload;
  if (limited) {
    payload = encode_limited_txn(member_.limits.txn_reads, body);
    if (named)
      payload = auth::encode_with_caller(caller_of(sender), command_kind::limited_txn,
                                         payload.view().substr(1));
  } else {
    payload =
      named ? auth::encode_with_caller(caller_of(sender), kind, body) : encode_command(kind, body);
  }
  if (needs_stamp(member_, kind))
    payload =
      encode_with_stamp(stamp_of(member_, kind, call.metadata.get(), caller_of(sender)), payload);
  submit(call.call, call.metadata.get(), sender, {.payload = std::move(payload)}, now, out, {},
         call.deadline);
  return errc::none;
}

// While auth is off, the caller is named only where AuthEnable could overtake the entry and the
// name would make a difference.
bool write_submitter::names_caller(const caller_ptr& sender, rpc_guard guard) const {
  return member_.auth_state->enabled || sender
         || (guard != rpc_guard::key_permission && guard != rpc_guard::v2_role);
}

void write_submitter::change_members(const call_event& call, time_point now, service_output& out) {
  // A random 63-bit member id, never 0; collisions are negligible.
  auto wanted = change_of(call.method, call.body, {random_() | 1});
  for (const auto& [id, published] : member_.members.published)
    wanted.change.started.push_back(id);
  if (wanted.error != errc::none)
    out.answers.push_back(refuse_with(call.call, wanted.error, std::move(wanted.detail)));
  else
    submit(call.call, call.metadata.get(), nullptr,
           {.kind = entry_kind::configuration, .payload = encode(wanted.change)}, now, out, {},
           call.deadline);
}

void write_submitter::submit(call_id call, const call_metadata* metadata, const caller_ptr& sender,
                             proposal write, time_point now, service_output& out,
                             blob response_tail, time_point client_deadline) {
  if (!member_.health.serving) {
    out.answers.push_back(refuse_with(call, errc::not_serving));
    return;
  }
  const bool can_propose = member_.can_propose();
  const bool is_command = write.kind == entry_kind::command;
  const bool paced =
    is_command
    && (member_.limits.has_priority == nullptr || !member_.limits.has_priority(write.payload));
  const auto cost = cost_of_write(write.kind, write.payload);
  const auto timeout = now + member_.limits.request_timeout;
  const auto until = std::min(timeout, client_deadline);
  pending_write next{.caller = {.counter = 0,
                                .call = call,
                                .deadline = timeout,
                                .response_tail = std::move(response_tail),
                                .paced = paced,
                                .kind = write.kind,
                                .payload = std::move(write.payload),
                                .repeat_until = until},
                     .cost = cost,
                     .overdue_at = now + ((until - now) * 3 / 4),
                     .client_deadline = client_deadline};
  if (can_propose && !is_paused_ && (!paced || writes_.is_open()))
    return send_write(std::move(next), out);
  writes_.add(flow_of(call, metadata, sender), std::move(next));
  if (can_propose)
    writes_.trim(member_.limits.max_waiting_reads, 2 * member_.limits.max_waiting_bytes, now);
  else
    writes_.trim(member_.limits.max_parked_writes, member_.limits.max_waiting_bytes, now);
}

void write_submitter::submit(blob command, service_output& out) {
  emit(entry_kind::command, std::move(command), out);
}

void write_submitter::emit(entry_kind kind, blob payload, service_output& out) {
  out.to_propose.push_back({++counter_, kind, std::move(payload)});
  out.bound_term = member_.raft.term;
}

void write_submitter::send_write(pending_write next, service_output& out) {
  emit(next.caller.kind, next.caller.payload, out);
  next.caller.counter = counter_;
  next.caller.term = member_.raft.term;
  // A write that has waited long must not end with an unknown outcome for that reason. And the
  // applier needs deadlines in order, so a write that was overtaken gets more time.
  next.caller.deadline = write_deadline_ = std::max(
    {write_deadline_, next.caller.deadline, member_.now + (member_.limits.request_timeout / 2)});
  if (next.caller.paced)
    writes_.on_proposed(next, member_.now);
  out.to_await.push_back(std::move(next.caller));
}

void write_submitter::on(const applied& done, service_output& out) {
  writes_.on_answered(done, member_.now);
  admit_writes(out);
}

void write_submitter::on(const lost_writes& lost, service_output& out) {
  if (lost.wants_barrier && member_.has_leader() && member_.raft.role != raft_role::leader)
    emit(entry_kind::term_start, {}, out);
  if (lost.calls.empty())
    return;
  writes_.restart_window();
  for (auto call : lost.calls) {
    is_paused_ |= call.term == member_.raft.term;
    const auto until = call.deadline = call.repeat_until;
    const auto cost = cost_of_write(call.kind, call.payload);
    // They have had their turn, so each counts as a client of its own and need not wait for
    // another.
    const flow_id flow{.client = call.counter};
    if (until <= member_.now)
      out.answers.push_back(refuse_with(call.call, errc::deadline_exceeded));
    else
      writes_.add(flow, {std::move(call), cost, until, until});
  }
  if (!member_.health.serving)
    refuse_waiting(out);
  admit_writes(out);
}

void write_submitter::on_new_leader(service_output& out) {
  is_paused_ = false;
  writes_.restart_window();
  admit_writes(out);
}

void write_submitter::admit_writes(service_output& out) {
  if (!member_.can_propose() || is_paused_)
    return;
  while (auto next = writes_.take(member_.now)) {
    if (canceled_.contains(next->caller.call))
      continue;
    out.repeated_writes += next->caller.counter != 0 ? 1 : 0;
    send_write(std::move(*next), out);
  }
}

void write_submitter::expire_writes(time_point now, service_output& out) {
  canceled_.on_tick(now, member_.limits.request_timeout);
  is_paused_ = false;
  if (member_.can_propose()) {
    writes_.drop_overdue(now);
    admit_writes(out);
  } else {
    // As in etcd. clientv3 repeats a write after this status, so none that may commit gets it.
    for (const auto& call : writes_.expire(now)) {
      out.answers.push_back(refuse_with(call, errc::deadline_exceeded));
      ++out.writes_without_leader;
    }
  }
  for (const auto& call : writes_.take_dropped(now))
    out.answers.push_back(refuse_with(call, errc::too_many_requests));
}

void write_submitter::on_health(service_output& out) {
  writes_.set_slow_log(member_.health.has_slow_log);
  if (!member_.health.serving)
    refuse_waiting(out);
}

void write_submitter::refuse_waiting(service_output& out) {
  for (const auto& call : writes_.expire(time_point::max()))
    out.answers.push_back(refuse_with(call, errc::not_serving));
}

} // namespace troupe::service
