#include "storage/auth/range_union.hpp"

#include <cstddef>
#include <utility>

namespace troupe::auth {

namespace {

range_union::shared_set merge_sets(const std::vector<range_union::shared_set>& sets) {
  if (sets.size() == 1)
    return sets.front();
  std::vector<mvcc::key_range> all;
  for (const auto& each : sets)
    all.append_range(each->ranges());
  return std::make_shared<const range_set>(std::move(all));
}

} // namespace

range_union::range_union(const std::vector<shared_set>& sets) {
  constexpr std::size_t max_copied_ranges = 8;
  std::vector<shared_set> small;
  for (const auto& each : sets)
    if (const auto size = each->ranges().size(); size > 0)
      (size > max_copied_ranges ? parts_ : small).push_back(each);
  if (!small.empty())
    parts_.push_back(merge_sets(small));
}

const mvcc::key_range* range_union::first_from(std::string_view key) const {
  const mvcc::key_range* first = nullptr;
  for (const auto& each : parts_)
    if (const auto* own = each->first_from(key);
        own != nullptr && (first == nullptr || own->begin < first->begin))
      first = own;
  return first;
}

bool range_union::contains(std::string_view key) const {
  const auto* found = first_from(key);
  return found != nullptr && found->begin <= key;
}

bool range_union::covers(const mvcc::key_range& range) const {
  for (std::string_view next = range.begin;;) {
    const auto* found = first_from(next);
    if (found == nullptr || next < found->begin)
      return false;
    if (!found->end || (range.end && *range.end <= *found->end))
      return true;
    next = *found->end;
  }
}

bool range_union::overlaps(const mvcc::key_range& range) const {
  const auto* found = first_from(range.begin);
  return found != nullptr && (!range.end || found->begin < *range.end);
}

range_union::shared_set range_union::as_set() const {
  return merge_sets(parts_);
}

} // namespace troupe::auth
