#pragma once

#include "messages/proto/keys.pb.h"

#include <algorithm>
#include <cstdint>
#include <string_view>

/// The states of a folder with a quota, and the thresholds between them.
namespace troupe::quota {

using folder_state = troupepb::QuotaUsage::State;

/// A LIMITED folder takes this many updates of each key, and each may grow it by this much. That
/// is enough for Kubernetes to delete an object. Both are part of feature level 9.
inline constexpr std::int64_t max_limited_updates = 6;
inline constexpr std::int64_t max_limited_growth_bytes = 4096;

/// A LIMITED folder closes at this multiple of its margin's end, which bounds those updates.
inline constexpr std::int64_t closing_factor = max_limited_updates + 2;

/// The leader's decision on a folder.
struct verdict {
  folder_state state = troupepb::QuotaUsage::OPEN;
  /// The size at which a FULL folder becomes LIMITED; 0 until it is at its byte limit. It is
  /// stored, because a margin that began anew after each restart would bound nothing.
  std::int64_t margin_end_bytes = 0;

  bool operator==(const verdict&) const = default;
};

struct applied_verdict : verdict {
  /// The revision after which the updates in a LIMITED folder are counted.
  std::int64_t revision = 0;
};

/// The margin starts from the live bytes if those exceed the limit: no compaction removes them.
constexpr std::int64_t margin_end(std::int64_t max_bytes, std::int64_t live_bytes) {
  return std::max(max_bytes, live_bytes) + (max_bytes / 4);
}

/// Orders the states by how much they refuse.
constexpr int strictness(folder_state state) {
  return state == troupepb::QuotaUsage::CLOSED ? troupepb::QuotaUsage::LIMITED + 1 : state;
}

/// Completes "the folder refuses". @pre the state is not OPEN.
constexpr std::string_view refused_puts(folder_state state) {
  if (state == troupepb::QuotaUsage::LIMITED)
    return "new keys and most updates";
  return state == troupepb::QuotaUsage::FULL ? "new keys" : "all puts";
}

} // namespace troupe::quota
