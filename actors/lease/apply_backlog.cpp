#include "actors/lease/apply_backlog.hpp"

#include <algorithm>

namespace troupe::lease {

void apply_backlog::add(const committed_changes& committed) {
  for (const auto& change : committed.changes)
    changes_.emplace(log_order_.emplace_back(change.lease, change.kind), change);
  committed_ = std::max(committed_, committed.upto);
}

void apply_backlog::on_applied(entry_id upto, std::vector<lease_id>& settled) {
  applied_ = upto;
  committed_ = std::max(committed_, upto);
  for (; !log_order_.empty(); log_order_.pop_front()) {
    const auto oldest = changes_.lower_bound(log_order_.front());
    const auto& change = oldest->second;
    if (change.index > upto.index)
      return;
    if (change.kind == pending_change::type::grant || change.kind == pending_change::type::end)
      settled.push_back(change.lease);
    changes_.erase(oldest);
  }
}

const pending_change* apply_backlog::first(lease_id lease, pending_change::type kind,
                                           log_index upto) const {
  const auto found = changes_of(lease, kind);
  return found.empty() || found.front().second.index > upto ? nullptr : &found.front().second;
}

std::optional<std::int64_t> apply_backlog::last_checkpoint(lease_id lease,
                                                           log_index granted_at) const {
  std::optional<std::int64_t> last;
  for (const auto& [_, change] : changes_of(lease, pending_change::type::checkpoint))
    if (change.granted_at == granted_at)
      last = change.seconds;
  return last;
}

log_index apply_backlog::last_permission_change(const auth::auth_state& state, const caller& sender,
                                                lease_id lease) const {
  using type = pending_change::type;
  if (changes_.empty() || sender.proven_by == caller::proof::trusted)
    return {};
  // While auth is off the caller has no roles by which to judge the entries after AuthEnable.
  if (!state.enabled)
    return changes_of({}, type::auth_enable).empty() ? log_index{} : committed_.index;
  log_index last;
  for (const auto& [_, change] : changes_of({}, type::user))
    if (change.name == sender.user)
      last = change.index;
  const auto& granted = state.permissions_of(sender);
  if (granted.unrestricted)
    return last;
  if (const auto* user = state.find_user(sender.user))
    for (const auto& [_, change] : changes_of({}, type::role))
      if (std::ranges::binary_search(user->roles, change.name))
        last = std::max(last, change.index);
  // After one of those changes, `granted` may no longer cover the key.
  for (const auto& [_, change] : changes_of(lease, type::attachment))
    if (last != log_index{} || !granted.allow(auth::access::write, change.name))
      last = std::max(last, change.index);
  return last;
}

} // namespace troupe::lease
