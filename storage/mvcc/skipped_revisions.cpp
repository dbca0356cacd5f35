#include "storage/mvcc/skipped_revisions.hpp"

#include "messages/feature_commands.hpp"
#include "storage/engine/engine.hpp"
#include "storage/storage_error.hpp"

#include <ranges>

namespace troupe::mvcc {

skipped_revisions skipped_revisions::decode(std::string_view record) {
  constexpr std::size_t range_bytes = 2 * sizeof(std::int64_t);
  skipped_revisions result;
  for (; !record.empty(); record.remove_prefix(range_bytes)) {
    const auto next = record.size() < range_bytes
                        ? range{}
                        : range{static_cast<std::int64_t>(number_at(record, 0)),
                                static_cast<std::int64_t>(number_at(record, 1))};
    if (next.after < result.last_resumed() || next.resumed <= next.after)
      throw storage::storage_error{errc::data_damaged, "cannot decode the skipped revisions"};
    result.ranges_.push_back(next);
  }
  return result;
}

skipped_revisions skipped_revisions::read(const storage::read_view& view) {
  std::string record;
  return view.get(storage::family::meta, skipped_key, record) ? decode(record)
                                                              : skipped_revisions{};
}

std::string skipped_revisions::encode() const {
  std::string record;
  for (const auto [after, resumed] : ranges_)
    for (const auto number : {after, resumed})
      append_number(record, static_cast<std::uint64_t>(number));
  return record;
}

std::int64_t skipped_revisions::next_with_events(std::int64_t at) const {
  for (const auto [after, resumed] : ranges_)
    if (after < at && at <= resumed)
      at = resumed + 1;
  return at;
}

std::int64_t skipped_revisions::last_with_events(std::int64_t at) const {
  for (const auto [after, resumed] : std::views::reverse(ranges_))
    if (after < at && at <= resumed)
      at = after;
  return at;
}

} // namespace troupe::mvcc
