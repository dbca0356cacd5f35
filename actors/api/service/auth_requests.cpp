#include "actors/api/service/auth_requests.hpp"

#include "actors/auth/password.hpp"
#include "actors/runtime/text/base64.hpp"
#include "messages/ensure.hpp"
#include "storage/requests/request_parser.hpp"

#include <algorithm>
#include <source_location>
#include <utility>

namespace troupe::service {

namespace {

/// bcrypt ignores the rest of a password.
constexpr std::size_t used_password_bytes = 72;

/// A login with a hash of this cost occupies a worker for about two seconds.
constexpr std::uint32_t max_supplied_cost = 15;

google::protobuf::Message& request_in(record::AuthCommand& command, rpc_method method) {
  switch (method) {
  case rpc_method::auth_auth_enable:
    return *command.mutable_enable();
  case rpc_method::auth_auth_disable:
    return *command.mutable_disable();
  case rpc_method::auth_user_add:
    return *command.mutable_user_add();
  case rpc_method::auth_user_delete:
    return *command.mutable_user_delete();
  case rpc_method::auth_user_change_password:
    return *command.mutable_user_change_password();
  case rpc_method::auth_user_grant_role:
    return *command.mutable_user_grant_role();
  case rpc_method::auth_user_revoke_role:
    return *command.mutable_user_revoke_role();
  case rpc_method::auth_role_add:
    return *command.mutable_role_add();
  case rpc_method::auth_role_delete:
    return *command.mutable_role_delete();
  case rpc_method::auth_role_grant_permission:
    return *command.mutable_role_grant_permission();
  case rpc_method::auth_role_revoke_permission:
    return *command.mutable_role_revoke_permission();
  default:
    fail_invariant("only auth changes become auth commands", std::source_location::current());
  }
}

void set_new_password(auth_request& result, std::string password) {
  result.detail = auth::password_problem(password);
  if (result.detail.empty())
    result.password = std::move(password);
  else
    result.error = errc::invalid_password;
}

void take_password(auth_request& result, etcdserverpb::AuthUserAddRequest& request) {
  auto password = std::exchange(*request.mutable_password(), {});
  request.clear_hashedpassword();
  if (!request.options().no_password())
    set_new_password(result, std::move(password));
}

// As in etcd, a request with neither a password nor a hash leaves the user unable to log in.
void take_password(auth_request& result, etcdserverpb::AuthUserChangePasswordRequest& request,
                   std::uint32_t bcrypt_cost) {
  const auto supplied = std::exchange(*request.mutable_hashedpassword(), {});
  if (!request.password().empty()) {
    set_new_password(result, std::exchange(*request.mutable_password(), {}));
  } else if (!supplied.empty()) {
    const auto max_cost = std::max(bcrypt_cost, max_supplied_cost);
    auto hash = decode_base64(supplied).value_or("");
    if (auth::is_bcrypt_hash(hash, max_cost)) {
      request.set_hashedpassword(std::move(hash));
    } else {
      result.error = errc::invalid_password;
      result.detail = "auth: hashedPassword must be the base64 of a bcrypt hash of cost 4 to "
                      + std::to_string(max_cost);
    }
  }
}

} // namespace

auth_request parse_auth_request(const call_event& call, std::uint32_t bcrypt_cost) {
  auth_request result;
  etcdserverpb::AuthenticateRequest login;
  const bool logs_in = call.method == rpc_method::auth_authenticate;
  auto parsed = parse(logs_in ? static_cast<google::protobuf::Message&>(login)
                              : request_in(result.command, call.method),
                      call.body.view());
  if (parsed.error != errc::none)
    return {.error = parsed.error, .detail = std::move(parsed.detail)};
  result.command.DiscardUnknownFields();
  if (logs_in) {
    result.command.mutable_login()->set_user(login.name());
    result.password = login.password().substr(0, used_password_bytes);
  } else if (result.command.has_user_add()) {
    take_password(result, *result.command.mutable_user_add());
  } else if (result.command.has_user_change_password()) {
    take_password(result, *result.command.mutable_user_change_password(), bcrypt_cost);
  }
  return result;
}

} // namespace troupe::service
