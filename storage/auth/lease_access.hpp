#pragma once

#include "messages/ids.hpp"
#include "storage/auth/auth_state.hpp"
#include "storage/engine/engine.hpp"
#include "storage/mvcc/lease_key.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace troupe::auth {

/// Returns whether `granted` covers every key that is attached to `lease`. It seeks once per
/// granted range that holds such a key, however many keys there are.
/// @param view a `storage::read_view` or an `mvcc::store`.
template <class View>
bool allows_lease(const permissions& granted, access wanted, const View& view, lease_id lease) {
  if (granted.unrestricted)
    return true;
  const auto& ranges = wanted == access::read ? granted.readable : granted.writable;
  const auto attachments = mvcc::attachments_of(lease);
  auto from = attachments.begin;
  for (;;) {
    std::optional<std::string> key;
    view.visit(storage::family::lease, from, attachments.end,
               [&key](std::string_view attachment, std::string_view) {
                 key = mvcc::attached_key(attachment);
                 return false;
               });
    if (!key)
      return true;
    const auto* range = ranges.find(*key);
    if (range == nullptr || !range->end)
      return range != nullptr;
    from = mvcc::attachment_key(lease, *range->end);
  }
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
