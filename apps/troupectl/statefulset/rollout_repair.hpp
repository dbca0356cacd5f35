#pragma once

#include "apps/troupectl/statefulset/member_set.hpp"

#include <chrono>
#include <map>
#include <string>

namespace troupe::ctl {

/// Deletes pods that stay unready on an outdated revision, so that they get the current one.
/// Kubernetes updates the next pod only when the last one is ready, and that needs a quorum.
class rollout_repair {
public:
  /// Looks at the first `max_pods` pods. A pod must qualify for `timeout` without interruption.
  rollout_repair(member_set objects, std::size_t max_pods, std::chrono::nanoseconds timeout);

  /// Deletes at most one pod. Returns what it did or why it failed, or an empty string.
  std::string step();

private:
  member_set objects_;
  std::size_t max_pods_;
  std::chrono::nanoseconds timeout_;
  /// When each pod that qualified at the last step first did, by its UID.
  std::map<std::string, std::chrono::steady_clock::time_point> stuck_since_;
};

} // namespace troupe::ctl
