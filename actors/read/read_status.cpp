// The reads of the member's status, alarms and cluster membership.

#include "actors/read/queries.hpp"
#include "messages/proto/record.pb.h"
#include "messages/version.hpp"
#include "storage/requests/alarms.hpp"
#include "storage/requests/downgrade.hpp"
#include "storage/requests/membership.hpp"

#include <string>
#include <utility>

namespace troupe::read {

namespace {

/// As etcd shows it in Status: fields that are zero are left out, and a space follows each field.
std::string text_of(const record::AlarmRecord& alarm) {
  std::string text;
  if (alarm.member_id() != 0)
    text += "memberID:" + std::to_string(alarm.member_id()) + " ";
  const auto& name = etcdserverpb::AlarmType_Name(alarm.alarm());
  return text + "alarm:" + (name.empty() ? std::to_string(alarm.alarm()) : name);
}

} // namespace

rpc_answer answer_member_list(const read_context& context, const read_call& call) {
  etcdserverpb::MemberListResponse response;
  context.fill(*response.mutable_header());
  auto show = [&](std::string_view, std::string_view bytes) {
    apply::show_member(bytes, *response.add_members());
    return true;
  };
  context.engine.latest().visit(storage::family::member, {}, std::nullopt, show);
  return reply_with(call.call, blob{response.SerializeAsString()});
}

rpc_answer answer_alarm_list(const read_context& context, const read_call& call,
                             const mvcc::snapshot& source) {
  etcdserverpb::AlarmRequest request;
  parse_body(request, call.body);
  etcdserverpb::AlarmResponse response;
  context.fill(*response.mutable_header());
  response.mutable_header()->set_revision(source.revision());
  for (const auto& stored : apply::stored_alarms(context.engine.latest())) {
    if (request.alarm() != etcdserverpb::NONE && request.alarm() != stored.alarm())
      continue;
    auto& alarm = *response.add_alarms();
    alarm.set_memberid(stored.member_id());
    alarm.set_alarm(stored.alarm());
  }
  return reply_with(call.call, blob{response.SerializeAsString()});
}

rpc_answer answer_downgrade(const read_context& context, const read_call& call,
                            const mvcc::snapshot& source) {
  etcdserverpb::DowngradeResponse response;
  if (auto error = apply::validate_downgrade(context.engine.latest(), response);
      error != errc::none)
    return refuse_with(call.call, error);
  context.fill(*response.mutable_header());
  response.mutable_header()->set_revision(source.revision());
  return reply_with(call.call, blob{response.SerializeAsString()});
}

rpc_answer answer_status(const read_context& context, const read_call& call,
                         const mvcc::snapshot& source) {
  etcdserverpb::StatusResponse response;
  if (call.member_lags)
    response.add_errors("etcdserver: member has not caught up with the cluster");
  context.fill(*response.mutable_header());
  response.mutable_header()->set_revision(source.revision());
  auto sizes = context.engine.sizes();
  response.set_version(context.identity.version);
  response.set_storageversion(std::string{etcd_cluster_version});
  response.set_dbsize(static_cast<std::int64_t>(sizes.total()));
  response.set_dbsizeinuse(static_cast<std::int64_t>(sizes.in_use()));
  response.set_dbsizequota(context.identity.quota_bytes);
  response.set_leader(context.raft.leader.value);
  response.set_raftterm(context.raft.term.value);
  response.set_raftindex(std::max(context.raft.commit, context.applied).value);
  response.set_raftappliedindex(context.applied.value);
  // The Raft role applies until the member's own record is stored.
  response.set_islearner(context.raft.role == raft_role::learner);
  context.engine.latest().visit(storage::family::member, {}, std::nullopt,
                                [&](std::string_view, std::string_view bytes) {
                                  etcdserverpb::Member member;
                                  apply::show_member(bytes, member);
                                  if (member.id() == context.identity.member.value)
                                    response.set_islearner(member.islearner());
                                  return true;
                                });
  auto downgrade = apply::downgrade_target(context.engine.latest());
  response.mutable_downgradeinfo()->set_enabled(!downgrade.empty());
  response.mutable_downgradeinfo()->set_targetversion(std::move(downgrade));
  if (context.raft.leader == member_id{})
    response.add_errors("etcdserver: no leader");
  for (const auto& alarm : apply::stored_alarms(context.engine.latest()))
    response.add_errors(text_of(alarm));
  return reply_with(call.call, blob{response.SerializeAsString()});
}

} // namespace troupe::read
