#pragma once

#include "messages/ids.hpp"
#include "storage/mvcc/skipped_revisions.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace troupe::mvcc {

/// Detects gaps in a scan of the event history. Every revision from 2 on has at least one event,
/// and its sub-revisions count up from 0. The exceptions are `skipped_revisions`, and the
/// compaction revision itself: a restore with a raised revision leaves it empty.
class event_sequence {
public:
  /// @param first the revision at which the scan starts; at least `compacted`.
  event_sequence(std::int64_t first, std::int64_t compacted, skipped_revisions skipped = {})
      : skipped_(std::move(skipped)),
        expected_(skipped_.next_with_events(std::max<std::int64_t>({first, compacted + 1, 2}))) {}

  /// Takes the next event of the scan. @returns false if an event before it is missing.
  bool accept(revision at) {
    const bool same = at.main == last_.main;
    if (at.sub != (same ? last_.sub + 1 : 0) || at.main > expected_)
      return false;
    last_ = at;
    expected_ = std::max(expected_, skipped_.next_with_events(at.main + 1));
    return true;
  }

  /// True if no revision up to and including `last` is missing.
  bool complete_through(std::int64_t last) const {
    return expected_ > last;
  }

  /// The first revision of which no event was seen yet.
  std::int64_t expected() const {
    return expected_;
  }

private:
  skipped_revisions skipped_;
  std::int64_t expected_;
  revision last_{0, 0};
};

} // namespace troupe::mvcc
