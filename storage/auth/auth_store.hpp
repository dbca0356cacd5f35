#pragma once

#include "messages/auth.hpp"
#include "messages/errc.hpp"
#include "messages/proto/auth_record.pb.h"
#include "storage/auth/auth_state.hpp"
#include "storage/mvcc/store.hpp"

#include <optional>
#include <string>
#include <vector>

namespace troupe::auth {

/// Applies auth commands to the store's `auth` family, and keeps all of that family in memory as an
/// `auth_state`. Deterministic. For the store's writer thread only.
class auth_store {
public:
  /// Loads the state. @param store outlives this, and has no other writer of its `auth` family.
  explicit auth_store(mvcc::store& store);

  /// The state as of the store's open batch.
  const auth_state& state() const {
    return state_;
  }

  /// The state as of the last `take_update`.
  const auth_state_ptr& published() const {
    return published_;
  }

  /// Executes a command, without checking its caller. A command that fails changes nothing.
  errc apply(const record::AuthCommand& command);

  /// Returns the changes and logins since the last call, if there were any.
  std::optional<auth_update> take_update();

private:
  void load();
  errc enable();
  errc disable();
  errc login(const record::Login& request);
  errc add_user(const etcdserverpb::AuthUserAddRequest& request);
  errc delete_user(const std::string& name);
  errc change_password(const etcdserverpb::AuthUserChangePasswordRequest& request);
  errc grant_role(const std::string& name, const std::string& role);
  errc revoke_role(const std::string& name, const std::string& role);
  errc add_role(const std::string& name);
  errc delete_role(const std::string& name);
  errc grant_permission(const etcdserverpb::AuthRoleGrantPermissionRequest& request);
  errc revoke_permission(const etcdserverpb::AuthRoleRevokePermissionRequest& request);

  void save_user(const std::string& name, user value);
  void save_role(const std::string& name, std::vector<grant> grants);
  void save_settings();
  /// Increments the auth revision. @returns errc::none.
  errc finish_change();

  mvcc::store& store_;
  auth_state state_;
  auth_state_ptr published_;
  bool changed_ = false;
  std::vector<issued_token> tokens_;
};

} // namespace troupe::auth
