#include "actors/storage/auth_change_log.hpp"

#include "actors/runtime/log/unlimited_log.hpp"

#include <string_view>
#include <vector>

namespace troupe::apply {

void log_auth_change(const record::AuthCommand& command, const caller& sender, log_index index) {
  const auto audit = [&](std::string_view message, std::vector<log::field> fields) {
    fields.insert(fields.end(), {{"audit", true}, {"by", sender.user}, {"index", index.value}});
    log::write_unlimited(log::level::info, message, fields);
  };
  using kind = record::AuthCommand;
  switch (command.request_case()) {
  case kind::kEnable:
    audit("enabled authentication", {});
    break;
  case kind::kDisable:
    audit("disabled authentication", {});
    break;
  case kind::kLogin:
    log::debug("authenticated a user", {{"user-name", command.login().user()}});
    break;
  case kind::kUserAdd:
    audit("added a user", {{"user-name", command.user_add().name()}});
    break;
  case kind::kUserDelete:
    audit("deleted a user", {{"user-name", command.user_delete().name()}});
    break;
  case kind::kUserChangePassword:
    audit("changed a password of a user", {{"user-name", command.user_change_password().name()}});
    break;
  case kind::kUserGrantRole:
    audit("granted a role to a user", {{"user-name", command.user_grant_role().user()},
                                       {"added-role-name", command.user_grant_role().role()}});
    break;
  case kind::kUserRevokeRole:
    audit("revoked a role from a user", {{"user-name", command.user_revoke_role().name()},
                                         {"revoked-role-name", command.user_revoke_role().role()}});
    break;
  case kind::kRoleAdd:
    audit("created a role", {{"role-name", command.role_add().name()}});
    break;
  case kind::kRoleDelete:
    audit("deleted a role", {{"role-name", command.role_delete().role()}});
    break;
  case kind::kRoleGrantPermission: {
    const auto& request = command.role_grant_permission();
    audit("granted/updated a permission to a user",
          {{"role-name", request.name()},
           {"permission-name", authpb::Permission::Type_Name(request.perm().permtype())},
           {"key", request.perm().key()},
           {"range-end", request.perm().range_end()}});
    break;
  }
  case kind::kRoleRevokePermission: {
    const auto& request = command.role_revoke_permission();
    audit(
      "revoked a permission on range",
      {{"role-name", request.role()}, {"key", request.key()}, {"range-end", request.range_end()}});
    break;
  }
  case kind::REQUEST_NOT_SET:
    break;
  }
}

} // namespace troupe::apply
