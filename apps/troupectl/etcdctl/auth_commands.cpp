#include "apps/troupectl/etcdctl/auth_commands.hpp"

#include "apps/troupectl/command_line/exit.hpp"
#include "apps/troupectl/password.hpp"
#include "apps/troupectl/text/key_range.hpp"
#include "apps/troupectl/text/safe_text.hpp"

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <ostream>
#include <sstream>

namespace troupe::ctl {

namespace {

constexpr flag interactive_flag{
  "interactive", flag_kind::boolean, "true",
  "Prompt twice for the password; with false, read one line from standard input"};

const std::vector<flag> user_add_flags{
  interactive_flag,
  {"new-user-password", flag_kind::text, "", "Password of the new user"},
  {"no-password", flag_kind::boolean, "false",
   "Create a user that can authenticate only by the CN of a client certificate"},
};

const std::vector<flag> user_passwd_flags{interactive_flag};

const std::vector<flag> user_get_flags{
  {"detail", flag_kind::boolean, "false", "Print the permissions of the user's roles"},
};

const std::vector<flag> permission_flags{
  {"prefix", flag_kind::boolean, "false", "Cover all keys that start with <key>"},
  {"from-key", flag_kind::boolean, "false", "Cover all keys from <key> on, in byte order"},
};

/// Returns the only argument of a command such as `user delete`.
std::string name_argument(const context& it, const std::string& group, const std::string& verb) {
  require_usage(it.arguments.size() == 1,
                group + " " + verb + " command requires " + group + " name as its argument");
  return it.arguments[0];
}

std::string printable_name(const context& it, bool is_terminal, const std::string& name) {
  return it.how.makes_safe(is_terminal) ? safe_line(name) : name;
}

void check_change_format(context& it) {
  it.try_display([](printer& to) { to.auth_change({}, pb::AuthUserAddResponse{}, {}); });
}

/// Sends a change of a user or a role. `summary` is the output in the simple format.
template <class Request>
int change(context& it, const Request& request, const std::string& summary) {
  check_change_format(it);
  const auto response = it.client().call(request);
  it.display().auth_change(summary, response, response.header());
  return exit_success;
}

int auth_enable(context& it) {
  require_usage(it.arguments.empty(), "auth enable command does not accept any arguments");
  auto& cluster = it.client();
  try {
    cluster.call(pb::AuthEnableRequest{});
  } catch (const call_failed& error) {
    if (error.cause != errc::root_role_missing)
      throw;
    pb::AuthRoleAddRequest add;
    add.set_name("root");
    cluster.call(add);
    pb::AuthUserGrantRoleRequest grant;
    grant.set_user("root");
    grant.set_role("root");
    cluster.call(grant);
    cluster.call(pb::AuthEnableRequest{});
  }
  it.out << "Authentication Enabled\n";
  return exit_success;
}

int auth_disable(context& it) {
  require_usage(it.arguments.empty(), "auth disable command does not accept any arguments");
  it.client().call(pb::AuthDisableRequest{});
  it.out << "Authentication Disabled\n";
  return exit_success;
}

int auth_status(context& it) {
  require_usage(it.arguments.empty(), "auth status command does not accept any arguments");
  it.display().auth_status(it.client().call(pb::AuthStatusRequest{}));
  return exit_success;
}

std::string read_new_password(context& it, const std::string& user) {
  check_change_format(it);
  std::string password;
  if (!it.flags().boolean("interactive")) {
    auto line = read_password(it);
    if (!it.how.as_etcdctl())
      return line;
    std::istringstream{line} >> password;
    return password;
  }
  const auto name = printable_name(it, it.err_is_terminal, user);
  password = ask_password(it, "Password of " + name + ": ");
  require_usage(!password.empty(), "empty password");
  require_usage(password
                  == ask_password(it, "Type password of " + name + " again for confirmation: "),
                "given passwords are different");
  return password;
}

int user_add(context& it) {
  auto name = name_argument(it, "user", "add");
  pb::AuthUserAddRequest request;
  request.mutable_options()->set_no_password(it.flags().boolean("no-password"));
  if (!request.options().no_password()) {
    auto password = it.flags().text("new-user-password");
    if (const auto colon = name.find(':'); password.empty() && colon != name.npos) {
      require_usage(colon > 0, "empty user name is not allowed");
      password = name.substr(colon + 1);
      require_usage(!password.empty() || it.how.as_etcdctl(), "empty password; see --no-password");
      name.resize(colon);
    } else if (password.empty()) {
      password = read_new_password(it, name);
    }
    request.set_password(password);
  }
  request.set_name(name);
  return change(it, request, "User " + name + " created");
}

int user_delete(context& it) {
  pb::AuthUserDeleteRequest request;
  request.set_name(name_argument(it, "user", "delete"));
  return change(it, request, "User " + request.name() + " deleted");
}

void print_role(context& it, const std::string& role) {
  pb::AuthRoleGetRequest request;
  request.set_role(role);
  it.display().role(role, it.client().call(request));
}

int user_get(context& it) {
  const auto name = name_argument(it, "user", "get");
  pb::AuthUserGetRequest request;
  request.set_name(name);
  const auto response = it.client().call(request);
  if (!it.flags().boolean("detail")) {
    it.display().user(name, response);
    return exit_success;
  }
  it.out << "User: " << printable_name(it, it.out_is_terminal, name) << '\n';
  for (const auto& role : response.roles()) {
    it.out << '\n';
    print_role(it, role);
  }
  return exit_success;
}

int user_list(context& it) {
  require_usage(it.arguments.empty(), "user list command requires no arguments");
  it.display().users(it.client().call(pb::AuthUserListRequest{}));
  return exit_success;
}

int user_passwd(context& it) {
  pb::AuthUserChangePasswordRequest request;
  request.set_name(name_argument(it, "user", "passwd"));
  request.set_password(read_new_password(it, request.name()));
  return change(it, request, "Password updated");
}

int user_grant_role(context& it) {
  require_usage(it.arguments.size() == 2,
                "user grant command requires user name and role name as its argument");
  pb::AuthUserGrantRoleRequest request;
  request.set_user(it.arguments[0]);
  request.set_role(it.arguments[1]);
  return change(it, request, "Role " + request.role() + " is granted to user " + request.user());
}

int user_revoke_role(context& it) {
  require_usage(it.arguments.size() == 2,
                "user revoke-role requires user name and role name as its argument");
  pb::AuthUserRevokeRoleRequest request;
  request.set_name(it.arguments[0]);
  request.set_role(it.arguments[1]);
  return change(it, request, "Role " + request.role() + " is revoked from user " + request.name());
}

int role_add(context& it) {
  pb::AuthRoleAddRequest request;
  request.set_name(name_argument(it, "role", "add"));
  return change(it, request, "Role " + request.name() + " created");
}

int role_delete(context& it) {
  pb::AuthRoleDeleteRequest request;
  request.set_role(name_argument(it, "role", "delete"));
  return change(it, request, "Role " + request.role() + " deleted");
}

int role_get(context& it) {
  print_role(it, name_argument(it, "role", "get"));
  return exit_success;
}

int role_list(context& it) {
  require_usage(it.arguments.empty(), "role list command requires no arguments");
  it.display().roles(it.client().call(pb::AuthRoleListRequest{}));
  return exit_success;
}

/// Sets the key and range end of `to` from the flags and the arguments from `first` on.
template <class Message>
void set_permission_range(const context& it, std::size_t first, Message& to) {
  it.refuse_surplus(first + 2, "a permission has a key and at most one end key");
  const auto& key = it.arguments[first];
  const bool prefix = it.flags().boolean("prefix");
  const bool from_key = it.flags().boolean("from-key");
  // The server has no empty key. etcdctl sends the byte 0 for it and ignores the end key.
  const std::string zero(1, '\0');
  to.set_key(key.empty() ? zero : key);
  if (it.arguments.size() > first + 1 && !key.empty()) {
    require_usage(!prefix, "unexpected endkey argument with --prefix flag");
    require_usage(!from_key, "unexpected endkey argument with --from-key flag");
    to.set_range_end(it.arguments[first + 1]);
    return;
  }
  require_usage(!prefix || !from_key, "--from-key and --prefix flags are mutually exclusive");
  if (prefix || from_key)
    to.set_range_end(prefix ? prefix_end(key) : zero);
}

int role_grant_permission(context& it) {
  require_usage(it.arguments.size() >= 3,
                "role grant command requires role name, permission type, and "
                "key [endkey] as its argument");
  const auto type_name = boost::to_upper_copy(it.arguments[1]);
  auto type = authpb::Permission::READ;
  require_usage(authpb::Permission::Type_Parse(type_name, &type),
                "invalid permission type: " + it.arguments[1]);
  pb::AuthRoleGrantPermissionRequest request;
  request.set_name(it.arguments[0]);
  request.mutable_perm()->set_permtype(type);
  set_permission_range(it, 2, *request.mutable_perm());
  return change(it, request, "Role " + request.name() + " updated");
}

int role_revoke_permission(context& it) {
  require_usage(
    it.arguments.size() >= 2,
    "role revoke-permission command requires role name and key [endkey] as its argument");
  pb::AuthRoleRevokePermissionRequest request;
  request.set_role(it.arguments[0]);
  set_permission_range(it, 1, request);
  const auto& key = it.arguments[1];
  const auto revoked =
    request.range_end().empty() ? "key " + key : "range " + range_text(key, request.range_end());
  return change(it, request,
                "Permission of " + revoked + " is revoked from role " + request.role());
}

} // namespace

std::span<const command> auth_commands() {
  // clang-format off
  static const std::vector<command> table{
    {"auth", "<subcommand>", "Enables or disables authentication"},
    {"auth enable", "", "Enables authentication", auth_enable, {}, "auth enable",
     "The user root must exist. If the role root does not, it is created and granted to that user."},
    {"auth disable", "", "Disables authentication", auth_disable, {}, "auth disable --user=root"},
    {"auth status", "", "Prints whether authentication is enabled", auth_status, {},
     "auth status --user=root"},
    {"user", "<subcommand>", "User related commands"},
    {"user add", "<user name or user:password> [options]", "Adds a new user", user_add,
     user_add_flags,
     "user add alice\n"
     "user add alice --interactive=false < password.txt\n"
     "user add backup --no-password"},
    {"user delete", "<user name>", "Deletes a user", user_delete, {}, "user delete alice"},
    {"user get", "<user name> [options]", "Prints the roles of a user", user_get, user_get_flags,
     "user get alice --detail"},
    {"user list", "", "Lists all users", user_list, {}, "user list"},
    {"user passwd", "<user name> [options]", "Changes the password of a user", user_passwd,
     user_passwd_flags, "user passwd alice"},
    {"user grant-role", "<user name> <role name>", "Grants a role to a user", user_grant_role, {},
     "user grant-role alice app"},
    {"user revoke-role", "<user name> <role name>", "Revokes a role from a user", user_revoke_role,
     {}, "user revoke-role alice app"},
    {"role", "<subcommand>", "Role related commands"},
    {"role add", "<role name>", "Adds a new role", role_add, {}, "role add app"},
    {"role delete", "<role name>", "Deletes a role", role_delete, {}, "role delete app"},
    {"role get", "<role name>", "Prints the permissions of a role", role_get, {}, "role get app"},
    {"role list", "", "Lists all roles", role_list, {}, "role list"},
    {"role grant-permission", "[options] <role name> <permission type> <key> [endkey]",
     "Grants a role access to a key or a range", role_grant_permission, permission_flags,
     "role grant-permission app readwrite /app/ --prefix\n"
     "role grant-permission app read a c\n"
     "role grant-permission app read '' --prefix",
     "The permission type is read, write or readwrite. An empty key with --prefix covers all keys."},
    {"role revoke-permission", "[options] <role name> <key> [endkey]",
     "Revokes a role's access to a key or a range", role_revoke_permission, permission_flags,
     "role revoke-permission app /app/ --prefix",
     "The key or range must be exactly the one that was granted."},
  };
  // clang-format on
  return table;
}

} // namespace troupe::ctl
