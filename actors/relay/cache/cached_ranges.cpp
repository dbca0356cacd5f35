#include "actors/relay/cache/cached_ranges.hpp"

#include "actors/relay/feed/upstream_events.hpp"

#include <algorithm>
#include <chrono>

namespace troupe::relays {

namespace {

constexpr std::size_t max_running_loads = 4;
constexpr std::size_t max_failed_loads = 64;
constexpr std::chrono::seconds failed_load_delay{1};
constexpr std::chrono::minutes oversized_load_delay{1};

/// History lasts for one to two of these, so that clients can page at a revision.
constexpr std::chrono::minutes cache_sweep_interval{1};

/// Frees unused ranges, and limits the damage if the upstream ever omits an event.
constexpr std::chrono::minutes cached_range_lifetime{10};

/// A load evicts no range that was read this recently. Otherwise ranges that do not fit together
/// would be loaded in turns.
constexpr std::chrono::seconds recent_use{10};

bool have_common_keys(const mvcc::key_range& a, const mvcc::key_range& b) {
  return a.contains(b.begin) || b.contains(a.begin);
}

} // namespace

std::size_t cached_ranges::cached_range::bytes() const {
  return 1024 + 2 * keys.begin.size() + (keys.end ? keys.end->size() : 0) + copy->bytes();
}

cached_ranges::cached_ranges(const cache_config& config)
    : max_bytes_(config.max_bytes), counters_(config.counters) {}

cached_ranges::range_map::const_iterator cached_ranges::first_after(std::string_view key) const {
  const auto next = ranges_.upper_bound(key);
  const bool is_inside = next != ranges_.begin() && std::prev(next)->second.keys.contains(key);
  return is_inside ? std::prev(next) : next;
}

mvcc::key_range cached_ranges::with_overlapping(mvcc::key_range keys) const {
  if (const auto first = first_after(keys.begin); first != ranges_.end())
    keys.begin = std::min(keys.begin, first->first);
  if (keys.end)
    if (const auto last = first_after(*keys.end); last != ranges_.end() && last->first < *keys.end)
      keys.end = last->second.keys.end;
  return keys;
}

const clients::range_copy* cached_ranges::find(const mvcc::key_range& keys, time_point used_at) {
  const auto found = first_after(keys.begin);
  if (found == ranges_.end() || !found->second.keys.covers(keys))
    return nullptr;
  auto& range = ranges_.at(found->first);
  range.last_used = std::max(range.last_used, used_at);
  range.copy->advance(revision_);
  return range.copy.get();
}

std::optional<std::uint64_t> cached_ranges::load_of(const mvcc::key_range& keys) const {
  const auto wanted = with_overlapping(keys);
  for (const auto& [id, load] : loads_)
    if (have_common_keys(load.keys, wanted))
      return id;
  return std::nullopt;
}

// A range with the same end is probably the next page of the one that failed.
bool cached_ranges::may_load(const mvcc::key_range& keys) const {
  const auto wanted = with_overlapping(keys);
  return failed_.size() < max_failed_loads
         && std::ranges::none_of(
           failed_,
           [&](const auto& x) { return wanted.covers(x.first) || wanted.end == x.first.end; });
}

bool cached_ranges::has_free_load() const {
  return loads_.size() < max_running_loads;
}

std::uint64_t cached_ranges::start_load(const mvcc::key_range& keys, std::int64_t limit,
                                        cache_calls& out) {
  auto wanted = with_overlapping(keys);
  kv::range range{wanted.begin};
  range.keys.range_end = wanted.end.value_or(std::string(1, '\0'));
  running_load load{std::move(wanted), clients::range_pager{range}, revision_};
  auto request = clients::generated<etcdserverpb::RangeRequest>(load.pager.request());
  if (limit > 0)
    request.set_limit(std::min(limit, request.limit()));
  counters_->loads.add();
  loads_.emplace(++last_load_, std::move(load));
  out.pages.push_back({last_load_, std::move(request)});
  return last_load_;
}

void cached_ranges::on_page(std::uint64_t id, etcdserverpb::RangeResponse* page, time_point now,
                            cache_calls& out) {
  const auto found = loads_.find(id);
  if (found == loads_.end())
    return;
  auto& load = found->second;
  if (page == nullptr || page->header().revision() < load.started_at)
    return abandon(found, now + failed_load_delay);
  load.pager.advance(*page);
  if (!load.copy)
    load.copy = std::make_unique<clients::range_copy>(load.pager.revision());
  const auto before = load.copy->bytes();
  for (auto& kv : *page->mutable_kvs())
    load.copy->load(take_key_value(kv));
  load.loaded_keys += page->kvs_size();
  load.bytes += load.copy->bytes() - before;
  bytes_ += load.copy->bytes() - before;

  const auto expected_bytes = load.copy->bytes() / std::max<std::size_t>(load.loaded_keys, 1)
                              * static_cast<std::size_t>(load.pager.count());
  if (load.bytes > max_bytes_ || expected_bytes > 2 * max_bytes_) {
    counters_->overflows.add();
    return abandon(found, now + oversized_load_delay);
  }
  make_room(now);
  if (!is_loading(id))
    return;
  if (load.pager.done())
    install(found, now);
  else
    out.pages.push_back({id, clients::generated<etcdserverpb::RangeRequest>(load.pager.request())});
}

void cached_ranges::install(load_map::iterator load, time_point now) {
  auto done = std::move(loads_.extract(load).mapped());
  for (auto& event : done.events)
    done.copy->apply(std::move(event));
  for (auto old = first_after(done.keys.begin);
       old != ranges_.end() && have_common_keys(old->second.keys, done.keys);)
    old = drop(old);
  cached_range range{done.keys, std::move(done.copy), now, now};
  bytes_ += range.bytes() - done.bytes;
  ranges_.emplace(done.keys.begin, std::move(range));
  make_room(now);
}

void cached_ranges::abandon(load_map::iterator load, time_point retry_at) {
  failed_.emplace_back(load->second.keys, retry_at);
  bytes_ -= load->second.bytes;
  loads_.erase(load);
}

cached_ranges::range_map::const_iterator cached_ranges::drop(range_map::const_iterator range) {
  bytes_ -= range->second.bytes();
  return ranges_.erase(range);
}

void cached_ranges::compact(cached_range& range, std::int64_t floor) {
  bytes_ -= range.bytes();
  range.copy->compact(floor);
  bytes_ += range.bytes();
}

void cached_ranges::on_events(std::vector<mvcc::event> events, std::int64_t through,
                              time_point now) {
  for (auto& event : events) {
    const auto& key = event.kv.key;
    for (auto& [id, load] : loads_) {
      if (!load.keys.contains(key))
        continue;
      const auto size = clients::range_copy::footprint(key.size() + event.kv.value.size());
      load.events.push_back(event);
      load.bytes += size;
      bytes_ += size;
    }
    if (const auto found = first_after(key); found != ranges_.end() && found->first <= key) {
      bytes_ -= found->second.bytes();
      found->second.copy->apply(std::move(event));
      bytes_ += found->second.bytes();
    }
  }
  revision_ = through;
  make_room(now);
}

// Frees more than is needed, so that the walk over all ranges is rare.
void cached_ranges::make_room(time_point now) {
  if (bytes_ <= max_bytes_)
    return;
  const auto target = max_bytes_ - max_bytes_ / 16;
  std::multimap<time_point, range_map::const_iterator> by_use;
  std::int64_t kept_revisions = 0;
  for (auto next = ranges_.begin(); next != ranges_.end(); ++next) {
    by_use.emplace(next->second.last_used, next);
    kept_revisions = std::max(kept_revisions, revision_ - next->second.copy->compacted());
  }
  while (bytes_ > target && kept_revisions > 0) {
    kept_revisions /= 2;
    for (auto& [begin, range] : ranges_)
      compact(range, revision_ - kept_revisions);
  }
  while (bytes_ > target) {
    counters_->overflows.add();
    const bool has_idle = !by_use.empty() && by_use.begin()->first + recent_use <= now;
    if (!has_idle && !loads_.empty()) {
      abandon(std::ranges::max_element(loads_, {}, [](const auto& x) { return x.second.bytes; }),
              now + oversized_load_delay);
      continue;
    }
    const auto oldest = by_use.extract(by_use.begin()).mapped();
    if (!has_idle && failed_.size() < max_failed_loads)
      failed_.emplace_back(oldest->second.keys, now + oversized_load_delay);
    drop(oldest);
  }
}

void cached_ranges::clear(std::int64_t through) {
  ranges_.clear();
  loads_.clear();
  bytes_ = 0;
  revision_at_sweep_ = revision_ = through;
}

void cached_ranges::on_tick(time_point now) {
  std::erase_if(failed_, [now](const auto& x) { return x.second <= now; });
  if (now < next_sweep_)
    return;
  next_sweep_ = now + cache_sweep_interval;
  for (auto next = ranges_.begin(); next != ranges_.end();) {
    const auto range = next++;
    if (range->second.loaded_at + cached_range_lifetime <= now)
      drop(range);
    else
      compact(range->second, revision_at_sweep_);
  }
  revision_at_sweep_ = revision_;
}

} // namespace troupe::relays
