#include "storage/mvcc/range_changes.hpp"

#include "storage/engine/engine.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

namespace troupe::mvcc {

range_changes range_changes::read(const storage::read_view& view, const key_range& keys,
                                  std::int64_t first, std::int64_t last, std::size_t max_work) {
  constexpr std::size_t seek_work = 8;
  constexpr std::size_t value_bytes_per_work = 2048;
  range_changes result{.is_complete = true, .last = last};
  std::optional<std::string> rest = keys.begin;
  // The key whose older versions are being skipped, and the work spent on them.
  std::string skipped_key;
  std::size_t skipped_work = 0;
  const auto visit = [&](std::string_view key, std::int64_t at,
                         std::optional<std::string_view> value) {
    if (result.work >= max_work)
      return result.is_complete = false;
    const auto work = 1 + (value.value_or("").size() / value_bytes_per_work);
    result.work += work;
    if (at >= first) {
      if (at <= last)
        result.revisions.push_back(at);
      return true;
    }
    result.first = std::max(result.first, at + 1);
    if (keys.single())
      return false;
    skipped_work = work + (key == skipped_key ? skipped_work : 0);
    skipped_key = key;
    if (skipped_work >= seek_work)
      rest = skipped_key + '\0';
    return !rest;
  };
  for (; rest; result.work += seek_work)
    view.visit_all_versions(*std::exchange(rest, std::nullopt), keys.end, /*fill_cache=*/true,
                            visit);
  std::ranges::sort(result.revisions);
  if (result.is_complete)
    return result;
  return {.last = result.revisions.empty() ? last : result.revisions.back(), .work = result.work};
}

std::int64_t range_changes::next(std::int64_t from) const {
  if (!is_complete)
    return from;
  const auto found = std::ranges::lower_bound(revisions, from);
  return found != revisions.end() ? *found : std::max(from, last + 1);
}

} // namespace troupe::mvcc
