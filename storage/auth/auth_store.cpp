#include "storage/auth/auth_store.hpp"

#include "messages/ensure.hpp"
#include "messages/feature_level.hpp"
#include "storage/auth/auth_keys.hpp"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

namespace troupe::auth {

namespace {

using storage::family;

std::string record_key(std::string_view prefix, const std::string& name) {
  return std::string{prefix} + name;
}

template <class Record>
Record parse_record(std::string_view bytes) {
  Record record;
  ensure(record.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())),
         "a stored auth record is well formed");
  return record;
}

bool holds(const user& holder, std::string_view role) {
  return std::ranges::binary_search(holder.roles, role);
}

} // namespace

auth_store::auth_store(mvcc::store& store) : store_(store) {
  load();
  published_ = std::make_shared<const auth_state>(state_);
}

void auth_store::load() {
  store_.visit(
    family::auth, {}, std::nullopt, [this](std::string_view key, std::string_view value) {
      if (key == settings_key) {
        const auto settings = parse_record<record::AuthSettings>(value);
        state_.enabled = settings.enabled();
        state_.revision = settings.revision();
        state_.disabled_revision = settings.disabled_revision();
      } else if (key.starts_with(role_prefix)) {
        const auto role = parse_record<authpb::Role>(value);
        std::vector<grant> grants;
        for (const auto& permission : role.keypermission())
          grants.push_back({permission.permtype(), permission.key(), permission.range_end()});
        state_.set_role(role.name(), std::move(grants));
      } else if (key.starts_with(user_prefix)) {
        const auto record = parse_record<record::UserRecord>(value);
        const auto& stored = record.user();
        state_.set_user(stored.name(), {.password_hash = stored.password(),
                                        .no_password = stored.options().no_password(),
                                        .password_revision = record.password_revision(),
                                        .roles = {stored.roles().begin(), stored.roles().end()}});
      }
      return true;
    });
}

std::optional<auth_update> auth_store::take_update() {
  if (!changed_ && tokens_.empty())
    return std::nullopt;
  if (std::exchange(changed_, false))
    published_ = std::make_shared<const auth_state>(state_);
  return auth_update{published_, std::exchange(tokens_, {})};
}

errc auth_store::apply(const record::AuthCommand& command) {
  using kind = record::AuthCommand;
  switch (command.request_case()) {
  case kind::kEnable:
    return enable();
  case kind::kDisable:
    return disable();
  case kind::kLogin:
    return login(command.login());
  case kind::kUserAdd:
    return add_user(command.user_add());
  case kind::kUserDelete:
    return delete_user(command.user_delete().name());
  case kind::kUserChangePassword:
    return change_password(command.user_change_password());
  case kind::kUserGrantRole:
    return grant_role(command.user_grant_role().user(), command.user_grant_role().role());
  case kind::kUserRevokeRole:
    return revoke_role(command.user_revoke_role().name(), command.user_revoke_role().role());
  case kind::kRoleAdd:
    return add_role(command.role_add().name());
  case kind::kRoleDelete:
    return delete_role(command.role_delete().role());
  case kind::kRoleGrantPermission:
    return grant_permission(command.role_grant_permission());
  case kind::kRoleRevokePermission:
    return revoke_permission(command.role_revoke_permission());
  case kind::REQUEST_NOT_SET:
    break;
  }
  fail_invariant("an auth command holds a known request", std::source_location::current());
}

errc auth_store::enable() {
  if (state_.enabled)
    return errc::none;
  const auto* root = state_.find_user(root_user);
  if (root == nullptr)
    return errc::root_user_missing;
  if (!holds(*root, root_role))
    return errc::root_role_missing;
  state_.enabled = true;
  save_settings();
  return errc::none;
}

errc auth_store::disable() {
  if (!state_.enabled)
    return errc::none;
  state_.enabled = false;
  state_.disabled_revision = state_.revision + 1;
  return finish_change();
}

errc auth_store::login(const record::Login& request) {
  if (!state_.enabled)
    return errc::auth_not_enabled;
  if (state_.find_user(request.user()) == nullptr
      || state_.is_superseded(request.user(), request.auth_revision()))
    return errc::auth_failed;
  if (!request.token_fingerprint().empty())
    tokens_.push_back({request.token_fingerprint(), request.user(), state_.revision});
  return errc::none;
}

errc auth_store::add_user(const etcdserverpb::AuthUserAddRequest& request) {
  if (request.name().empty())
    return errc::user_empty;
  if (state_.find_user(request.name()) != nullptr)
    return errc::user_exists;
  save_user(request.name(), {.password_hash = request.hashedpassword(),
                             .no_password = request.options().no_password(),
                             .password_revision = state_.revision + 1});
  return finish_change();
}

errc auth_store::delete_user(const std::string& name) {
  if (state_.enabled && name == root_user)
    return errc::invalid_auth_management;
  if (state_.find_user(name) == nullptr)
    return errc::user_not_found;
  state_.erase_user(name);
  store_.erase(family::auth, record_key(user_prefix, name));
  return finish_change();
}

errc auth_store::change_password(const etcdserverpb::AuthUserChangePasswordRequest& request) {
  const auto* found = state_.find_user(request.name());
  if (found == nullptr)
    return errc::user_not_found;
  auto changed = *found;
  if (!changed.no_password)
    changed.password_hash = request.hashedpassword();
  changed.password_revision = state_.revision + 1;
  save_user(request.name(), std::move(changed));
  return finish_change();
}

errc auth_store::grant_role(const std::string& name, const std::string& role) {
  const auto* found = state_.find_user(name);
  if (found == nullptr)
    return errc::user_not_found;
  if (role != root_role && state_.find_role(role) == nullptr)
    return errc::role_not_found;
  if (holds(*found, role))
    return errc::none;
  auto changed = *found;
  changed.roles.insert(std::ranges::lower_bound(changed.roles, role), role);
  save_user(name, std::move(changed));
  return finish_change();
}

errc auth_store::revoke_role(const std::string& name, const std::string& role) {
  if (state_.enabled && name == root_user && role == root_role)
    return errc::invalid_auth_management;
  const auto* found = state_.find_user(name);
  if (found == nullptr)
    return errc::user_not_found;
  auto changed = *found;
  if (std::erase(changed.roles, role) == 0)
    return errc::role_not_granted;
  save_user(name, std::move(changed));
  return finish_change();
}

errc auth_store::add_role(const std::string& name) {
  if (name.empty())
    return errc::role_empty;
  if (state_.find_role(name) != nullptr)
    return errc::role_exists;
  save_role(name, {});
  return finish_change();
}

errc auth_store::delete_role(const std::string& name) {
  if (state_.enabled && name == root_role)
    return errc::invalid_auth_management;
  if (state_.find_role(name) == nullptr)
    return errc::role_not_found;
  state_.erase_role(name);
  store_.erase(family::auth, record_key(role_prefix, name));
  for (const auto& holder : state_.holders_of(name)) {
    auto changed = *state_.find_user(holder);
    std::erase(changed.roles, name);
    save_user(holder, std::move(changed));
  }
  return finish_change();
}

errc auth_store::grant_permission(const etcdserverpb::AuthRoleGrantPermissionRequest& request) {
  if (!request.has_perm())
    return errc::permission_not_given;
  const auto& wanted = request.perm();
  if (wanted.key().empty() || mvcc::key_range::of(wanted.key(), wanted.range_end()).empty())
    return errc::invalid_auth_management;
  const auto* role = state_.find_role(request.name());
  if (role == nullptr)
    return errc::role_not_found;
  auto grants = *role;
  const auto same_key = std::ranges::equal_range(grants, wanted.key(), {}, &grant::key);
  const auto is_same = [&](const grant& one) { return one.range_end == wanted.range_end(); };
  const auto found = std::ranges::find_if(same_key, is_same);
  // Below that level, as in etcd, only the first grant with this key can be replaced.
  const bool replaces_all = store_.feature_level() >= grant_replacement_feature_level;
  if (found == same_key.end() || (!replaces_all && found != same_key.begin())) {
    grants.insert(same_key.end(), grant{wanted.permtype(), wanted.key(), wanted.range_end()});
  } else {
    found->type = wanted.permtype();
    if (replaces_all)
      grants.erase(std::remove_if(found + 1, same_key.end(), is_same), same_key.end());
  }
  save_role(request.name(), std::move(grants));
  return finish_change();
}

errc auth_store::revoke_permission(const etcdserverpb::AuthRoleRevokePermissionRequest& request) {
  const auto* role = state_.find_role(request.role());
  if (role == nullptr)
    return errc::role_not_found;
  auto grants = *role;
  const auto revoked = std::erase_if(grants, [&](const grant& one) {
    return one.key == request.key() && one.range_end == request.range_end();
  });
  if (revoked == 0)
    return errc::permission_not_granted;
  save_role(request.role(), std::move(grants));
  return finish_change();
}

void auth_store::save_user(const std::string& name, user value) {
  record::UserRecord record;
  record.set_password_revision(value.password_revision);
  auto& stored = *record.mutable_user();
  stored.set_name(name);
  stored.set_password(value.password_hash);
  stored.mutable_options()->set_no_password(value.no_password);
  stored.mutable_roles()->Add(value.roles.begin(), value.roles.end());
  store_.put(family::auth, record_key(user_prefix, name), record.SerializeAsString());
  state_.set_user(name, std::move(value));
}

void auth_store::save_role(const std::string& name, std::vector<grant> grants) {
  authpb::Role record;
  record.set_name(name);
  for (const auto& [type, key, range_end] : grants) {
    auto& permission = *record.add_keypermission();
    permission.set_permtype(static_cast<authpb::Permission::Type>(type));
    permission.set_key(key);
    permission.set_range_end(range_end);
  }
  store_.put(family::auth, record_key(role_prefix, name), record.SerializeAsString());
  state_.set_role(name, std::move(grants));
}

void auth_store::save_settings() {
  record::AuthSettings record;
  record.set_enabled(state_.enabled);
  record.set_revision(state_.revision);
  record.set_disabled_revision(state_.disabled_revision);
  store_.put(family::auth, settings_key, record.SerializeAsString());
  changed_ = true;
}

errc auth_store::finish_change() {
  ++state_.revision;
  save_settings();
  return errc::none;
}

} // namespace troupe::auth
