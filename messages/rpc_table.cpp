#include "messages/rpc_table.hpp"

#include <cstddef>
#include <string>
#include <unordered_map>

namespace troupe {

namespace {

#pragma GCC diagnostic push
#pragma GCC diagnostic error "-Wmissing-field-initializers"
// test/support/auth_client.py and test/docs/pages_test.py parse the first columns.
constexpr auto rpc_rules = [] {
  using enum rpc_method;
  using enum rpc_streams;
  using enum rpc_path;
  using enum rpc_guard;
  using enum rpc_effect;
  using enum rpc_duration;
  using enum rpc_leader;
  using enum rpc_members;
  using enum rpc_window;
  using enum rpc_key;
  // clang-format off
  return std::to_array<rpc_rule>({
    {kv_range, "etcdserverpb.KV", "Range", unary, {"kv/range"},
     read, key_permission, reads, bounded, leader_required, any_if_serializable, points, key_in_1},
    {kv_range_stream, "etcdserverpb.KV", "RangeStream", server_stream, {},
     read, key_permission, reads, cancellable, leader_optional, voters, transfers, key_in_1},
    {kv_put, "etcdserverpb.KV", "Put", unary, {"kv/put"},
     proposal, key_permission, adds_data, bounded, leader_required, voters, points, key_in_1},
    {kv_delete_range, "etcdserverpb.KV", "DeleteRange", unary, {"kv/deleterange"},
     proposal, key_permission, writes, bounded, leader_required, voters, points, key_in_1},
    {kv_txn, "etcdserverpb.KV", "Txn", unary, {"kv/txn"},
     either, key_permission, adds_data, bounded, leader_required, voters, points, txn_key},
    {kv_compact, "etcdserverpb.KV", "Compact", unary, {"kv/compaction"},
     proposal, root, writes, bounded, leader_required, voters, no_window, no_key},
    {watch_watch, "etcdserverpb.Watch", "Watch", bidi_stream, {"watch"},
     watch, per_message, reads, subscription, leader_optional, voters, no_window, watch_key},
    {lease_grant, "etcdserverpb.Lease", "LeaseGrant", unary, {"lease/grant"},
     proposal, valid_user, adds_data, bounded, leader_required, voters, no_window, no_key},
    {lease_revoke, "etcdserverpb.Lease", "LeaseRevoke", unary, {"lease/revoke", "kv/lease/revoke"},
     proposal, key_permission, writes, bounded, leader_required, voters, no_window, no_key},
    {lease_keep_alive, "etcdserverpb.Lease", "LeaseKeepAlive", bidi_stream, {"lease/keepalive"},
     lease, per_message, idempotent, resumable, leader_optional, voters, no_window, no_key},
    {lease_time_to_live, "etcdserverpb.Lease", "LeaseTimeToLive", unary,
     {"lease/timetolive", "kv/lease/timetolive"},
     lease, key_permission, reads, bounded, leader_optional, voters, no_window, no_key},
    {lease_leases, "etcdserverpb.Lease", "LeaseLeases", unary, {"lease/leases", "kv/lease/leases"},
     lease, key_permission, reads, bounded, leader_optional, voters, no_window, no_key},
    {cluster_member_add, "etcdserverpb.Cluster", "MemberAdd", unary, {"cluster/member/add"},
     membership, root, writes, bounded, leader_required, voters, no_window, no_key},
    {cluster_member_remove, "etcdserverpb.Cluster", "MemberRemove", unary,
     {"cluster/member/remove"},
     membership, root, writes, bounded, leader_required, voters, no_window, no_key},
    {cluster_member_update, "etcdserverpb.Cluster", "MemberUpdate", unary,
     {"cluster/member/update"},
     membership, root, writes, bounded, leader_required, voters, no_window, no_key},
    {cluster_member_list, "etcdserverpb.Cluster", "MemberList", unary, {"cluster/member/list"},
     read, valid_user, reads, bounded, leader_required, voters, no_window, no_key},
    {cluster_member_promote, "etcdserverpb.Cluster", "MemberPromote", unary,
     {"cluster/member/promote"},
     membership, root, writes, bounded, leader_required, voters, no_window, no_key},
    {maintenance_alarm, "etcdserverpb.Maintenance", "Alarm", unary, {"maintenance/alarm"},
     either, valid_user, writes, bounded, leader_optional, voters, no_window, no_key},
    {maintenance_status, "etcdserverpb.Maintenance", "Status", unary, {"maintenance/status"},
     local_read, valid_user, reads, bounded, leaderless, any_member, no_window, no_key},
    {maintenance_defragment, "etcdserverpb.Maintenance", "Defragment", unary,
     {"maintenance/defragment"},
     defragment, root, idempotent, bounded, leaderless, voters, no_window, no_key},
    {maintenance_hash, "etcdserverpb.Maintenance", "Hash", unary, {"maintenance/hash"},
     hash, root, reads, cancellable, leaderless, voters, no_window, no_key},
    {maintenance_hash_kv, "etcdserverpb.Maintenance", "HashKV", unary, {"maintenance/hashkv"},
     hash, root, reads, cancellable, leaderless, voters, no_window, no_key},
    {maintenance_snapshot, "etcdserverpb.Maintenance", "Snapshot", server_stream,
     {"maintenance/snapshot"},
     read, root, reads, cancellable, leaderless, any_member, transfers, no_key},
    {maintenance_move_leader, "etcdserverpb.Maintenance", "MoveLeader", unary,
     {"maintenance/transfer-leadership"},
     transfer, root, writes, bounded, leader_optional, voters, no_window, no_key},
    {maintenance_downgrade, "etcdserverpb.Maintenance", "Downgrade", unary,
     {"maintenance/downgrade"},
     either, root, writes, bounded, leader_optional, voters, no_window, no_key},
    {auth_auth_enable, "etcdserverpb.Auth", "AuthEnable", unary, {"auth/enable"},
     auth, root, writes, bounded, leader_required, voters, no_window, no_key},
    {auth_auth_disable, "etcdserverpb.Auth", "AuthDisable", unary, {"auth/disable"},
     auth, root, writes, bounded, leader_required, voters, no_window, no_key},
    {auth_auth_status, "etcdserverpb.Auth", "AuthStatus", unary, {"auth/status"},
     read, optional_user, reads, bounded, leader_required, voters, no_window, no_key},
    {auth_authenticate, "etcdserverpb.Auth", "Authenticate", unary, {"auth/authenticate"},
     auth, nothing, reads, bounded, leader_required, voters, logins, no_key},
    {auth_user_add, "etcdserverpb.Auth", "UserAdd", unary, {"auth/user/add"},
     auth, root, writes, bounded, leader_required, voters, no_window, no_key},
    {auth_user_get, "etcdserverpb.Auth", "UserGet", unary, {"auth/user/get"},
     read, valid_user, reads, bounded, leader_required, voters, no_window, no_key},
    {auth_user_list, "etcdserverpb.Auth", "UserList", unary, {"auth/user/list"},
     read, root, reads, bounded, leader_required, voters, no_window, no_key},
    {auth_user_delete, "etcdserverpb.Auth", "UserDelete", unary, {"auth/user/delete"},
     auth, root, writes, bounded, leader_required, voters, no_window, no_key},
    {auth_user_change_password, "etcdserverpb.Auth", "UserChangePassword", unary,
     {"auth/user/changepw"},
     auth, root, writes, bounded, leader_required, voters, no_window, no_key},
    {auth_user_grant_role, "etcdserverpb.Auth", "UserGrantRole", unary, {"auth/user/grant"},
     auth, root, writes, bounded, leader_required, voters, no_window, no_key},
    {auth_user_revoke_role, "etcdserverpb.Auth", "UserRevokeRole", unary, {"auth/user/revoke"},
     auth, root, writes, bounded, leader_required, voters, no_window, no_key},
    {auth_role_add, "etcdserverpb.Auth", "RoleAdd", unary, {"auth/role/add"},
     auth, root, writes, bounded, leader_required, voters, no_window, no_key},
    {auth_role_get, "etcdserverpb.Auth", "RoleGet", unary, {"auth/role/get"},
     read, valid_user, reads, bounded, leader_required, voters, no_window, no_key},
    {auth_role_list, "etcdserverpb.Auth", "RoleList", unary, {"auth/role/list"},
     read, root, reads, bounded, leader_required, voters, no_window, no_key},
    {auth_role_delete, "etcdserverpb.Auth", "RoleDelete", unary, {"auth/role/delete"},
     auth, root, writes, bounded, leader_required, voters, no_window, no_key},
    {auth_role_grant_permission, "etcdserverpb.Auth", "RoleGrantPermission", unary,
     {"auth/role/grant"},
     auth, root, writes, bounded, leader_required, voters, no_window, no_key},
    {auth_role_revoke_permission, "etcdserverpb.Auth", "RoleRevokePermission", unary,
     {"auth/role/revoke"},
     auth, root, writes, bounded, leader_required, voters, no_window, no_key},
    {lock_lock, "v3lockpb.Lock", "Lock", unary, {"lock/lock"},
     recipe, per_message, idempotent, endless, leader_optional, voters, no_window, key_in_1},
    {lock_unlock, "v3lockpb.Lock", "Unlock", unary, {"lock/unlock"},
     recipe, per_message, writes, bounded, leader_optional, voters, no_window, key_in_1},
    {election_campaign, "v3electionpb.Election", "Campaign", unary, {"election/campaign"},
     recipe, per_message, idempotent, endless, leader_optional, voters, no_window, key_in_1},
    {election_proclaim, "v3electionpb.Election", "Proclaim", unary, {"election/proclaim"},
     recipe, per_message, writes, bounded, leader_optional, voters, no_window, no_key},
    {election_leader, "v3electionpb.Election", "Leader", unary, {"election/leader"},
     recipe, per_message, reads, bounded, leader_optional, voters, no_window, key_in_1},
    {election_observe, "v3electionpb.Election", "Observe", server_stream, {"election/observe"},
     recipe, per_message, reads, subscription, leader_optional, voters, no_window, key_in_1},
    {election_resign, "v3electionpb.Election", "Resign", unary, {"election/resign"},
     recipe, per_message, writes, bounded, leader_optional, voters, no_window, no_key},
    {keys_list, "troupepb.Keys", "List", unary, {"keys/list"},
     long_read, key_permission, reads, bounded, leader_required, any_if_serializable, lists,
     key_in_1},
    {keys_usage, "troupepb.Keys", "Usage", unary, {"keys/usage"},
     scan, key_permission, reads, cancellable, leader_optional, any_member, lists, key_in_1},
    {keys_decode, "troupepb.Keys", "Decode", unary, {"keys/decode"},
     long_read, valid_user, reads, bounded, leader_optional, any_member, lists, no_key},
    {keys_log, "troupepb.Keys", "Log", unary, {"keys/log"},
     long_read, key_permission, reads, bounded, leader_required, voters, lists, key_in_1},
    {keys_authors, "troupepb.Keys", "Authors", unary, {"keys/authors"},
     long_read, key_permission, reads, bounded, leader_required, voters, lists, key_in_1},
    {keys_find_revision, "troupepb.Keys", "FindRevision", unary, {"keys/find-revision"},
     scan, valid_user, reads, cancellable, leader_required, voters, lists, no_key},
    {keys_set_quota, "troupepb.Keys", "SetQuota", unary, {"keys/set-quota"},
     proposal, root, writes, bounded, leader_required, voters, no_window, no_key},
    {keys_list_quotas, "troupepb.Keys", "ListQuotas", unary, {"keys/list-quotas"},
     long_read, key_permission, reads, bounded, leader_required, voters, lists, no_key},
    {changes_read, "troupepb.Changes", "Read", unary, {},
     long_read, root, reads, bounded, leader_required, voters, lists, no_key},
    {diagnostics_status, "troupepb.Diagnostics", "Status", unary, {"diagnostics/status"},
     diagnostics, valid_user, reads, polls, leaderless, any_member, no_window, no_key},
    {diagnostics_load, "troupepb.Diagnostics", "Load", unary, {"diagnostics/load"},
     diagnostics, root, reads, polls, leaderless, any_member, no_window, no_key},
    {members_set_leader_priority, "troupepb.Members", "SetLeaderPriority", unary,
     {"members/leader-priority"},
     membership, root, writes, bounded, leader_required, voters, no_window, no_key},
    {relay_keep_alive, "troupepb.Relay", "KeepAlive", bidi_stream, {},
     recipe, per_message, idempotent, resumable, leader_optional, voters, no_window, no_key},
    {relay_check_watch, "troupepb.Relay", "CheckWatch", unary, {},
     watch_check, optional_user, reads, bounded, leader_optional, voters, no_window, no_key},
    {health_check, "grpc.health.v1.Health", "Check", unary, {},
     health, nothing, reads, bounded, leaderless, any_member, no_window, no_key},
    {health_watch, "grpc.health.v1.Health", "Watch", server_stream, {},
     health, nothing, reads, endless, leaderless, any_member, no_window, no_key},
    {reflection_v1, "grpc.reflection.v1.ServerReflection", "ServerReflectionInfo", bidi_stream, {},
     edge, nothing, reads, endless, leaderless, any_member, no_window, no_key},
    {reflection_v1alpha, "grpc.reflection.v1alpha.ServerReflection", "ServerReflectionInfo",
     bidi_stream, {},
     edge, nothing, reads, endless, leaderless, any_member, no_window, no_key},
    {v2_read, "troupe.v2", "V2Read", unary, {},
     read, v2_role, reads, bounded, leader_optional, any_if_serializable, no_window, key_in_2},
    {v2_write, "troupe.v2", "V2Write", unary, {},
     proposal, v2_role, adds_data, bounded, leader_optional, voters, no_window, key_in_2},
  });
  // clang-format on
}();
#pragma GCC diagnostic pop

constexpr bool has_one_row_per_method() {
  for (std::size_t i = 0; i < rpc_rules.size(); ++i)
    if (rpc_rules[i].method != static_cast<rpc_method>(i))
      return false;
  return rpc_rules.size() == static_cast<std::size_t>(rpc_method::end_of_methods);
}

static_assert(has_one_row_per_method(), "add the row, in the order of rpc_method");

constexpr auto shapes = [] {
  std::array<rpc_shape, rpc_rules.size()> result{};
  for (const auto& rule : rpc_rules)
    result[static_cast<std::size_t>(rule.method)] = {rule.method, rule.service, rule.name,
                                                     rule.streams == rpc_streams::bidi_stream,
                                                     rule.streams != rpc_streams::unary};
  return result;
}();

std::unordered_map<std::string, const rpc_shape*> by_path() {
  std::unordered_map<std::string, const rpc_shape*> result;
  for (const auto& shape : rpc_shapes())
    result.emplace("/" + std::string{shape.service} + "/" + std::string{shape.name}, &shape);
  return result;
}

} // namespace

std::span<const rpc_rule> rpc_table() {
  return std::span{rpc_rules}.first(public_method_count);
}

const rpc_rule& rule_of(rpc_method method) {
  return rpc_rules[static_cast<std::size_t>(method)];
}

std::span<const rpc_shape> rpc_shapes() {
  return std::span{shapes}.first(public_method_count);
}

const rpc_shape& shape_of(rpc_method method) {
  return shapes[static_cast<std::size_t>(method)];
}

const rpc_shape* find_method(std::string_view path) {
  static const auto paths = by_path();
  auto found = paths.find(std::string{path});
  return found == paths.end() ? nullptr : found->second;
}

} // namespace troupe
