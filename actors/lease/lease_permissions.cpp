#include "actors/lease/lease_permissions.hpp"

#include <optional>
#include <string>

namespace troupe::lease {

bool may_access_all_leases(const auth::auth_state& state, const caller& sender,
                           auth::access wanted) {
  // No key is empty, so the smallest is a zero byte.
  static const mvcc::key_range all_keys{std::string(1, '\0'), std::nullopt};
  return state.permissions_of(sender).unrestricted
           ? state.check_identity(sender) == errc::none
           : state.check_range(sender, wanted, all_keys) == errc::none;
}

} // namespace troupe::lease
