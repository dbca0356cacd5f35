#pragma once

#include "messages/ids.hpp"
#include "storage/auth/auth_state.hpp"
#include "storage/engine/engine.hpp"
#include "storage/mvcc/lease_key.hpp"

#include <string>
#include <string_view>

namespace troupe::auth {

/// Returns whether `granted` covers every key that is attached to `lease`. It seeks once per
/// granted range that holds such a key, however many keys it has or once had.
/// @param view a `storage::read_view` or an `mvcc::store`.
template <class View>
bool allows_lease(const permissions& granted, access wanted, const View& view, lease_id lease) {
  if (granted.unrestricted)
    return true;
  const auto& ranges = wanted == access::read ? granted.readable : granted.writable;
  const auto end = mvcc::attachments_of(lease).end.value();
  auto from = mvcc::attachment_key(lease, std::string(1, '\0')); // no key is empty
  while (const auto position = view.seek(storage::family::lease, from, end)) {
    const std::string key{mvcc::attached_key(*position)};
    const auto* next = ranges.first_from(key);
    if (next != nullptr && next->begin <= key) {
      from = next->end ? mvcc::attachment_key(lease, *next->end) : end;
      continue;
    }
    // The position is not granted, but may be that of a deleted key.
    from = next == nullptr ? end : mvcc::attachment_key(lease, next->begin);
    bool has_key = false;
    view.visit(storage::family::lease, *position, from, [&](std::string_view, std::string_view) {
      has_key = true;
      return false;
    });
    if (has_key)
      return false;
  }
  return true;
}

/// Returns none, or why the caller may not access the keys of `lease`. As in etcd, a JWT of an
/// older auth revision fails only where a key is checked: not for root, and not for a lease without
/// keys.
template <class View>
errc check_lease(const auth_state& state, const caller& sender, access wanted, const View& view,
                 lease_id lease) {
  const auto& granted = state.permissions_of(sender);
  if (const auto error = state.check_identity(sender); error != errc::none || granted.unrestricted)
    return error;
  if (const auto error = state.check_key_caller(sender); error != errc::none) {
    const bool has_keys = !allows_lease(permissions{}, wanted, view, lease);
    return has_keys ? error : errc::none;
  }
  return allows_lease(granted, wanted, view, lease) ? errc::none : errc::permission_denied;
}

} // namespace troupe::auth
