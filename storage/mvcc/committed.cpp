#include "storage/mvcc/committed.hpp"

#include "storage/mvcc/event_sequence.hpp"
#include "storage/mvcc/record.hpp"

#include <string>
#include <utility>

namespace troupe::mvcc {

namespace {

using found_t = storage::read_view::found;

errc to_errc(found_t result) {
  return result == found_t::below_floor ? errc::compacted : errc::none;
}

std::optional<std::string_view> end_of(const key_range& range) {
  return range.end ? std::optional<std::string_view>{*range.end} : std::nullopt;
}

} // namespace

errc committed::get(std::string_view key, std::int64_t at, std::optional<key_value>& found) const {
  found.reset();
  std::string value;
  const auto result = view_.get_version(key, at, value);
  if (meter_ != nullptr)
    meter_->add(key.size() + value.size());
  if (result == found_t::yes)
    found = to_key_value(key, std::move(value));
  return to_errc(result);
}

std::optional<errc> committed::get_cached(std::string_view key, std::int64_t at,
                                          std::size_t max_bytes,
                                          std::optional<key_value>& found) const {
  found.reset();
  std::string value;
  const auto result = view_.get_cached_version(key, at, max_bytes, value);
  if (!result)
    return std::nullopt;
  if (meter_ != nullptr)
    meter_->add(key.size() + value.size());
  if (*result == found_t::yes)
    found = to_key_value(key, std::move(value));
  return to_errc(*result);
}

errc committed::scan(const key_range& range, std::int64_t at, scan_fields fields,
                     const key_visitor& show) const {
  if (range.single()) {
    const bool needs_value = fields == scan_fields::all;
    std::string record;
    const auto result = (needs_value ? view_ : view_.heads()).get_version(range.begin, at, record);
    if (meter_ != nullptr)
      meter_->add(range.begin.size() + record.size());
    if (result == found_t::yes) {
      const auto kv = decode_version(range.begin, record);
      show(needs_value ? kv : kv.without_value());
    }
    return to_errc(result);
  }
  if (at < engine_.floor())
    return errc::compacted;
  return range_scan{view_, ranges_, at, fields, show, meter_}.run(range);
}

errc committed::visit_keys(const key_range& range, std::int64_t at,
                           const std::function<bool(std::string_view)>& show) const {
  return to_errc(view_.heads().visit_uncached(
    range.begin, end_of(range), at,
    [&](std::string_view key, std::string_view) { return show(key); }));
}

errc committed::count(const key_range& range, std::int64_t at, std::int64_t& keys) const {
  keys = 0;
  if (range.empty())
    return errc::none;
  if (range.single())
    return walk(range, at, keys);
  const auto inner = counts_.count(range, at);
  if (!inner)
    return count_unindexed(range, at, keys);
  if (const auto result = walk({range.begin, inner->begin}, at, keys); result != errc::none)
    return result;
  if (inner->end)
    if (const auto result = walk({*inner->end, range.end}, at, keys); result != errc::none)
      return result;
  keys += inner->keys;
  return errc::none;
}

errc committed::count_unindexed(const key_range& range, std::int64_t at, std::int64_t& keys) const {
  // A smaller range is cheap to read again.
  constexpr std::int64_t min_kept_keys = 256;
  if (at < engine_.floor())
    return errc::compacted;
  const auto earlier = counts_.recall_count(range, at);
  const auto reverted = earlier ? std::nullopt : count_by_events(range, at);
  keys = reverted.value_or(0);
  const auto error = reverted
                       ? errc::none
                       : walk(earlier ? key_range{earlier->begin, range.begin} : range, at, keys);
  if (earlier)
    keys = earlier->keys - keys;
  if (error == errc::none && keys > min_kept_keys)
    counts_.remember_count(at, {keys, range.begin, range.end});
  return error;
}

std::optional<std::int64_t> committed::count_by_events(const key_range& range,
                                                       std::int64_t at) const {
  const auto later = counts_.horizon();
  const auto inner = later > at ? counts_.count(range, later) : std::nullopt;
  if (!inner || later - at > inner->keys)
    return std::nullopt;
  auto keys = inner->keys;
  auto events_left = inner->keys;
  event_sequence sequence{at + 1, 0};
  const key_range counted{inner->begin, inner->end};
  std::optional<std::string> rest{event_key{{at + 1, 0}}.view()};
  const auto revert = [&](std::string_view position, std::string_view record) {
    if (meter_ != nullptr && meter_->is_pause_due()) {
      rest = position;
      return false;
    }
    if (meter_ != nullptr)
      meter_->count(record.size());
    if (const auto event = decode_event(record); counted.contains(event.key))
      keys += int{event.kind == event_record::type::deletion}
              - int{event.kind == event_record::type::create};
    // A compaction may have removed events.
    events_left = sequence.accept(decode_event_key(position)) ? events_left - 1 : 0;
    return events_left > 0;
  };
  while (rest) {
    if (meter_ != nullptr)
      meter_->pause_if_due();
    view_.visit(storage::family::events, *std::exchange(rest, std::nullopt),
                event_key{{later + 1, 0}}.view(), revert);
  }
  // After a pause, a compaction may have removed the rest of the last revision too.
  std::string first;
  const bool is_complete =
    events_left > 0 && sequence.complete_through(later)
    && view_.get(storage::family::events, event_key{{later, 0}}.view(), first);
  if (!is_complete || walk({range.begin, inner->begin}, at, keys) != errc::none
      || (inner->end && walk({*inner->end, range.end}, at, keys) != errc::none))
    return std::nullopt;
  return keys;
}

errc committed::walk(const key_range& range, std::int64_t at, std::int64_t& keys) const {
  if (range.empty())
    return errc::none;
  return scan(range, at, scan_fields::key, [&](const key_value_view&) {
    ++keys;
    return true;
  });
}

} // namespace troupe::mvcc
