#pragma once

#include "storage/mvcc/key_range.hpp"

#include <cstddef>
#include <set>
#include <string>

namespace troupe::relays {

/// Orders ranges by their first key, and a range before those that it contains.
struct range_order {
  bool operator()(const mvcc::key_range& x, const mvcc::key_range& y) const;
};

using ordered_ranges = std::set<mvcc::key_range, range_order>;

/// Returns the range of all keys with `prefix`.
mvcc::key_range range_of_prefix(const std::string& prefix);

/// The ranges that a token may read and that each recheck asks about. Some of them are covers: key
/// prefixes that stand for all ranges within them.
class checked_ranges {
public:
  /// Adds `range`, unless a cover contains it.
  void add(const mvcc::key_range& range);

  /// Adds a cover in place of the ranges and covers within it.
  void add_cover(const mvcc::key_range& cover);

  /// Removes `range`, unless it is a cover.
  void remove(const mvcc::key_range& range);

  /// Returns false if `cover` is not a cover.
  bool remove_cover(const mvcc::key_range& cover);

  bool is_covered(const mvcc::key_range& range) const;

  /// Returns the number of ranges that are not covers.
  std::size_t uncovered() const {
    return all_.size() - covers_.size();
  }

  /// Includes the covers.
  const ordered_ranges& all() const {
    return all_;
  }

  const ordered_ranges& covers() const {
    return covers_;
  }

private:
  ordered_ranges all_;
  /// Disjoint, because of two prefixes that overlap one contains the other.
  ordered_ranges covers_;
};

} // namespace troupe::relays
