#pragma once

#include "messages/errc.hpp"
#include "messages/health.hpp"
#include "messages/rpc.hpp"

namespace troupe::watch {

/// Whether the client of a new watch stream can still try another endpoint.
inline bool has_untried_endpoint(const call_event& opening) {
  return opening.metadata && opening.metadata->resends_refused_calls
         && !opening.metadata->has_returned;
}

/// Returns the error that ends a watch stream on a member with this health, or errc::none. clientv3
/// resumes silently after `not_serving`, but `require_leader` asks to be notified of a partition.
inline errc refusal_for(const member_health& health, bool require_leader) {
  if (health.serving)
    return errc::none;
  return require_leader && health.cause == health_cause::replication_stalled ? errc::no_leader
                                                                             : errc::not_serving;
}

} // namespace troupe::watch
