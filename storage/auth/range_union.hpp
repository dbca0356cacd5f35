#pragma once

#include "storage/auth/range_set.hpp"

#include <memory>
#include <string_view>
#include <vector>

namespace troupe::auth {

/// The union of several range sets, such as those of a user's roles. It shares the large sets with
/// other unions, and merges the small ones so that a lookup searches few sets.
class range_union {
public:
  using shared_set = std::shared_ptr<const range_set>;

  range_union() = default;
  explicit range_union(const std::vector<shared_set>& sets);

  /// Returns a range that contains `key`, or else the next one, or null. It may overlap others.
  const mvcc::key_range* first_from(std::string_view key) const;

  bool contains(std::string_view key) const;

  /// Returns whether it contains every key of `range`. An empty range counts as its `begin`.
  bool covers(const mvcc::key_range& range) const;

  /// @pre `range` is not empty.
  bool overlaps(const mvcc::key_range& range) const;

  /// Copies the ranges unless they are one set already. Never null.
  shared_set as_set() const;

private:
  std::vector<shared_set> parts_;
};

} // namespace troupe::auth
