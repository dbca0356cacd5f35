#pragma once

#include "apps/troupectl/statefulset/kubernetes_api.hpp"

#include <cstddef>
#include <optional>
#include <set>
#include <string>

namespace troupe::ctl {

/// The members of a cluster, by the ordinals of their pods.
struct member_ordinals {
  std::set<std::size_t> voters;
  std::set<std::size_t> learners;

  bool contains(std::size_t ordinal) const {
    return voters.contains(ordinal) || learners.contains(ordinal);
  }
};

struct member_pod {
  /// Empty if the pod does not exist or has no address yet.
  std::string ip;
  bool terminating = false;
  /// Empty if the pod does not exist.
  std::string uid;
  /// The StatefulSet's revision from which the pod was created.
  std::string revision;
  /// The member's process runs.
  bool running = false;
  /// The pod's Ready condition.
  bool ready = false;
};

/// The Kubernetes objects of one cluster: a StatefulSet, its pods, and the ConfigMap
/// NAME-bootstrap. The ConfigMap records that the cluster was founded, and lets pods read the
/// membership without a login. All methods throw as `kubernetes_api` does.
class member_set {
public:
  member_set(kubernetes_api api, std::string name, std::size_t founding_pods);

  const kubernetes_api& api() const {
    return api_;
  }

  /// The pods with a lower ordinal found the cluster, and are never removed from it.
  std::size_t founding_pods() const {
    return founding_pods_;
  }

  /// Returns the replica count, but at least `founding_pods`. Returns nothing if the whole cluster
  /// is to stop, because the StatefulSet is scaled to 0, or it or its namespace is deleted.
  std::optional<std::size_t> wanted_size() const;

  /// Returns the revision that Kubernetes is rolling out to all pods. Returns an empty string if
  /// the rollout has ended, or is held back by a partition or the strategy OnDelete.
  std::string rollout_revision() const;

  member_pod pod(std::size_t ordinal) const;

  std::string pod_name(std::size_t ordinal) const;

  /// Empty until the cluster is founded.
  member_ordinals recorded_members() const;

  /// Writes the ConfigMap if it differs. The chart compares `first_peer_url` with its own.
  void record(const member_ordinals& members, const std::string& first_peer_url) const;

private:
  nlohmann::json recorded_data() const;

  kubernetes_api api_;
  std::string name_;
  std::size_t founding_pods_;
};

} // namespace troupe::ctl
