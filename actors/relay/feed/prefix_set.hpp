#pragma once

#include "storage/mvcc/key_range.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace troupe::relays {

/// The key ranges that a relay watches upstream. Duplicate, nested and adjacent prefixes are
/// merged, so every range that the relay serves lies within one upstream watch. Immutable.
class prefix_set {
public:
  /// No prefix, or an empty one, means all keys.
  explicit prefix_set(std::vector<std::string> prefixes);

  /// Returns the position in `ranges()` of the range that contains all of `keys`, if there is one.
  std::optional<std::size_t> index_of(const mvcc::key_range& keys) const;

  bool covers(const mvcc::key_range& keys) const {
    return index_of(keys).has_value();
  }

  /// Not empty, sorted and disjoint.
  const std::vector<mvcc::key_range>& ranges() const {
    return ranges_;
  }

private:
  std::vector<mvcc::key_range> ranges_;
};

} // namespace troupe::relays
