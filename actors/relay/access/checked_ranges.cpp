#include "actors/relay/access/checked_ranges.hpp"

#include "storage/mvcc/key_range.hpp"

#include <iterator>

namespace troupe::relays {

bool range_order::operator()(const mvcc::key_range& x, const mvcc::key_range& y) const {
  if (const auto order = x.begin.compare(y.begin); order != 0)
    return order < 0;
  return y.end && (!x.end || *x.end > *y.end);
}

mvcc::key_range range_of_prefix(const std::string& prefix) {
  // Requests cannot name the empty key.
  return mvcc::key_range::of(prefix.empty() ? std::string(1, '\0') : prefix,
                             mvcc::prefix_end(prefix));
}

void checked_ranges::add(const mvcc::key_range& range) {
  if (!is_covered(range))
    all_.insert(range);
}

void checked_ranges::add_cover(const mvcc::key_range& cover) {
  if (is_covered(cover))
    return;
  for (auto* ranges : {&all_, &covers_}) {
    auto next = ranges->lower_bound(cover);
    while (next != ranges->end() && cover.contains(next->begin))
      next = cover.covers(*next) ? ranges->erase(next) : std::next(next);
    ranges->insert(cover);
  }
}

void checked_ranges::remove(const mvcc::key_range& range) {
  if (!covers_.contains(range))
    all_.erase(range);
}

bool checked_ranges::remove_cover(const mvcc::key_range& cover) {
  return covers_.erase(cover) > 0 && all_.erase(cover) > 0;
}

bool checked_ranges::is_covered(const mvcc::key_range& range) const {
  const auto after = covers_.upper_bound(range);
  return after != covers_.begin() && std::prev(after)->covers(range);
}

} // namespace troupe::relays
