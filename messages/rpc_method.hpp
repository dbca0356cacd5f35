#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace troupe {

/// Every method of the client API. Each has a row in rpc_table.cpp, in this order.
enum class rpc_method : std::uint8_t {
  kv_range,
  kv_range_stream,
  kv_put,
  kv_delete_range,
  kv_txn,
  kv_compact,
  watch_watch,
  lease_grant,
  lease_revoke,
  lease_keep_alive,
  lease_time_to_live,
  lease_leases,
  cluster_member_add,
  cluster_member_remove,
  cluster_member_update,
  cluster_member_list,
  cluster_member_promote,
  maintenance_alarm,
  maintenance_status,
  maintenance_defragment,
  maintenance_hash,
  maintenance_hash_kv,
  maintenance_snapshot,
  maintenance_move_leader,
  maintenance_downgrade,
  auth_auth_enable,
  auth_auth_disable,
  auth_auth_status,
  auth_authenticate,
  auth_user_add,
  auth_user_get,
  auth_user_list,
  auth_user_delete,
  auth_user_change_password,
  auth_user_grant_role,
  auth_user_revoke_role,
  auth_role_add,
  auth_role_get,
  auth_role_list,
  auth_role_delete,
  auth_role_grant_permission,
  auth_role_revoke_permission,
  lock_lock,
  lock_unlock,
  election_campaign,
  election_proclaim,
  election_leader,
  election_observe,
  election_resign,
  keys_list,
  keys_usage,
  keys_decode,
  keys_log,
  keys_authors,
  keys_find_revision,
  keys_set_quota,
  keys_list_quotas,
  changes_read,
  diagnostics_status,
  diagnostics_load,
  members_set_leader_priority,
  relay_keep_alive,
  relay_check_watch,
  health_check,
  health_watch,
  reflection_v1,
  reflection_v1alpha,
  // Internal methods, which no client can name and `rpc_shapes` omits. See messages/v2.hpp.
  v2_read,
  v2_write,
  // Not a method. It lets the compiler count the rows of the table.
  end_of_methods,
};

/// Whether `method` is one of the two versions of gRPC server reflection.
constexpr bool is_reflection(rpc_method method) {
  return method == rpc_method::reflection_v1 || method == rpc_method::reflection_v1alpha;
}

/// How a method looks on the wire.
struct rpc_shape {
  rpc_method method;
  /// For example "etcdserverpb.KV"; the path of a call is "/" service "/" name.
  std::string_view service;
  std::string_view name;
  bool client_stream = false;
  bool server_stream = false;
};

/// One row per method that clients can call, in the order of the enumeration.
std::span<const rpc_shape> rpc_shapes();

const rpc_shape& shape_of(rpc_method method);

/// Finds the method of a path such as "/etcdserverpb.KV/Put"; null if there is none. Exact and case
/// sensitive: a path that is not canonical names nothing (checklist 104).
const rpc_shape* find_method(std::string_view path);

} // namespace troupe
