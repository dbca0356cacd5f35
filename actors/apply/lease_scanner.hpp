#pragma once

#include "actors/apply/apply_core.hpp"
#include "actors/lease/committed_changes.hpp"

#include <span>

namespace troupe::apply {

/// Finds what committed entries may do to leases, and to the permission to renew them, without the
/// store. It parses puts and transactions only while auth is on. Pure.
class lease_scanner {
public:
  /// @param entries follow those of the previous call, and `core` has not applied them.
  lease::committed_changes scan(std::span<const entry> entries, const apply_core& core);

private:
  void scan_command(const entry& next, const apply_core& core, lease::committed_changes& out);
  /// Returns whether the store accepts a grant that follows the scanned entries, if its id is free.
  /// @param sender null if the entry names no caller.
  bool admits_grant(const caller* sender, const apply_core& core) const;

  entry_id scanned_;
  /// The last entries that may change the alarms and the auth state.
  log_index last_alarm_;
  log_index last_auth_;
};

} // namespace troupe::apply
