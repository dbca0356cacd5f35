#include "actors/lease/lease_permissions.hpp"

#include "storage/auth/lease_access.hpp"

#include <optional>
#include <string>

namespace troupe::lease {

// As in etcd, a JWT of an older auth revision fails only where a key is checked against ranges: not
// for root, and not for a lease without keys.

bool may_access_all_leases(const auth::auth_state& state, const caller& sender,
                           auth::access wanted) {
  // No key is empty, so the smallest is a zero byte.
  static const mvcc::key_range all_keys{std::string(1, '\0'), std::nullopt};
  return state.permissions_of(sender).unrestricted
           ? state.check_identity(sender) == errc::none
           : state.check_range(sender, wanted, all_keys) == errc::none;
}

errc check_lease(const auth::auth_state& state, const caller& sender, auth::access wanted,
                 const storage::read_view& view, lease_id lease) {
  const auto& granted = state.permissions_of(sender);
  if (const auto error = state.check_identity(sender); error != errc::none || granted.unrestricted)
    return error;
  if (const auto error = state.check_key_caller(sender); error != errc::none) {
    const bool has_keys = !auth::allows_lease(auth::permissions{}, wanted, view, lease);
    return has_keys ? error : errc::none;
  }
  return auth::allows_lease(granted, wanted, view, lease) ? errc::none : errc::permission_denied;
}

} // namespace troupe::lease
