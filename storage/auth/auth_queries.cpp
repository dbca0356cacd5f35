#include "storage/auth/auth_queries.hpp"

#include <algorithm>
#include <string>

namespace troupe::auth {

errc check_query(const auth_state& state, const caller& sender,
                 const etcdserverpb::AuthUserGetRequest& request) {
  return sender.user == request.name() ? state.check_identity(sender) : state.check_root(sender);
}

errc check_query(const auth_state& state, const caller& sender,
                 const etcdserverpb::AuthRoleGetRequest& request) {
  const auto* found = state.find_user(sender.user);
  const bool held = found != nullptr && std::ranges::binary_search(found->roles, request.role());
  return held ? state.check_identity(sender) : state.check_root(sender);
}

errc query(const auth_state& state, const etcdserverpb::AuthStatusRequest& /*request*/,
           etcdserverpb::AuthStatusResponse& response) {
  response.set_enabled(state.enabled);
  response.set_authrevision(state.revision);
  return errc::none;
}

errc query(const auth_state& state, const etcdserverpb::AuthUserGetRequest& request,
           etcdserverpb::AuthUserGetResponse& response) {
  const auto* found = state.find_user(request.name());
  if (found == nullptr)
    return errc::user_not_found;
  response.mutable_roles()->Add(found->roles.begin(), found->roles.end());
  return errc::none;
}

errc query(const auth_state& state, const etcdserverpb::AuthUserListRequest& /*request*/,
           etcdserverpb::AuthUserListResponse& response) {
  for (const auto& entry : state.users)
    response.add_users(entry.first);
  return errc::none;
}

errc query(const auth_state& state, const etcdserverpb::AuthRoleGetRequest& request,
           etcdserverpb::AuthRoleGetResponse& response) {
  const auto role = state.roles.find(request.role());
  if (role == state.roles.end())
    return errc::role_not_found;
  if (request.role() == root_role) {
    auto& everything = *response.add_perm();
    everything.set_permtype(authpb::Permission::READWRITE);
    everything.set_range_end(std::string(1, '\0'));
    return errc::none;
  }
  for (const auto& [type, key, range_end] : *role->second) {
    auto& permission = *response.add_perm();
    permission.set_permtype(static_cast<authpb::Permission::Type>(type));
    permission.set_key(key);
    permission.set_range_end(range_end);
  }
  return errc::none;
}

errc query(const auth_state& state, const etcdserverpb::AuthRoleListRequest& /*request*/,
           etcdserverpb::AuthRoleListResponse& response) {
  for (const auto& entry : state.roles)
    response.add_roles(entry.first);
  return errc::none;
}

} // namespace troupe::auth
