#pragma once

#include "messages/ids.hpp"

#include <cstdint>
#include <map>

namespace troupe {

/// Tells two bootstraps of the same configuration apart, which have equal cluster and member ids.
/// Random, and never shown to clients. 0: not known.
struct bootstrap_id {
  std::uint64_t value = 0;

  explicit operator bool() const {
    return value != 0;
  }

  friend bool operator==(const bootstrap_id&, const bootstrap_id&) = default;
};

/// What a member announces on a peer connection: before its hello, and again when it changes.
struct features_v1 {
  /// The highest cluster feature level that the sender's release supports.
  std::uint32_t supported_level = 0;
  bootstrap_id bootstrap;

  friend bool operator==(const features_v1&, const features_v1&) = default;
};

template <class Inspector>
typename Inspector::result_type inspect(Inspector& f, features_v1& x) {
  return f(x.supported_level, x.bootstrap.value);
}

/// From the peer manager to the applier: the announcements of the peers that are connected now.
struct peer_features {
  std::map<member_id, features_v1> by_member;
};

/// From the applier: the cluster's feature level and bootstrap id as of the applied entries.
struct feature_status {
  std::uint32_t level = 0;
  bootstrap_id bootstrap;
  /// A member that keeps the level below this release's: it is older or not connected. 0: none.
  member_id waiting_for;

  friend bool operator==(const feature_status&, const feature_status&) = default;
};

} // namespace troupe
