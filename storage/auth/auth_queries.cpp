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
  state.users.visit({}, [&](const std::string& name, const auto&) { response.add_users(name); });
  return errc::none;
}

errc query(const auth_state& state, const etcdserverpb::AuthRoleGetRequest& request,
           etcdserverpb::AuthRoleGetResponse& response) {
  const auto* grants = state.find_role(request.role());
  if (grants == nullptr)
    return errc::role_not_found;
  if (request.role() == root_role) {
    auto& everything = *response.add_perm();
    everything.set_permtype(authpb::Permission::READWRITE);
    everything.set_range_end(std::string(1, '\0'));
    return errc::none;
  }
  for (const auto& [type, key, range_end] : *grants) {
    auto& permission = *response.add_perm();
    permission.set_permtype(static_cast<authpb::Permission::Type>(type));
    permission.set_key(key);
    permission.set_range_end(range_end);
  }
  return errc::none;
}

errc query(const auth_state& state, const etcdserverpb::AuthRoleListRequest& /*request*/,
           etcdserverpb::AuthRoleListResponse& response) {
  state.roles.visit({}, [&](const std::string& name, const auto&) { response.add_roles(name); });
  return errc::none;
}

} // namespace troupe::auth
