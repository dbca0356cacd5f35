#pragma once

#include "messages/errc.hpp"
#include "messages/health.hpp"

namespace troupe::watch {

/// Returns the error that ends a watch stream on a member with this health, or errc::none. clientv3
/// resumes silently after `not_serving`, but `require_leader` asks to be notified of a partition.
inline errc refusal_for(const member_health& health, bool require_leader) {
  if (health.serving)
    return errc::none;
  return require_leader && health.cause == health_cause::replication_stalled ? errc::no_leader
                                                                             : errc::not_serving;
}

} // namespace troupe::watch
