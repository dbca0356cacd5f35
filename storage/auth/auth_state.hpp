#pragma once

#include "messages/auth.hpp"
#include "messages/errc.hpp"
#include "storage/auth/range_union.hpp"
#include "storage/auth/shared_map.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace troupe::auth {

inline constexpr std::string_view root_user = "root";
inline constexpr std::string_view root_role = "root";
/// Grants access to all of the v2 API.
inline constexpr std::string_view v2_role = "v2";

enum class access : std::uint8_t { read, write };

/// The keys that a caller may read and write.
struct permissions {
  /// Root, a trusted caller, or any caller while auth is off.
  bool unrestricted = false;
  range_union readable;
  range_union writable;

  range_union::shared_set readable_keys() const;

  bool allow(access wanted, const mvcc::key_range& range) const {
    return unrestricted || (wanted == access::read ? readable : writable).covers(range);
  }

  bool allow(access wanted, std::string_view key) const {
    return unrestricted || (wanted == access::read ? readable : writable).contains(key);
  }
};

/// One grant of a role, as the client sent it.
struct grant {
  /// An authpb.Permission.Type. An unknown number grants nothing.
  int type = 0;
  std::string key;
  std::string range_end;
};

struct user {
  /// A bcrypt hash. If it is empty, no password matches.
  std::string password_hash;
  /// The user was added for certificate authentication alone.
  bool no_password = false;
  /// The auth revision at which the user was added or its password last changed.
  std::uint64_t password_revision = 0;
  /// Sorted.
  std::vector<std::string> roles;
  /// The union of the grants of `roles`. Users with the same roles may share it.
  std::shared_ptr<const permissions> granted;
};

/// Users, roles and permissions as of one log entry, and the checks of a caller against them. Pure,
/// and immutable once it is shared. Copies share their users and roles.
class auth_state {
public:
  /// Checks that the caller has proven a name, which need not be that of a user.
  /// @returns none, user_empty, invalid_auth_token or auth_old_revision.
  errc check_identity(const caller& sender) const;

  /// Checks that the caller has the role `root`.
  errc check_root(const caller& sender) const;

  /// Checks that the caller has the role `root` or `v2`.
  errc check_v2(const caller& sender) const;

  /// Checks that the caller may be judged by `permissions_of`: `check_identity`, and that a JWT is
  /// of the current revision.
  errc check_key_caller(const caller& sender) const;

  /// `check_key_caller`, then that the caller's permissions cover `range`.
  errc check_range(const caller& sender, access wanted, const mvcc::key_range& range) const;

  /// Returns what the caller's user may access now, whether or not its token is still valid. An
  /// unknown user may access nothing. The reference is valid as long as this state.
  const permissions& permissions_of(const caller& sender) const;

  /// Returns null if there is no such user.
  const user* find_user(std::string_view name) const;

  /// Returns the grants of a role, or null if there is no such role.
  const std::vector<grant>* find_role(std::string_view name) const;

  /// Returns the names of the users that hold `role`, in order.
  std::vector<std::string> holders_of(const std::string& role) const;

  /// Returns the first ten roles that have grants of different types for one range. The earlier
  /// grant was meant to be replaced, and still counts.
  std::vector<std::string> roles_with_conflicting_grants() const;

  /// Returns whether a token that was issued to `name` at auth revision `issued` has since been
  /// invalidated by a new password, by a new user of that name, or by disabling auth.
  bool is_superseded(std::string_view name, std::uint64_t issued) const;

  /// Adds or replaces a user, and computes its `granted` from the current roles.
  void set_user(const std::string& name, user value);

  /// @pre the user exists.
  void erase_user(const std::string& name);

  /// Adds or replaces a role, and updates the users that hold it.
  void set_role(const std::string& name, std::vector<grant> grants);

  /// The caller then takes the role from its holders.
  void erase_role(const std::string& name);

  bool enabled = false;
  std::uint64_t revision = 1;
  /// The auth revision at which auth was last disabled.
  std::uint64_t disabled_revision = 0;
  shared_map<std::shared_ptr<const user>> users;
  /// The grants of each role, sorted by key.
  shared_map<std::shared_ptr<const std::vector<grant>>> roles;

private:
  bool is_exempt(const caller& sender) const {
    return !enabled || sender.proven_by == caller::proof::trusted;
  }

  std::shared_ptr<const permissions> grants_of(const std::vector<std::string>& held) const;

  /// The readable and the writable ranges of each role.
  shared_map<std::pair<range_union::shared_set, range_union::shared_set>> role_ranges_;
  /// Has one key for each role of each user.
  shared_map<std::monostate> holders_;
  /// The last user that was set since a role changed. The next one may share its permissions.
  std::shared_ptr<const user> last_set_;
};

using auth_state_ptr = std::shared_ptr<const auth_state>;

} // namespace troupe::auth
