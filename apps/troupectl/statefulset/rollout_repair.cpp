#include "apps/troupectl/statefulset/rollout_repair.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace troupe::ctl {

rollout_repair::rollout_repair(member_set objects, std::size_t max_pods,
                               std::chrono::nanoseconds timeout)
    : objects_(std::move(objects)), max_pods_(max_pods), timeout_(timeout) {}

std::string rollout_repair::step() try {
  auto earlier = std::exchange(stuck_since_, {});
  const auto revision = objects_.rollout_revision();
  std::vector<member_pod> pods(revision.empty() ? 0 : max_pods_);
  for (std::size_t ordinal = 0; ordinal < pods.size(); ++ordinal)
    pods[ordinal] = objects_.pod(ordinal);
  // An unready member may recover by itself. It is not traded for a revision that cannot start.
  const bool revision_starts = std::ranges::none_of(pods, [&](const member_pod& pod) {
    return !pod.ready && (pod.terminating || (pod.revision == revision && !pod.running));
  });
  if (!revision_starts)
    return {};
  const auto now = std::chrono::steady_clock::now();
  for (auto ordinal = pods.size(); ordinal-- > 0;) {
    const auto& pod = pods[ordinal];
    if (pod.uid.empty() || pod.ready || pod.revision == revision)
      continue;
    const auto since = stuck_since_[pod.uid] = earlier.try_emplace(pod.uid, now).first->second;
    if (now - since >= timeout_) {
      objects_.api().delete_pod(objects_.pod_name(ordinal), pod.uid);
      return "deleted " + objects_.pod_name(ordinal) + ": it is unready, and of an old revision";
    }
  }
  return {};
} catch (const std::runtime_error& failure) {
  return std::string{"cannot replace unready pods of an old revision: "} + failure.what();
}

} // namespace troupe::ctl
