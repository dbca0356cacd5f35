#include "storage/auth/range_set.hpp"

#include <algorithm>
#include <utility>

namespace troupe::auth {

range_set::range_set(std::vector<mvcc::key_range> ranges) {
  std::erase_if(ranges, [](const mvcc::key_range& range) { return range.empty(); });
  std::ranges::sort(ranges, {}, &mvcc::key_range::begin);
  for (auto& next : ranges) {
    if (ranges_.empty() || (ranges_.back().end && *ranges_.back().end < next.begin)) {
      ranges_.push_back(std::move(next));
      continue;
    }
    auto& end = ranges_.back().end;
    if (end && (!next.end || *next.end > *end))
      end = std::move(next.end);
  }
}

const mvcc::key_range* range_set::find(std::string_view key) const {
  const auto* found = first_from(key);
  return found != nullptr && found->begin <= key ? found : nullptr;
}

const mvcc::key_range* range_set::first_from(std::string_view key) const {
  const auto found = std::ranges::partition_point(
    ranges_, [&](const auto& own) { return own.end && *own.end <= key; });
  return found != ranges_.end() ? &*found : nullptr;
}

std::span<const mvcc::key_range> range_set::overlapping(const mvcc::key_range& range) const {
  if (range.empty())
    return {};
  const auto first = std::partition_point(ranges_.begin(), ranges_.end(), [&](const auto& own) {
    return own.end && *own.end <= range.begin;
  });
  const auto last = std::partition_point(
    first, ranges_.end(), [&](const auto& own) { return !range.end || own.begin < *range.end; });
  return {first, last};
}

bool range_set::contains(std::string_view key) const {
  return find(key) != nullptr;
}

bool range_set::covers(const mvcc::key_range& range) const {
  const auto* granted = find(range.begin);
  return granted != nullptr && (!granted->end || (range.end && *range.end <= *granted->end));
}

} // namespace troupe::auth
