#include "storage/mvcc/range_scan.hpp"

#include <span>
#include <string>
#include <utility>
#include <vector>

namespace troupe::mvcc {

namespace {

/// A long scan passes its keys to the cache in portions of this size.
constexpr std::size_t bytes_per_load = std::size_t{256} << 10;

} // namespace

errc range_scan::run(key_range range) {
  while (!range.empty()) {
    cache_.find(range, at_, part_);
    auto error = errc::none;
    if (part_.state == range_cache::part::cached)
      error = show_cached();
    else if (part_.state == range_cache::part::missing)
      error = scan_and_load({range.begin, part_.end});
    else
      error = scan_history({range.begin, part_.end});
    if (error != errc::none || stopped_ || !part_.end)
      return error;
    range.begin = *part_.end;
  }
  return errc::none;
}

errc range_scan::scan_history(key_range range) {
  const auto history = cache_.history(at_);
  range_scan nested{view_, *history, at_, fields_, show_, meter_};
  nested.key_bytes_ = history_key_bytes_;
  const auto error = nested.run(std::move(range));
  history_key_bytes_ = nested.key_bytes_;
  stopped_ = nested.stopped_;
  return error;
}

errc range_scan::show_cached() {
  const auto is_complete = [this](const cached_key& key) {
    return fields_ == scan_fields::key
           || (key.head.mod_revision <= at_ && (fields_ != scan_fields::all || key.has_value()));
  };
  auto next = part_.keys.begin();
  const auto has_complete = [&] {
    return !stopped_ && next != part_.keys.end() && is_complete(*next);
  };
  const auto show_complete = [&] {
    for (; has_complete() && !is_pause_due(); ++next)
      show(next->view());
  };
  const auto show_complete_and_pause = [&] {
    do {
      show_complete();
      pause_if_due();
    } while (has_complete());
  };
  show_complete_and_pause();
  if (stopped_)
    return errc::none;
  std::vector<std::string_view> incomplete;
  for (const auto& key : part_.keys) {
    key_bytes_ += key.memory_bytes() - key.value_bytes();
    if (!is_complete(key))
      incomplete.push_back(key.key());
  }
  if (incomplete.empty())
    return errc::none;

  storage::version_totals fetched;
  std::vector<cached_key> wanted;
  const auto take = [&](std::string_view key, std::string_view record) {
    const auto kv = decode_version(key, record);
    fetched += {1, record.size()};
    if (fields_ == scan_fields::all && kv.value.size() < part_.wanted_value_bytes
        && next->head.mod_revision <= at_)
      wanted.emplace_back(kv, true);
    show(kv);
    ++next;
    show_complete();
    return !stopped_ && !is_pause_due();
  };
  while (!stopped_ && fetched.count < incomplete.size()) {
    const auto result = view_.visit_known(std::span{incomplete}.subspan(fetched.count), at_,
                                          part_.fill_engine_cache, take);
    if (result == storage::read_view::found::below_floor)
      return errc::compacted;
    if (result == storage::read_view::found::no)
      throw storage::storage_error{errc::data_damaged,
                                   "the database is corrupt: a key created at revision "
                                     + std::to_string(next->head.create_revision)
                                     + " is missing at revision " + std::to_string(at_)};
    show_complete_and_pause();
  }
  if (fields_ == scan_fields::all)
    cache_.record_fetch(incomplete.front(), fetched, std::move(wanted));
  return errc::none;
}

errc range_scan::scan_and_load(key_range gap) {
  std::vector<cached_key> keys;
  auto loaded_bytes = key_bytes_;
  auto begin = gap.begin;
  const auto has_room = [this] { return key_bytes_ < cache_.key_budget_bytes(); };
  const auto load_until = [&](std::optional<std::string> end) {
    auto portion = std::exchange(keys, {});
    if (portion.size() >= part_.min_load_keys)
      cache_.load({begin, std::move(end)}, at_, std::move(portion));
    loaded_bytes = key_bytes_;
  };
  const auto error = scan_engine(gap, [&](std::string_view key, std::string_view record) {
    const auto kv = decode_version(key, record);
    const bool more = show(kv);
    if (!has_room())
      return more;
    key_bytes_ += keys.emplace_back(kv, false).memory_bytes();
    if (!more || !has_room() || key_bytes_ - loaded_bytes >= bytes_per_load) {
      auto end = std::string{key} + '\0';
      load_until(end);
      begin = std::move(end);
    }
    return more;
  });
  if (error == errc::none && !stopped_ && has_room())
    load_until(std::move(gap.end));
  return error;
}

errc range_scan::scan_engine(key_range range, const storage::read_view::shower& take) const {
  for (;;) {
    std::optional<std::string> rest;
    const auto result = view_.visit_versions(range.begin, range.end, at_,
                                             [&](std::string_view key, std::string_view record) {
                                               if (!take(key, record))
                                                 return false;
                                               if (is_pause_due())
                                                 rest = std::string{key} + '\0';
                                               return !rest;
                                             });
    if (result == storage::read_view::found::below_floor)
      return errc::compacted;
    pause_if_due();
    if (!rest)
      return errc::none;
    range.begin = std::move(*rest);
  }
}

bool range_scan::show(const key_value_view& kv) {
  // Always omitted, so that no caller comes to rely on the values that happen to be at hand.
  const auto shown = fields_ == scan_fields::all ? kv : kv.without_value();
  if (meter_ != nullptr)
    meter_->count(shown.key.size() + shown.value.size());
  stopped_ = !show_(shown);
  return !stopped_;
}

bool range_scan::is_pause_due() const {
  return meter_ != nullptr && meter_->is_pause_due();
}

void range_scan::pause_if_due() const {
  if (meter_ != nullptr)
    meter_->pause_if_due();
}

} // namespace troupe::mvcc
