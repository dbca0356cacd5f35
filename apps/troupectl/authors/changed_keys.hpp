#pragma once

#include "apps/troupectl/transfer/range_pages.hpp"

#include <cstdint>

namespace troupe::ctl {

/// Returns `range` limited to the keys that were written between its revision and `other`, and with
/// that revision set. Returns it as it is if reading all keys costs less, or the server is etcd.
/// @throws call_failed as a read of the range at either revision would.
paged_range limit_to_changed_keys(client& server, paged_range range, std::int64_t other);

} // namespace troupe::ctl
