#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::storage {
class read_view;
} // namespace troupe::storage

namespace troupe::mvcc {

/// The record of the family `meta` that holds a `skipped_revisions`.
inline constexpr std::string_view skipped_key = "skipped";

/// The ranges of revisions that recoveries have skipped, because a discarded history may have used
/// them. A range lies between two readable revisions with the same keys. The later of these has no
/// events.
class skipped_revisions {
public:
  /// Excludes both ends.
  struct range {
    std::int64_t after = 0;
    std::int64_t resumed = 0;
  };

  /// These two throw storage_error data_damaged.
  static skipped_revisions decode(std::string_view record);
  static skipped_revisions read(const storage::read_view& view);

  std::string encode() const;

  /// @pre the range lies above all others.
  void add(range added) {
    ranges_.push_back(added);
  }

  /// Returns the first revision from `at` on that is not skipped.
  std::int64_t next_readable(std::int64_t at) const {
    for (const auto [after, resumed] : ranges_)
      if (after < at && at < resumed)
        return resumed;
    return at;
  }

  /// Returns the first revision from `at` on that has events, or will have.
  std::int64_t next_with_events(std::int64_t at) const;

  /// Returns the last such revision up to `at`.
  std::int64_t last_with_events(std::int64_t at) const;

  /// The revision at which the last recovery resumed; 0 if there is none.
  std::int64_t last_resumed() const {
    return ranges_.empty() ? 0 : ranges_.back().resumed;
  }

  /// Ascending.
  const std::vector<range>& ranges() const {
    return ranges_;
  }

private:
  std::vector<range> ranges_;
};

} // namespace troupe::mvcc
