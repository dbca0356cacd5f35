#pragma once

#include "messages/membership.hpp"
#include "messages/rpc.hpp"

#include <cstdint>

namespace troupe {

/// A call of troupepb.Diagnostics that the service has admitted.
struct diagnostics_call {
  enum class access : std::uint8_t {
    full,
    /// See `ClusterStatus.restricted`.
    restricted,
    /// This member's state may predate AuthEnable: restricted, unless the leader has auth off.
    unverified,
  };

  call_id call;
  rpc_method method = rpc_method::diagnostics_status;
  access granted = access::full;
  members_applied members = {};
  /// The caller may see the names of keys.
  bool is_root = false;
};

} // namespace troupe
