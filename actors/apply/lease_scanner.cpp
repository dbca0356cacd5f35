#include "actors/apply/lease_scanner.hpp"

#include "messages/proto/auth_record.pb.h"
#include "messages/proto/record.pb.h"
#include "messages/proto/rpc.pb.h"
#include "storage/auth/auth_state.hpp"
#include "storage/requests/command_envelope.hpp"
#include "storage/requests/command_parser.hpp"
#include "storage/requests/kv_checks.hpp"

#include <algorithm>
#include <string>
#include <vector>

namespace troupe::apply {

namespace {

using pending_changes = std::vector<lease::pending_change>;
using pending_type = lease::pending_change::type;

void add_attachments(const etcdserverpb::PutRequest& put, log_index at, pending_changes& out) {
  if (put.lease() != 0)
    out.push_back(
      {.kind = pending_type::attachment, .index = at, .lease = {put.lease()}, .name = put.key()});
}

void add_attachments(const etcdserverpb::TxnRequest& txn, log_index at, pending_changes& out) {
  for (const auto* branch : {&txn.success(), &txn.failure()})
    for (const auto& op : *branch)
      if (op.has_request_put())
        add_attachments(op.request_put(), at, out);
      else if (op.has_request_txn())
        add_attachments(op.request_txn(), at, out);
}

void add_auth_change(const record::AuthCommand& request, log_index at, pending_changes& out) {
  const auto add = [&](pending_type kind, const std::string& name) {
    out.push_back({.kind = kind, .index = at, .name = name});
  };
  if (request.has_enable())
    add(pending_type::auth_enable, {});
  else if (request.has_user_delete())
    add(pending_type::user, request.user_delete().name());
  else if (request.has_user_change_password())
    add(pending_type::user, request.user_change_password().name());
  else if (request.has_user_revoke_role())
    add(pending_type::user, request.user_revoke_role().name());
  else if (request.has_role_delete())
    add(pending_type::role, request.role_delete().role());
  else if (request.has_role_revoke_permission())
    add(pending_type::role, request.role_revoke_permission().role());
  else if (request.has_role_grant_permission()) // It can replace WRITE with READ.
    add(pending_type::role, request.role_grant_permission().name());
}

} // namespace

lease::committed_changes lease_scanner::scan(std::span<const entry> entries,
                                             const apply_core& core) {
  lease::committed_changes out;
  for (const auto& next : entries) {
    if (next.kind == entry_kind::command)
      scan_command(next, core, out);
    scanned_ = next.id;
  }
  out.upto = scanned_;
  return out;
}

void lease_scanner::scan_command(const entry& next, const apply_core& core,
                                 lease::committed_changes& out) {
  auto what = decode_command(next.payload);
  ensure(what.has_value(), "a command is never empty");
  const auto sender = unwrap(*what).sender;
  const auto at = next.id.index;
  const bool auth_may_be_on = core.auth_state()->enabled || last_auth_ > core.applied_entry().index;
  auto& changes = out.changes;
  switch (what->kind) {
  case command_kind::put:
    if (auth_may_be_on)
      add_attachments(parse<etcdserverpb::PutRequest>(*what), at, changes);
    break;
  case command_kind::txn:
    if (auth_may_be_on)
      add_attachments(parse<etcdserverpb::TxnRequest>(*what), at, changes);
    break;
  case command_kind::lease_grant: {
    const auto grant = parse<etcdserverpb::LeaseGrantRequest>(*what);
    const bool admitted = admits_grant(sender ? &*sender : nullptr, core);
    changes.push_back({pending_type::grant, at, {grant.id()}, admitted ? grant.ttl() : 0});
    break;
  }
  case command_kind::lease_revoke:
    changes.push_back(
      {pending_type::end, at, {parse<etcdserverpb::LeaseRevokeRequest>(*what).id()}});
    break;
  // The store ignores the expiries and checkpoints of a deposed leader.
  case command_kind::lease_expiry:
    if (const auto all = parse<record::LeaseExpiry>(*what); all.term() == next.id.term.value)
      for (const auto& each : all.leases())
        changes.push_back({pending_type::end, at, {each.id()}});
    break;
  case command_kind::lease_checkpoints:
    if (const auto all = parse<record::LeaseCheckpoints>(*what); all.term() == next.id.term.value)
      for (const auto& each : all.leases())
        changes.push_back({pending_type::checkpoint, at, lease_id{each.lease().id()},
                           each.seconds(), log_index{each.lease().granted_at()}});
    if (core.identity().proposed(next))
      out.checkpoint_proposals.push_back(next.origin.counter);
    break;
  case command_kind::alarm:
  case command_kind::quota_alarm:
    last_alarm_ = at;
    break;
  case command_kind::auth:
    if (const auto request = parse<record::AuthCommand>(*what); !request.has_login()) {
      last_auth_ = at;
      add_auth_change(request, at, changes);
    }
    break;
  default:
    break;
  }
}

bool lease_scanner::admits_grant(const caller* sender, const apply_core& core) const {
  return std::max(last_alarm_, last_auth_) <= core.applied_entry().index
         && service::check_alarms(core.progress().alarms, command_kind::lease_grant, true)
              == errc::none
         && (sender == nullptr || core.auth_state()->check_identity(*sender) == errc::none);
}

} // namespace troupe::apply
