#pragma once

#include "messages/auth.hpp"
#include "messages/proto/rpc.pb.h"
#include "storage/auth/auth_state.hpp"

/// The Auth RPCs that change nothing. Each fills its response but for the header. Pure.
namespace troupe::auth {

/// Checks that the caller is root, or the user that it asks for.
errc check_query(const auth_state& state, const caller& sender,
                 const etcdserverpb::AuthUserGetRequest& request);

/// Checks that the caller is root, or holds the role that it asks for.
errc check_query(const auth_state& state, const caller& sender,
                 const etcdserverpb::AuthRoleGetRequest& request);

/// As in etcd 3.7, any caller may ask whether auth is enabled.
inline errc check_query(const auth_state& /*state*/, const caller& /*sender*/,
                        const etcdserverpb::AuthStatusRequest& /*request*/) {
  return errc::none;
}

/// The other queries need root.
inline errc check_query(const auth_state& state, const caller& sender,
                        const google::protobuf::MessageLite& /*request*/) {
  return state.check_root(sender);
}

errc query(const auth_state& state, const etcdserverpb::AuthStatusRequest& request,
           etcdserverpb::AuthStatusResponse& response);

errc query(const auth_state& state, const etcdserverpb::AuthUserGetRequest& request,
           etcdserverpb::AuthUserGetResponse& response);

errc query(const auth_state& state, const etcdserverpb::AuthUserListRequest& request,
           etcdserverpb::AuthUserListResponse& response);

errc query(const auth_state& state, const etcdserverpb::AuthRoleGetRequest& request,
           etcdserverpb::AuthRoleGetResponse& response);

errc query(const auth_state& state, const etcdserverpb::AuthRoleListRequest& request,
           etcdserverpb::AuthRoleListResponse& response);

} // namespace troupe::auth
