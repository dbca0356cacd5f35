#include "actors/relay/feed/prefix_set.hpp"

#include "storage/mvcc/key_range.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::relays {

prefix_set::prefix_set(std::vector<std::string> prefixes) {
  if (prefixes.empty())
    prefixes.emplace_back();
  std::ranges::sort(prefixes);
  for (const auto& prefix : prefixes) {
    auto next = mvcc::key_range::with_prefix(prefix);
    auto* last = ranges_.empty() ? nullptr : &ranges_.back();
    if (last == nullptr || (last->end && *last->end < next.begin))
      ranges_.push_back(std::move(next));
    else if (last->end && (!next.end || *last->end < *next.end))
      last->end = std::move(next.end);
  }
}

std::optional<std::size_t> prefix_set::index_of(const mvcc::key_range& keys) const {
  const auto after = std::ranges::upper_bound(ranges_, keys.begin, {}, &mvcc::key_range::begin);
  if (after == ranges_.begin())
    return std::nullopt;
  const auto found = std::prev(after);
  if (found->end && (!keys.end || *found->end < *keys.end))
    return std::nullopt;
  return static_cast<std::size_t>(found - ranges_.begin());
}

} // namespace troupe::relays
