#pragma once

#include "actors/client/wire/messages.hpp"
#include "messages/proto/rpc.pb.h"

/// Lets the programs send generated messages through a `connection`. The library does not use it.
namespace troupe::clients {

namespace pb = etcdserverpb;

/// Returns the generated message with the same fields.
template <class Generated, class Message>
Generated generated(const Message& message) {
  Generated result;
  result.ParseFromString(wire::encode(message));
  return result;
}

template <rpc_method Method, class Response>
struct call_shape {
  using response = Response;
  static constexpr rpc_method method = Method;
};

template <>
struct call_of<pb::RangeRequest> : call_shape<rpc_method::kv_range, pb::RangeResponse> {};
template <>
struct call_of<pb::PutRequest> : call_shape<rpc_method::kv_put, pb::PutResponse> {};
template <>
struct call_of<pb::DeleteRangeRequest>
    : call_shape<rpc_method::kv_delete_range, pb::DeleteRangeResponse> {};
template <>
struct call_of<pb::TxnRequest> : call_shape<rpc_method::kv_txn, pb::TxnResponse> {};
template <>
struct call_of<pb::CompactionRequest> : call_shape<rpc_method::kv_compact, pb::CompactionResponse> {
};
template <>
struct call_of<pb::LeaseGrantRequest>
    : call_shape<rpc_method::lease_grant, pb::LeaseGrantResponse> {};
template <>
struct call_of<pb::LeaseRevokeRequest>
    : call_shape<rpc_method::lease_revoke, pb::LeaseRevokeResponse> {};
template <>
struct call_of<pb::LeaseTimeToLiveRequest>
    : call_shape<rpc_method::lease_time_to_live, pb::LeaseTimeToLiveResponse> {};
template <>
struct call_of<pb::LeaseLeasesRequest>
    : call_shape<rpc_method::lease_leases, pb::LeaseLeasesResponse> {};
template <>
struct call_of<pb::MemberAddRequest>
    : call_shape<rpc_method::cluster_member_add, pb::MemberAddResponse> {};
template <>
struct call_of<pb::MemberRemoveRequest>
    : call_shape<rpc_method::cluster_member_remove, pb::MemberRemoveResponse> {};
template <>
struct call_of<pb::MemberUpdateRequest>
    : call_shape<rpc_method::cluster_member_update, pb::MemberUpdateResponse> {};
template <>
struct call_of<pb::MemberListRequest>
    : call_shape<rpc_method::cluster_member_list, pb::MemberListResponse> {};
template <>
struct call_of<pb::MemberPromoteRequest>
    : call_shape<rpc_method::cluster_member_promote, pb::MemberPromoteResponse> {};
template <>
struct call_of<pb::AlarmRequest> : call_shape<rpc_method::maintenance_alarm, pb::AlarmResponse> {};
template <>
struct call_of<pb::StatusRequest> : call_shape<rpc_method::maintenance_status, pb::StatusResponse> {
};
template <>
struct call_of<pb::DefragmentRequest>
    : call_shape<rpc_method::maintenance_defragment, pb::DefragmentResponse> {};
template <>
struct call_of<pb::HashKVRequest>
    : call_shape<rpc_method::maintenance_hash_kv, pb::HashKVResponse> {};
template <>
struct call_of<pb::MoveLeaderRequest>
    : call_shape<rpc_method::maintenance_move_leader, pb::MoveLeaderResponse> {};
template <>
struct call_of<pb::AuthEnableRequest>
    : call_shape<rpc_method::auth_auth_enable, pb::AuthEnableResponse> {};
template <>
struct call_of<pb::AuthDisableRequest>
    : call_shape<rpc_method::auth_auth_disable, pb::AuthDisableResponse> {};
template <>
struct call_of<pb::AuthStatusRequest>
    : call_shape<rpc_method::auth_auth_status, pb::AuthStatusResponse> {};
template <>
struct call_of<pb::AuthenticateRequest>
    : call_shape<rpc_method::auth_authenticate, pb::AuthenticateResponse> {};
template <>
struct call_of<pb::AuthUserAddRequest>
    : call_shape<rpc_method::auth_user_add, pb::AuthUserAddResponse> {};
template <>
struct call_of<pb::AuthUserGetRequest>
    : call_shape<rpc_method::auth_user_get, pb::AuthUserGetResponse> {};
template <>
struct call_of<pb::AuthUserListRequest>
    : call_shape<rpc_method::auth_user_list, pb::AuthUserListResponse> {};
template <>
struct call_of<pb::AuthUserDeleteRequest>
    : call_shape<rpc_method::auth_user_delete, pb::AuthUserDeleteResponse> {};
template <>
struct call_of<pb::AuthUserChangePasswordRequest>
    : call_shape<rpc_method::auth_user_change_password, pb::AuthUserChangePasswordResponse> {};
template <>
struct call_of<pb::AuthUserGrantRoleRequest>
    : call_shape<rpc_method::auth_user_grant_role, pb::AuthUserGrantRoleResponse> {};
template <>
struct call_of<pb::AuthUserRevokeRoleRequest>
    : call_shape<rpc_method::auth_user_revoke_role, pb::AuthUserRevokeRoleResponse> {};
template <>
struct call_of<pb::AuthRoleAddRequest>
    : call_shape<rpc_method::auth_role_add, pb::AuthRoleAddResponse> {};
template <>
struct call_of<pb::AuthRoleGetRequest>
    : call_shape<rpc_method::auth_role_get, pb::AuthRoleGetResponse> {};
template <>
struct call_of<pb::AuthRoleListRequest>
    : call_shape<rpc_method::auth_role_list, pb::AuthRoleListResponse> {};
template <>
struct call_of<pb::AuthRoleDeleteRequest>
    : call_shape<rpc_method::auth_role_delete, pb::AuthRoleDeleteResponse> {};
template <>
struct call_of<pb::AuthRoleGrantPermissionRequest>
    : call_shape<rpc_method::auth_role_grant_permission, pb::AuthRoleGrantPermissionResponse> {};
template <>
struct call_of<pb::AuthRoleRevokePermissionRequest>
    : call_shape<rpc_method::auth_role_revoke_permission, pb::AuthRoleRevokePermissionResponse> {};

} // namespace troupe::clients
