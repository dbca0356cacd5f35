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

} // namespace troupe::auth
