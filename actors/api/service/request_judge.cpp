#include "actors/api/service/request_judge.hpp"

#include "messages/ensure.hpp"
#include "messages/proto/changes.pb.h"
#include "messages/proto/keys.pb.h"
#include "messages/v2.hpp"
#include "storage/auth/request_access.hpp"
#include "storage/requests/kv_checks.hpp"
#include "storage/requests/request_parser.hpp"

#include <algorithm>
#include <random>
#include <source_location>
#include <utility>

namespace troupe::service {

namespace {

/// Reads a request and looks at it with `judge`.
template <class Request, class Judge>
judged_request take(Request& request, const blob& body, Judge judge) {
  auto parsed = parse(request, body.view());
  judged_request result;
  result.error = parsed.error == errc::none ? judge(request) : parsed.error;
  result.detail = std::move(parsed.detail);
  return result;
}

/// For requests that may be wrong in themselves.
constexpr auto by_its_form = [](const auto& request) { return check(request); };

/// For requests that are fine once they can be read.
errc nothing_to_refuse(const google::protobuf::MessageLite&) {
  return errc::none;
}

/// For linearizable reads of any cost.
template <class Request>
judged_request take_long(const blob& body) {
  Request request;
  return take(request, body, nothing_to_refuse);
}

/// For reads that cost little.
template <class Request>
judged_request take_small(const blob& body) {
  auto result = take_long<Request>(body);
  result.point = true;
  return result;
}

/// For reads that are about this member, whoever leads.
template <class Request>
judged_request take_local(const blob& body) {
  Request request;
  auto result = take(request, body, nothing_to_refuse);
  result.serializable = true;
  return result;
}

/// Every v2 read goes to the reader of lists, because only the state tells a file from a directory.
judged_request take_v2(const call_event& call) {
  const bool writes = call.method == rpc_method::v2_write;
  v2::Request request;
  auto result = take(request, call.body, [writes](const v2::Request& parsed) {
    return v2::Request::Op_IsValid(parsed.op()) && v2::is_write(parsed) == writes
             ? errc::none
             : errc::malformed_message;
  });
  result.reads = !writes;
  result.serializable = !request.quorum();
  result.puts = writes && v2::needs_space(request);
  return result;
}

} // namespace

request_judge::request_judge(std::uint32_t max_txn_ops, std::int64_t min_lease_seconds,
                             std::uint64_t seed)
    : max_txn_ops_(max_txn_ops), min_lease_seconds_(min_lease_seconds),
      last_lease_(static_cast<std::int64_t>(std::mt19937_64{seed}() & INT64_MAX)) {}

judged_request request_judge::judge(const call_event& call) {
  switch (call.method) {
  case rpc_method::kv_put:
    return take(put_, call.body, by_its_form);
  case rpc_method::kv_delete_range:
    return take(delete_range_, call.body, by_its_form);
  case rpc_method::kv_txn:
    return judge_txn(call.body);
  case rpc_method::kv_compact:
    return take(compaction_, call.body, nothing_to_refuse);
  case rpc_method::lease_grant:
    return judge_grant(call.body);
  case rpc_method::lease_revoke:
    return take(revoke_, call.body, nothing_to_refuse);
  case rpc_method::keys_set_quota: {
    troupepb::SetQuotaRequest request;
    return take(request, call.body, nothing_to_refuse);
  }
  case rpc_method::v2_read:
  case rpc_method::v2_write:
    return take_v2(call);
  case rpc_method::maintenance_alarm: {
    auto result = take(alarm_, call.body, by_its_form);
    result.reads = alarm_.action() == etcdserverpb::AlarmRequest::GET;
    result.point = true;
    return result;
  }
  case rpc_method::maintenance_downgrade: {
    auto result = take(downgrade_, call.body, by_its_form);
    result.reads = downgrade_.action() == etcdserverpb::DowngradeRequest::VALIDATE;
    result.point = true;
    return result;
  }
  default: {
    auto result = judge_read(call);
    result.reads = true;
    return result;
  }
  }
}

errc request_judge::check_keys(rpc_method method, const auth::auth_state& state,
                               const caller& sender) const {
  switch (method) {
  case rpc_method::kv_range:
  case rpc_method::kv_range_stream:
    return auth::check_request(state, sender, range_);
  case rpc_method::kv_put:
    return auth::check_request(state, sender, put_);
  case rpc_method::kv_delete_range:
    return auth::check_request(state, sender, delete_range_);
  case rpc_method::kv_txn:
    return auth::check_request(state, sender, txn_);
  default:
    return errc::none;
  }
}

bool request_judge::forbids_watch(const blob& body, const auth::auth_state& state,
                                  const caller& sender) {
  etcdserverpb::WatchRequest request;
  if (state.permissions_of(sender).unrestricted || parse(request, body.view()).error != errc::none
      || !request.has_create_request())
    return false;
  const auto& wanted = request.create_request();
  // An empty key stands for the least one.
  const auto keys =
    mvcc::key_range::of(std::max(wanted.key(), std::string(1, '\0')), wanted.range_end());
  return state.check_range(sender, auth::access::read, keys) != errc::none;
}

judged_request request_judge::judge_read(const call_event& call) {
  switch (call.method) {
  case rpc_method::kv_range: {
    auto result = take(range_, call.body, by_its_form);
    result.serializable = range_.serializable();
    result.point = range_.range_end().empty();
    return result;
  }
  case rpc_method::kv_range_stream: {
    auto result = take(range_, call.body, check_stream);
    result.serializable = range_.serializable();
    return result;
  }
  case rpc_method::keys_list: {
    troupepb::ListRequest list;
    auto result = take(list, call.body, nothing_to_refuse);
    result.serializable = list.serializable();
    return result;
  }
  case rpc_method::keys_usage: {
    troupepb::UsageRequest request;
    auto result = take(request, call.body, nothing_to_refuse);
    result.serializable = true;
    return result;
  }
  case rpc_method::keys_decode: {
    troupepb::DecodeRequest request;
    auto result = take(request, call.body, nothing_to_refuse);
    result.serializable = true;
    return result;
  }
  case rpc_method::keys_log:
    return take_long<troupepb::LogRequest>(call.body);
  case rpc_method::keys_authors:
    return take_long<troupepb::AuthorsRequest>(call.body);
  case rpc_method::keys_find_revision:
    return take_long<troupepb::FindRevisionRequest>(call.body);
  case rpc_method::keys_list_quotas:
    return take_long<troupepb::ListQuotasRequest>(call.body);
  case rpc_method::changes_read:
    return take_long<troupepb::ChangesRequest>(call.body);
  case rpc_method::cluster_member_list: {
    etcdserverpb::MemberListRequest list;
    auto result = take(list, call.body, nothing_to_refuse);
    result.serializable = !list.linearizable();
    result.point = true;
    return result;
  }
  case rpc_method::auth_auth_status:
    return take_small<etcdserverpb::AuthStatusRequest>(call.body);
  case rpc_method::auth_user_get:
    return take_small<etcdserverpb::AuthUserGetRequest>(call.body);
  case rpc_method::auth_user_list:
    return take_small<etcdserverpb::AuthUserListRequest>(call.body);
  case rpc_method::auth_role_get:
    return take_small<etcdserverpb::AuthRoleGetRequest>(call.body);
  case rpc_method::auth_role_list:
    return take_small<etcdserverpb::AuthRoleListRequest>(call.body);
  case rpc_method::maintenance_hash_kv:
    return take_local<etcdserverpb::HashKVRequest>(call.body);
  case rpc_method::maintenance_hash:
    return take_local<etcdserverpb::HashRequest>(call.body);
  case rpc_method::maintenance_snapshot:
    return take_local<etcdserverpb::SnapshotRequest>(call.body);
  default:
    fail_invariant("every read and write RPC has a validator", std::source_location::current());
  }
}

judged_request request_judge::judge_txn(const blob& body) {
  auto result =
    take(txn_, body, [this](const auto& request) { return check(request, {max_txn_ops_}); });
  if (result.error != errc::none)
    return result;
  result.reads = is_read_only(txn_);
  if (result.reads)
    result.serializable = is_serializable(txn_);
  else
    result.puts = can_put(txn_);
  result.kubernetes = kubernetes_txn_of(txn_);
  return result;
}

// What must be the same on every member is decided before the log.
judged_request request_judge::judge_grant(const blob& body) {
  auto result = take(grant_, body, by_its_form);
  if (grant_.id() == 0) {
    // From a start by chance upwards: the records of leases that are granted together, and as a
    // rule end together, lie next to each other in the store.
    last_lease_ = last_lease_ == INT64_MAX ? 1 : last_lease_ + 1;
    grant_.set_id(last_lease_);
  }
  grant_.set_ttl(std::max(grant_.ttl(), min_lease_seconds_));
  result.completed = grant_.SerializeAsString();
  return result;
}

} // namespace troupe::service
