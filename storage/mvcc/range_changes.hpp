#pragma once

#include "storage/mvcc/key_range.hpp"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace troupe::storage {
class read_view;
} // namespace troupe::storage

namespace troupe::mvcc {

/// The revisions that changed a key range, according to the versions and tombstones of its keys.
struct range_changes {
  /// Reads the versions of `keys` that were written from revision `first` to `last`. Gives up after
  /// `max_work`. Changes at or below the compaction revision may be missing.
  static range_changes read(const storage::read_view& view, const key_range& keys,
                            std::int64_t first, std::int64_t last, std::size_t max_work);

  /// Returns the first revision from `from` on that may have changed the range.
  /// @pre from >= first.
  std::int64_t next(std::int64_t from) const;

  /// If false, the range has too many keys or versions, and a search that starts in [first, last]
  /// is likely to give up again.
  bool is_complete = false;
  /// The revisions that the result covers. `first` can be lower than was asked for.
  std::int64_t first = 0;
  std::int64_t last = 0;
  /// Ascending.
  std::vector<std::int64_t> revisions = {};
  /// The cost of the search, in small versions read.
  std::size_t work = 0;
};

} // namespace troupe::mvcc
