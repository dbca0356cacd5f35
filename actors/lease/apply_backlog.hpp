#pragma once

#include "actors/lease/committed_changes.hpp"
#include "storage/auth/auth_state.hpp"

#include <deque>
#include <map>
#include <optional>
#include <ranges>
#include <utility>
#include <vector>

namespace troupe::lease {

/// Indexes the changes that are committed but not applied, so that a renewal waits only for those
/// that concern it. Raft's limit on unapplied entries bounds it. Pure.
class apply_backlog {
public:
  void add(const committed_changes& committed);

  /// Drops the applied changes. Appends the leases of the grants and ends among them to `settled`.
  void on_applied(entry_id upto, std::vector<lease_id>& settled);

  entry_id committed() const {
    return committed_;
  }

  entry_id applied() const {
    return applied_;
  }

  /// Returns the lease's first change of this kind, or null if there is none up to `upto`.
  const pending_change* first(lease_id lease, pending_change::type kind, log_index upto) const;

  /// Returns the seconds of the lease's last unapplied checkpoint, which are 0 for a reset.
  std::optional<std::int64_t> last_checkpoint(lease_id lease, log_index granted_at) const;

  /// Returns the last entry that may take away the caller's permission to renew, or 0.
  /// @param state at least as new as `applied()`.
  log_index last_permission_change(const auth::auth_state& state, const caller& sender,
                                   lease_id lease) const;

private:
  using key = std::pair<lease_id, pending_change::type>;

  auto changes_of(lease_id lease, pending_change::type kind) const {
    const auto [begin, end] = changes_.equal_range({lease, kind});
    return std::ranges::subrange{begin, end};
  }

  /// Changes with equal keys are in log order.
  std::multimap<key, pending_change> changes_;
  std::deque<key> log_order_;
  entry_id committed_;
  entry_id applied_;
};

} // namespace troupe::lease
