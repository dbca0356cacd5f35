#pragma once

#include "storage/mvcc/key_range.hpp"

namespace troupe::watch {

/// A value for `WatchCreateRequest.filters` that etcd ignores; see `watch_interest::crosses_skips`.
inline constexpr int no_skips_filter = 50000;

/// What a watcher wants to hear of.
struct watch_interest {
  mvcc::key_range keys;
  bool puts = true;
  bool deletions = true;
  /// Events come with the key as it was before.
  bool previous = false;
  /// If false, the history before the last recovery counts as compacted. A relay needs that: it
  /// cannot tell skipped revisions from those without events in its ranges.
  bool crosses_skips = true;

  friend bool operator==(const watch_interest&, const watch_interest&) = default;
};

} // namespace troupe::watch
