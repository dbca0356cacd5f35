#pragma once

#include "storage/auth/range_set.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace troupe::relays {

/// The key ranges that a relay watches upstream. Duplicate, nested and adjacent prefixes are
/// merged, so every range that the relay serves lies within one upstream watch. Never empty.
class prefix_set : public auth::range_set {
public:
  /// No prefix, or an empty one, means all keys.
  explicit prefix_set(const std::vector<std::string>& prefixes) : range_set(to_ranges(prefixes)) {}

  /// Returns the position in `ranges()` of the range that contains all of `keys`, if there is one.
  std::optional<std::size_t> index_of(const mvcc::key_range& keys) const {
    if (!covers(keys))
      return std::nullopt;
    return static_cast<std::size_t>(find(keys.begin) - ranges().data());
  }

private:
  static std::vector<mvcc::key_range> to_ranges(const std::vector<std::string>& prefixes) {
    std::vector<mvcc::key_range> result(std::max<std::size_t>(prefixes.size(), 1));
    std::ranges::transform(prefixes, result.begin(), &mvcc::key_range::with_prefix);
    return result;
  }
};

} // namespace troupe::relays
