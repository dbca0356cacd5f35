#include "actors/sim/scenario/auth_administrator.hpp"

#include "actors/sim/scenario/kv_wire.hpp"

#include <array>
#include <string>
#include <utility>

namespace troupe::sim {

namespace {

using namespace std::chrono_literals;
using authpb::Permission;
using record::AuthCommand;

constexpr std::uint64_t auth_connection = 901;

/// Key and range end. The first three together cover all keys of the clients.
constexpr std::array<std::pair<const char*, const char*>, 5> granted_ranges{
  {{"A", "c"}, {"c", "e"}, {"e", "z"}, {"a", ""}, {"d", ""}}};

/// In percent. Grants outweigh revocations, so that most calls succeed.
constexpr std::array<std::pair<AuthCommand::RequestCase, unsigned>, 10> change_shares{{
  {AuthCommand::kRoleGrantPermission, 42},
  {AuthCommand::kRoleRevokePermission, 20},
  {AuthCommand::kUserGrantRole, 12},
  {AuthCommand::kUserRevokeRole, 5},
  {AuthCommand::kUserAdd, 6},
  {AuthCommand::kUserDelete, 2},
  {AuthCommand::kRoleAdd, 4},
  {AuthCommand::kRoleDelete, 1},
  {AuthCommand::kEnable, 7},
  {AuthCommand::kDisable, 1},
}};

/// What a change refers to. Each kind of change uses only some fields.
struct change_subject {
  std::string user = {};
  std::string role = {};
  /// Position in `granted_ranges`.
  std::size_t range = 0;
  Permission::Type access = Permission::READWRITE;
};

AuthCommand change_of(AuthCommand::RequestCase what, const change_subject& subject) {
  const auto& [key, range_end] = granted_ranges.at(subject.range);
  AuthCommand change;
  switch (what) {
  case AuthCommand::kUserAdd:
    change.mutable_user_add()->set_name(subject.user);
    change.mutable_user_add()->mutable_options()->set_no_password(true);
    break;
  case AuthCommand::kUserDelete:
    change.mutable_user_delete()->set_name(subject.user);
    break;
  case AuthCommand::kRoleAdd:
    change.mutable_role_add()->set_name(subject.role);
    break;
  case AuthCommand::kRoleDelete:
    change.mutable_role_delete()->set_role(subject.role);
    break;
  case AuthCommand::kUserGrantRole:
    change.mutable_user_grant_role()->set_user(subject.user);
    change.mutable_user_grant_role()->set_role(subject.role);
    break;
  case AuthCommand::kUserRevokeRole:
    change.mutable_user_revoke_role()->set_name(subject.user);
    change.mutable_user_revoke_role()->set_role(subject.role);
    break;
  case AuthCommand::kRoleGrantPermission:
    change.mutable_role_grant_permission()->set_name(subject.role);
    change.mutable_role_grant_permission()->mutable_perm()->set_key(key);
    change.mutable_role_grant_permission()->mutable_perm()->set_range_end(range_end);
    change.mutable_role_grant_permission()->mutable_perm()->set_permtype(subject.access);
    break;
  case AuthCommand::kRoleRevokePermission:
    change.mutable_role_revoke_permission()->set_role(subject.role);
    change.mutable_role_revoke_permission()->set_key(key);
    change.mutable_role_revoke_permission()->set_range_end(range_end);
    break;
  case AuthCommand::kDisable:
    change.mutable_disable();
    break;
  default:
    change.mutable_enable();
  }
  return change;
}

wire_call call_for(const AuthCommand& change) {
  const auto call = [](rpc_method method, const google::protobuf::MessageLite& request) {
    return wire_call{method, request.SerializeAsString()};
  };
  switch (change.request_case()) {
  case AuthCommand::kUserAdd:
    return call(rpc_method::auth_user_add, change.user_add());
  case AuthCommand::kUserDelete:
    return call(rpc_method::auth_user_delete, change.user_delete());
  case AuthCommand::kRoleAdd:
    return call(rpc_method::auth_role_add, change.role_add());
  case AuthCommand::kRoleDelete:
    return call(rpc_method::auth_role_delete, change.role_delete());
  case AuthCommand::kUserGrantRole:
    return call(rpc_method::auth_user_grant_role, change.user_grant_role());
  case AuthCommand::kUserRevokeRole:
    return call(rpc_method::auth_user_revoke_role, change.user_revoke_role());
  case AuthCommand::kRoleGrantPermission:
    return call(rpc_method::auth_role_grant_permission, change.role_grant_permission());
  case AuthCommand::kRoleRevokePermission:
    return call(rpc_method::auth_role_revoke_permission, change.role_revoke_permission());
  case AuthCommand::kDisable:
    return call(rpc_method::auth_auth_disable, change.disable());
  default:
    return call(rpc_method::auth_auth_enable, change.enable());
  }
}

} // namespace

auth_administrator::auth_administrator(cluster& of, permission_oracle& oracle, std::uint64_t seed)
    : cluster_(of), oracle_(oracle), random_(seed) {}

void auth_administrator::begin() {
  for (const auto what : {AuthCommand::kUserAdd, AuthCommand::kUserGrantRole})
    setup_.push_back(change_of(what, {"root", "root"}));
  for (const auto& [user, role] : {std::pair{"u1", "r1"}, std::pair{"u2", "r2"}}) {
    for (const auto what :
         {AuthCommand::kUserAdd, AuthCommand::kRoleAdd, AuthCommand::kUserGrantRole})
      setup_.push_back(change_of(what, {user, role}));
    for (std::size_t range = 0; range < 3; ++range)
      setup_.push_back(change_of(AuthCommand::kRoleGrantPermission, {user, role, range}));
  }
  setup_.push_back(change_of(AuthCommand::kEnable, {}));
  cluster_.oracle().on_commit.emplace_back(
    [&oracle = oracle_](const entry& what) { oracle.committed(what); });
  act();
}

void auth_administrator::act() {
  if (ended_)
    return;
  sim_time delay = 5ms;
  if (done_ < setup_.size()) {
    continue_setup();
  } else {
    const auto to = 1 + static_cast<node_number>(random_() % cluster_.size());
    request(to, random_change());
    delay = std::chrono::microseconds{1 + (random_() % 100'000)};
  }
  cluster_.stage().after(delay, [this] { act(); });
}

void auth_administrator::continue_setup() {
  if (oracle_.is_committed(setup_[done_])) {
    ++done_;
    retry_at_ = cluster_.now();
  }
  const auto leader = cluster_.leader();
  if (done_ == setup_.size() || leader == 0 || cluster_.now() < retry_at_)
    return;
  request(leader, setup_[done_]);
  retry_at_ = cluster_.now() + 50ms;
}

AuthCommand auth_administrator::random_change() {
  constexpr std::array accesses{Permission::READ, Permission::WRITE, Permission::READWRITE,
                                Permission::READWRITE, Permission::READWRITE};
  const change_subject subject{.user = "u" + std::to_string(1 + (random_() % 2)),
                               .role = "r" + std::to_string(1 + (random_() % 2)),
                               .range = random_() % granted_ranges.size(),
                               .access = accesses.at(random_() % accesses.size())};
  auto drawn = random_() % 100;
  const auto* chosen = change_shares.data();
  for (; drawn >= chosen->second; ++chosen)
    drawn -= chosen->second;
  return change_of(chosen->first, subject);
}

void auth_administrator::request(node_number to, const AuthCommand& change) {
  auto [method, body] = call_for(change);
  if (cluster_.node(to).is_up())
    cluster_.call(to, {{{call_event::what::request,
                         {0, auth_connection, ++calls_},
                         method,
                         blob{std::move(body)},
                         cluster_.metadata_of("root")}}});
}

} // namespace troupe::sim
