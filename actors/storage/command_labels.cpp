#include "actors/storage/command_labels.hpp"

#include "actors/runtime/log/slow_request_log.hpp"
#include "messages/proto/rpc.pb.h"
#include "storage/requests/command_parser.hpp"

namespace troupe::apply {

std::optional<metrics::apply_op> op_of(command_kind kind) {
  switch (kind) {
  case command_kind::put:
    return metrics::apply_op::put;
  case command_kind::delete_range:
    return metrics::apply_op::delete_range;
  case command_kind::limited_txn:
  case command_kind::txn:
    return metrics::apply_op::txn;
  case command_kind::compact:
    return metrics::apply_op::compaction;
  case command_kind::alarm:
  case command_kind::quota_alarm:
    return metrics::apply_op::alarm;
  case command_kind::downgrade:
    return metrics::apply_op::downgrade_info;
  case command_kind::publish_member:
    return metrics::apply_op::member_attributes;
  case command_kind::lease_grant:
    return metrics::apply_op::lease_grant;
  case command_kind::lease_revoke:
  case command_kind::lease_expiry:
    return metrics::apply_op::lease_revoke;
  case command_kind::lease_checkpoints:
    return metrics::apply_op::lease_checkpoint;
  case command_kind::raise_feature_level:
  case command_kind::with_caller:
  case command_kind::with_stamp:
  case command_kind::set_quota:
  case command_kind::quota_verdicts:
  case command_kind::auth:
  case command_kind::v2_write:
  case command_kind::v2_expiry:
    break;
  }
  return std::nullopt;
}

std::string summary_of(const command& what) {
  switch (what.kind) {
  case command_kind::put:
    return read::summary_of(parse<etcdserverpb::PutRequest>(what));
  case command_kind::delete_range:
    return read::summary_of(parse<etcdserverpb::DeleteRangeRequest>(what));
  case command_kind::txn:
    return read::summary_of(parse<etcdserverpb::TxnRequest>(what));
  case command_kind::compact:
    return "compaction";
  case command_kind::lease_grant:
    return "lease_grant";
  case command_kind::lease_revoke:
  case command_kind::lease_expiry:
    return "lease_revoke";
  case command_kind::lease_checkpoints:
    return "lease_checkpoint";
  case command_kind::v2_write:
    return "v2 write";
  case command_kind::v2_expiry:
    return "v2 expiry";
  default:
    return "cluster state change";
  }
}

std::string_view name_of(command_kind kind) {
  switch (kind) {
  case command_kind::put:
    return "Put";
  case command_kind::delete_range:
    return "DeleteRange";
  case command_kind::txn:
    return "Txn";
  case command_kind::compact:
    return "Compact";
  case command_kind::lease_grant:
    return "LeaseGrant";
  case command_kind::lease_revoke:
    return "LeaseRevoke";
  case command_kind::alarm:
    return "Alarm";
  case command_kind::downgrade:
    return "Downgrade";
  case command_kind::v2_write:
    return "V2Write";
  case command_kind::set_quota:
    return "SetQuota";
  default:
    return "Auth";
  }
}

} // namespace troupe::apply
