#pragma once

#include "storage/mvcc/key_range.hpp"

#include <span>
#include <string_view>
#include <vector>

namespace troupe::auth {

/// A union of key ranges.
class range_set {
public:
  range_set() = default;

  /// Merges ranges that overlap or touch, and drops empty ones.
  explicit range_set(std::vector<mvcc::key_range> ranges);

  /// Returns whether the set contains every key of `range`. An empty range counts as its `begin`.
  bool covers(const mvcc::key_range& range) const;

  bool contains(std::string_view key) const;

  /// Returns the range of the set that contains `key`, or null.
  const mvcc::key_range* find(std::string_view key) const;

  /// The same, or else the next range.
  const mvcc::key_range* first_from(std::string_view key) const;

  /// Returns the ranges of the set that share a key with `range`, ascending and not clipped.
  std::span<const mvcc::key_range> overlapping(const mvcc::key_range& range) const;

  /// Ascending, with a gap between any two.
  const std::vector<mvcc::key_range>& ranges() const {
    return ranges_;
  }

private:
  std::vector<mvcc::key_range> ranges_;
};

} // namespace troupe::auth
