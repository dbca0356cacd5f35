#include "storage/requests/usage_query.hpp"

#include "storage/mvcc/record.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

namespace troupe::read {

namespace {

/// A scan cannot resume between two versions of one key. After every so many of them, it may be
/// suspended with its iterator open.
constexpr std::uint64_t versions_per_pause = 1024;

void add_usage(key_usage& sum, const key_usage& part) {
  sum.live += part.live;
  sum.history += part.history;
}

void set_usage(troupepb::UsageEntry& entry, const key_usage& usage) {
  entry.set_keys(static_cast<std::int64_t>(usage.live.count));
  entry.set_live_bytes(static_cast<std::int64_t>(usage.live.bytes));
  entry.set_history_versions(static_cast<std::int64_t>(usage.history.count));
  entry.set_history_bytes(static_cast<std::int64_t>(usage.history.bytes));
}

} // namespace

key_usage version_classifier::add(std::string_view key, std::int64_t at,
                                  std::optional<std::string_view> record) {
  const auto bytes = key.size() + (record ? mvcc::decode_version(key, *record).value_bytes() : 0);
  // The newest version comes first, so the previous one replaced this one.
  const auto obsolete_at = record ? previous_at_ : at;
  const bool is_live = record && is_new_key(key);
  previous_key_ = key;
  previous_at_ = at;
  return is_live ? key_usage{.live = {1, bytes}}
                 : key_usage{.history = {obsolete_at > compacted_ ? 1U : 0U, bytes}};
}

usage_ranking::usage_ranking(const troupepb::UsageRequest& request)
    : depth_(request.depth() == 0 ? 16 : std::min(request.depth(), 16U)),
      limit_(request.limit() == 0 ? 20 : std::min(request.limit(), 10'000U)),
      open_{node{.name_length = request.prefix().size()}} {}

void usage_ranking::add(std::string_view key, const key_usage& usage) {
  if (key != key_)
    move_to(key);
  add_usage(open_.back().usage, usage);
}

void usage_ranking::move_to(std::string_view key) {
  const auto contains_key = [&](const node& open) {
    return open.folder && key.starts_with(std::string_view{key_}.substr(0, open.name_length));
  };
  while (open_.size() > 1 && !contains_key(open_.back()))
    close_last();
  key_ = key;
  while (open_.size() <= depth_ && open_.back().folder) {
    const auto slash = key.find('/', open_.back().name_length);
    const bool folder = slash != std::string_view::npos;
    open_.push_back({.name_length = folder ? slash + 1 : key.size(), .folder = folder});
  }
}

void usage_ranking::close_last() {
  const auto closed = open_.back();
  open_.pop_back();
  ++open_.back().children;
  add_usage(open_.back().usage, closed.usage);
  // A folder would only repeat the figures of its single child.
  if (closed.children != 1)
    rank(closed);
}

void usage_ranking::rank(const node& closed) {
  const auto bytes =
    static_cast<std::int64_t>(closed.usage.live.bytes + closed.usage.history.bytes);
  if (bytes <= dropped_bytes_)
    return;
  largest_.emplace(std::pair{-bytes, key_.substr(0, closed.name_length)}, closed);
  name_bytes_ += closed.name_length;
  while (largest_.size() > limit_ || name_bytes_ > max_name_bytes) {
    const auto smallest = std::prev(largest_.end());
    dropped_bytes_ = -smallest->first.first;
    name_bytes_ -= smallest->second.name_length;
    largest_.erase(smallest);
  }
}

void usage_ranking::finish(troupepb::UsageResponse& response) {
  while (open_.size() > 1)
    close_last();
  for (const auto& [order, kept] : largest_) {
    auto& entry = *response.add_entries();
    entry.set_key(order.second);
    entry.set_folder(kept.folder);
    set_usage(entry, kept.usage);
  }
  response.set_more(dropped_bytes_ > 0);
  set_usage(*response.mutable_total(), open_.front().usage);
}

troupepb::UsageResponse measure_usage(const storage::read_view& view, std::int64_t compacted,
                                      const auth::range_set& readable,
                                      const troupepb::UsageRequest& request,
                                      mvcc::scan_meter& meter) {
  troupepb::UsageResponse response;
  usage_ranking ranking{request};
  version_classifier versions{compacted};
  std::uint64_t versions_of_key = 0;
  std::optional<std::string> rest;
  const auto add = [&](std::string_view key, std::int64_t at,
                       std::optional<std::string_view> record) {
    if (versions.is_new_key(key)) {
      versions_of_key = 0;
      if (meter.is_pause_due()) {
        rest = key;
        return false;
      }
    }
    const auto usage = versions.add(key, at, record);
    const auto bytes = usage.live.bytes + usage.history.bytes;
    if (usage.live.count + usage.history.count > 0)
      ranking.add(key, usage);
    else
      response.set_compacted_bytes(response.compacted_bytes() + static_cast<std::int64_t>(bytes));
    meter.count(key.size() + record.value_or("").size());
    if (++versions_of_key % versions_per_pause == 0)
      meter.pause_if_due();
    return true;
  };
  const auto wanted = mvcc::key_range::with_prefix(request.prefix());
  for (const auto& granted : readable.overlapping(wanted)) {
    const auto range = intersection_of(granted, wanted);
    for (rest = range.begin; rest; meter.pause_if_due())
      view.heads().visit_all_versions(*std::exchange(rest, std::nullopt), range.end,
                                      /*fill_cache=*/false, add);
  }
  ranking.finish(response);
  return response;
}

troupepb::DatabaseUsage database_usage(const storage::engine_sizes& sizes,
                                       std::int64_t quota_bytes) {
  using storage::family;
  const auto bytes_of = [&](family which) {
    return static_cast<std::int64_t>(sizes.on_disk_by_family.at(storage::index(which)));
  };
  troupepb::DatabaseUsage usage;
  usage.set_quota_bytes(quota_bytes);
  usage.set_total_bytes(static_cast<std::int64_t>(sizes.total()));
  usage.set_key_bytes(bytes_of(family::data));
  usage.set_event_bytes(bytes_of(family::events));
  usage.set_lease_bytes(bytes_of(family::lease));
  usage.set_v2_bytes(bytes_of(family::v2));
  usage.set_other_bytes(static_cast<std::int64_t>(sizes.on_disk) - usage.key_bytes()
                        - usage.event_bytes() - usage.lease_bytes() - usage.v2_bytes());
  usage.set_memtable_bytes(static_cast<std::int64_t>(sizes.unflushed));
  return usage;
}

} // namespace troupe::read
