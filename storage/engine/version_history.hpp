#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

namespace troupe::storage {

/// Scans all versions of the family `data`, which is far cheaper than reading each at its revision.
/// The `read_view` of every engine also implements this.
class version_history {
public:
  virtual ~version_history() = default;

  /// @param at the revision of the version; may be 0 if that is at or below the floor.
  /// @param value none for a deletion.
  using version_visitor = std::function<void(std::string_view key, std::int64_t at,
                                             std::optional<std::string_view> value)>;

  /// Visits the keys in ascending order, and the versions of each key from the newest down.
  /// Versions that the floor hides are included until a compaction removes them.
  virtual void visit_all_versions(const version_visitor& visitor) const = 0;
};

} // namespace troupe::storage
