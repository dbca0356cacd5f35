#include "apps/troupectl/authors/changed_keys.hpp"

#include "apps/troupectl/authors/log_pages.hpp"
#include "apps/troupectl/command_line/exit.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace troupe::ctl {

namespace {

struct too_many_changes : std::exception {};

/// Unlike the log, this fails for a compacted revision, and if the user may not read all keys.
pb::RangeResponse count_keys(client& server, const paged_range& range, std::int64_t revision) {
  pb::RangeRequest request;
  request.set_key(range.key);
  request.set_range_end(range.end);
  request.set_revision(revision);
  request.set_count_only(true);
  return server.call(request);
}

} // namespace

paged_range limit_to_changed_keys(client& server, paged_range range, std::int64_t other) {
  // Listing a key costs about as much as this many events of the log, and a single read this many
  // listed keys.
  constexpr std::int64_t events_per_key = 10;
  constexpr std::int64_t keys_per_read = 8;
  const auto at_other = count_keys(server, range, other);
  const auto own = count_keys(server, range, range.revision);
  if (range.revision <= 0)
    range.revision = own.header().revision();
  const auto count = std::max(own.count(), at_other.count());
  const auto [first, last] = std::minmax(other, range.revision);
  if (first <= 0 || last - first >= count * events_per_key)
    return range;
  std::set<std::string> keys;
  try {
    const auto end = for_each_log_entry(server, range, first + 1, last, false, [&](auto& entry) {
      for (auto& change : *entry.mutable_changes())
        keys.insert(std::move(*change.mutable_key()));
      if (std::ssize(keys) > count / keys_per_read)
        throw too_many_changes{};
    });
    if (end.compact_revision() <= first)
      range.only = std::make_shared<std::vector<std::string>>(std::from_range, keys);
  } catch (const too_many_changes&) {
    return range;
  } catch (const command_failed& error) {
    if (error.code != exit_bad_feature)
      throw;
  }
  return range;
}

} // namespace troupe::ctl
