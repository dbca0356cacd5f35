#include "storage/mvcc/scan_cache.hpp"

#include <iterator>
#include <utility>

namespace troupe::mvcc {

namespace {

/// The approximate size of a map node, without its strings' content.
constexpr std::size_t scan_node_bytes = 192;

} // namespace

errc scan_cache::visit(const key_range& range, std::int64_t at, const visitor& show,
                       const scanner& scan) {
  if (range.empty() || range.single() || ++scans_ <= limits_.uncached_scans)
    return scan(range, show);
  if (bytes_ >= limits_.bytes) {
    revisions_.clear();
    bytes_ = 0;
  }
  auto& cached = revisions_[at];
  bool more = true;
  const visitor show_next = [&](const key_value_view& kv) { return more = show(kv); };
  for (auto part = range;; part = {*part.end, range.end}) {
    const auto next = cached.ranges.upper_bound(part.begin);
    const auto* end = next == cached.ranges.begin() ? nullptr : &std::prev(next)->second;
    if (end != nullptr && (!*end || part.begin < **end)) {
      if (*end && part.contains(**end))
        part.end = *end;
      cached.replay(part, show_next);
    } else {
      if (next != cached.ranges.end() && part.contains(next->first))
        part.end = next->first;
      if (const auto error = fill(cached, part, show_next, scan); error != errc::none)
        return error;
    }
    if (!more || part.end == range.end)
      return errc::none;
  }
}

errc scan_cache::fill(revision_keys& cached, const key_range& part, const visitor& show,
                      const scanner& scan) {
  if (bytes_ >= limits_.bytes)
    return scan(part, show);
  const auto cover = [&](key_range scanned) {
    if (scanned.empty())
      return;
    bytes_ += scan_node_bytes + scanned.begin.size() + (scanned.end ? scanned.end->size() : 0);
    cached.add_range(std::move(scanned));
  };
  auto covered = part;
  const auto after = cached.live.lower_bound(part.begin);
  const auto error = scan(part, [&](const key_value_view& kv) {
    const bool more = show(kv);
    if (bytes_ >= limits_.bytes)
      return more;
    if (kv.value.size() > limits_.value_bytes) {
      cover({std::exchange(covered.begin, std::string{kv.key} + '\0'), std::string{kv.key}});
    } else {
      cached.live.emplace_hint(
        after, kv.key,
        key_value{
          {}, std::string{kv.value}, kv.create_revision, kv.mod_revision, kv.version, kv.lease});
      bytes_ += scan_node_bytes + kv.key.size() + kv.value.size();
    }
    if (!more || bytes_ >= limits_.bytes)
      covered.end = std::string{kv.key} + '\0';
    return more;
  });
  if (error == errc::none)
    cover(std::move(covered));
  return error;
}

void scan_cache::revision_keys::replay(const key_range& part, const visitor& show) const {
  const auto end = part.end ? live.lower_bound(*part.end) : live.end();
  for (auto each = live.lower_bound(part.begin); each != end; ++each) {
    auto kv = each->second.view();
    kv.key = each->first;
    if (!show(kv))
      return;
  }
}

void scan_cache::revision_keys::add_range(key_range part) {
  auto next = ranges.upper_bound(part.begin);
  if (next != ranges.end() && next->first == part.end) {
    part.end = std::move(next->second);
    next = ranges.erase(next);
  }
  if (next != ranges.begin() && std::prev(next)->second == part.begin)
    std::prev(next)->second = std::move(part.end);
  else
    ranges.emplace_hint(next, std::move(part.begin), std::move(part.end));
}

} // namespace troupe::mvcc
