#pragma once

#include "messages/ids.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::lease {

/// An effect on renewals that a committed entry may have once it is applied.
struct pending_change {
  enum class type : std::uint8_t {
    grant,
    end, ///< a revocation or an expiry
    checkpoint,
    attachment,
    auth_enable,
    user, ///< the user may lose a permission or its token
    role, ///< the role may lose a permission
  };

  type kind = type::grant;
  log_index index;
  /// 0 for the auth changes.
  lease_id lease;
  /// Of a grant: the TTL, or 0 if an alarm or a permission check may refuse it. Of a checkpoint:
  /// the remaining TTL, or 0 for a reset.
  std::int64_t seconds = 0;
  /// Of a checkpoint: the grant that it refers to.
  log_index granted_at;
  /// The attached key, the user or the role.
  std::string name;
};

/// From the applier to the lease manager, before it applies the entries.
struct committed_changes {
  /// In log order.
  std::vector<pending_change> changes;
  /// The counters of the manager's own checkpoint proposals among the entries.
  std::vector<std::uint64_t> checkpoint_proposals;
  /// This message and the earlier ones cover all unapplied entries up to here.
  entry_id upto;
};

} // namespace troupe::lease
