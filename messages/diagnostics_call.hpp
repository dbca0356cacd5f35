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
  /// Only with full access. Null for an anonymous caller.
  caller_ptr sender = nullptr;
};

} // namespace troupe
