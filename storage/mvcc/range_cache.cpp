#include "storage/mvcc/range_cache.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::mvcc {

namespace {

// These bound how long the mutex is held.
constexpr std::size_t events_per_lock = 64;
constexpr std::size_t max_recent_log_bytes = std::size_t{4} << 20;
constexpr std::size_t max_deletion_log_bytes = std::size_t{1} << 20;

/// A load may lag by so many changes, and by so many more for each of its keys.
constexpr std::size_t free_replayed_changes = 4096;
constexpr std::size_t replayed_changes_per_key = 64;

/// The cache of an old revision is dropped after so many batches without a read.
constexpr std::size_t max_idle_history_batches = 4096;

/// About how many times larger than this cache a member's block cache is.
constexpr std::uint64_t engine_cache_ratio = 4;

char tag_of(std::string_view key) {
  return static_cast<char>(std::hash<std::string_view>{}(key));
}

auto first_from(std::vector<cached_key>& keys, std::string_view key) {
  return std::ranges::lower_bound(keys, key, {}, &cached_key::key);
}

/// @pre `range` is not empty.
std::span<cached_key> keys_within(std::vector<cached_key>& keys, const key_range& range) {
  return {first_from(keys, range.begin), range.end ? first_from(keys, *range.end) : keys.end()};
}

} // namespace

cached_key* range_cache::page::find(std::string_view key) {
  const auto tag = tag_of(key);
  for (auto i = tags.find(tag); i != std::string::npos; i = tags.find(tag, i + 1))
    if (keys[i].key() == key)
      return &keys[i];
  return nullptr;
}

void range_cache::change_log::append(cached_key change) {
  bytes += change.memory_bytes();
  changes.push_back(std::move(change));
  for (; bytes > max_bytes; changes.pop_front()) {
    bytes -= changes.front().memory_bytes();
    horizon = changes.front().head.mod_revision;
  }
}

/// Returns the position of the first change after revision `at`.
auto range_cache::change_log::after(std::int64_t at) const {
  return std::ranges::partition_point(
    changes, [at](const cached_key& change) { return change.head.mod_revision <= at; });
}

range_cache::range_cache(std::size_t budget_bytes, std::size_t page_keys, std::int64_t revision)
    : budget_bytes_(budget_bytes), value_budget_bytes_(budget_bytes / 4),
      max_value_bytes_(value_budget_bytes_ / page_keys), page_keys_(page_keys),
      recent_{.max_bytes = std::min(budget_bytes / 16, max_recent_log_bytes), .horizon = revision},
      deletions_{.max_bytes = std::min(budget_bytes / 32, max_deletion_log_bytes),
                 .horizon = revision} {}

// Readers may run between two events: to them, these are changes after their revision.
void range_cache::apply(std::span<const event> events,
                        std::span<const std::int64_t> create_revisions) {
  auto create_revision = create_revisions.begin();
  while (!events.empty()) {
    const std::scoped_lock lock{mutex_};
    if (!used_) {
      recent_.horizon = deletions_.horizon = events.back().at.main;
      return;
    }
    if (++batches_since_history_use_ > max_idle_history_batches && history_.use_count() == 1)
      history_.reset();
    const auto some = events.first(std::min(events.size(), events_per_lock));
    for (const auto& each : some) {
      cached_key change{each.kv.view(), false};
      if (change.is_deletion()) {
        change.head.create_revision = *create_revision++;
        deletions_.append(change);
      }
      apply_change(change, each.kv.value.size() < max_value_bytes_ ? &each.kv : nullptr);
      recent_.append(std::move(change));
    }
    evict();
    events = events.subspan(some.size());
  }
}

/// @param with_value the same change, to replace a cached value; null drops that value.
void range_cache::apply_change(const cached_key& change, const key_value* with_value) {
  const auto found = page_with(change.key());
  if (found == pages_.end())
    return;
  auto& in = found->second;
  auto* place = in.find(change.key());
  if (change.is_deletion()) {
    in.last_deletion = std::max(in.last_deletion, change.head.mod_revision);
    if (place != nullptr) {
      release(*place);
      const auto index = place - in.keys.data();
      in.keys.erase(in.keys.begin() + index);
      in.tags.erase(in.tags.begin() + index);
    }
    merge_around(found);
  } else if (place == nullptr) {
    const auto index = first_from(in.keys, change.key()) - in.keys.begin();
    in.keys.insert(in.keys.begin() + index, change);
    in.tags.insert(in.tags.begin() + index, tag_of(change.key()));
    charge(change);
    if (in.keys.size() > page_keys_)
      split(in);
    update_overhead(in);
  } else {
    const bool keeps_value = place->has_value() && with_value != nullptr;
    replace(*place, keeps_value ? cached_key{with_value->view(), true} : change);
  }
}

void range_cache::find(const key_range& range, std::int64_t at, part& first) {
  first.keys.clear();
  first.end = range.end;
  const std::scoped_lock lock{mutex_};
  used_ = true;
  if (const auto found = page_with(range.begin); found != pages_.end()) {
    read_page(found->second, range, at, first);
    return;
  }
  if (const auto next = pages_.upper_bound(range.begin);
      next != pages_.end() && range.contains(next->first))
    first.end = next->first;
  first.state = at < recent_.horizon ? part::too_old : part::missing;
  const auto lag = static_cast<std::size_t>(recent_.changes.end() - recent_.after(at));
  first.min_load_keys = (lag - std::min(lag, free_replayed_changes)) / replayed_changes_per_key;
}

void range_cache::read_page(page& from, const key_range& range, std::int64_t at, part& into) {
  if (from.range.end && range.contains(*from.range.end))
    into.end = from.range.end;
  into.state = at < std::min(from.last_deletion, deletions_.horizon) ? part::too_old : part::cached;
  if (into.state == part::too_old)
    return;
  const auto live = keys_within(from.keys, range);
  into.keys.reserve(live.size());
  for (const auto& key : live)
    if (key.head.create_revision <= at)
      into.keys.push_back(key);
  if (at < from.last_deletion) {
    const auto sorted = into.keys.size();
    std::copy_if(deletions_.after(at), deletions_.after(from.last_deletion),
                 std::back_inserter(into.keys), [&](const cached_key& deleted) {
                   return deleted.head.create_revision <= at && from.range.contains(deleted.key())
                          && range.contains(deleted.key());
                 });
    if (into.keys.size() > sorted)
      std::ranges::sort(into.keys, {}, &cached_key::key);
  }

  // Values are admitted when a page is read again before they would have been evicted. So a list
  // that is larger than the cache copies and evicts none.
  const auto reuse_distance = fetched_bytes_ - from.last_fetch;
  into.fill_engine_cache = reuse_distance <= engine_cache_ratio * budget_bytes_;
  if (reuse_distance > value_budget_bytes_)
    from.fetches = 0;
  into.wanted_value_bytes = from.fetches >= from.keys.size() ? max_value_bytes_ : 0;
  from.in_pages.unlink();
  page_order_.push_back(from);
  if (from.in_values.is_linked()) {
    from.in_values.unlink();
    value_order_.push_back(from);
  }
}

void range_cache::load(key_range range, std::int64_t at, std::vector<cached_key> keys) {
  const std::scoped_lock lock{mutex_};
  if (range.empty() || at < recent_.horizon)
    return;
  // Other readers may have loaded parts of the range meanwhile. This fills the first gap.
  for (auto in = page_with(range.begin); in != pages_.end(); in = page_with(range.begin)) {
    const auto& end = in->second.range.end;
    if (!end || !range.contains(*end))
      return;
    range.begin = *end;
  }
  if (const auto next = pages_.upper_bound(range.begin);
      next != pages_.end() && range.contains(next->first))
    range.end = next->first;

  auto rest = keys_within(keys, range);
  for (const auto& key : rest)
    charge(key);
  auto begin = range.begin;
  for (; rest.size() > page_keys_; rest = rest.subspan(page_keys_)) {
    const std::string end{rest[page_keys_].key()};
    page_order_.push_back(add_page({std::exchange(begin, end), end}, rest.first(page_keys_), at));
  }
  page_order_.push_back(add_page({begin, range.end}, rest, at));
  merge_around(pages_.find(begin));
  for (auto change = recent_.after(at); change != recent_.changes.end(); ++change)
    if (range.contains(change->key()))
      apply_change(*change, nullptr);
  evict();
}

void range_cache::record_fetch(std::string_view key, storage::version_totals fetched,
                               std::vector<cached_key> wanted) {
  const std::scoped_lock lock{mutex_};
  fetched_bytes_ += fetched.bytes;
  const auto found = page_with(key);
  if (found == pages_.end())
    return;
  auto& in = found->second;
  in.fetches += fetched.count;
  in.last_fetch = fetched_bytes_;
  for (auto& each : wanted) {
    auto* place = in.find(each.key());
    if (place != nullptr && place->head.mod_revision == each.head.mod_revision)
      replace(*place, std::move(each));
  }
  if (!wanted.empty() && !in.in_values.is_linked())
    value_order_.push_back(in);
  evict();
}

std::shared_ptr<range_cache> range_cache::history(std::int64_t at) {
  std::shared_ptr<range_cache> replaced; // freed after the lock is released
  const std::scoped_lock lock{mutex_};
  if (!history_ || history_revision_ != at) {
    if (history_.use_count() > 1)
      return std::make_shared<range_cache>(0, 1, at);
    replaced = std::exchange(
      history_, std::make_shared<range_cache>(value_budget_bytes_ / 2, page_keys_, at));
    history_revision_ = at;
    evict();
  }
  batches_since_history_use_ = 0;
  return history_;
}

std::size_t range_cache::memory_bytes() const {
  const std::scoped_lock lock{mutex_};
  return page_bytes_ + recent_.bytes + deletions_.bytes + (history_ ? history_->memory_bytes() : 0);
}

range_cache::page_map::iterator range_cache::page_with(std::string_view key) {
  auto found = pages_.upper_bound(key);
  if (found == pages_.begin())
    return pages_.end();
  const auto& end = (--found)->second.range.end;
  return !end || key < *end ? found : pages_.end();
}

void range_cache::replace(cached_key& old, cached_key by) {
  release(old);
  old = std::move(by);
  charge(old);
}

void range_cache::charge(const cached_key& key) {
  page_bytes_ += key.memory_bytes();
  value_bytes_ += key.value_bytes();
}

void range_cache::release(const cached_key& key) {
  page_bytes_ -= key.memory_bytes();
  value_bytes_ -= key.value_bytes();
}

void range_cache::update_overhead(page& changed) {
  auto& keys = changed.keys;
  // Keeps the spare capacity small; a vector by itself would double.
  constexpr std::size_t spare_keys = 16;
  if (keys.capacity() > keys.size() + (2 * spare_keys)) {
    std::vector<cached_key> smaller;
    smaller.reserve(keys.size() + spare_keys);
    std::ranges::move(keys, std::back_inserter(smaller));
    keys = std::move(smaller);
  }
  constexpr std::size_t node_bytes = sizeof(page_map::value_type) + 64;
  page_bytes_ -= changed.overhead_bytes;
  changed.overhead_bytes = node_bytes + changed.tags.capacity()
                           + (2 * changed.range.begin.capacity())
                           + (changed.range.end ? changed.range.end->capacity() : 0)
                           + ((keys.capacity() - keys.size()) * sizeof(cached_key));
  page_bytes_ += changed.overhead_bytes;
}

/// Moves `keys`, which are already charged. The caller links the page into `page_order_`.
range_cache::page& range_cache::add_page(key_range range, std::span<cached_key> keys,
                                         std::int64_t last_deletion) {
  auto& added = pages_[range.begin];
  added.range = std::move(range);
  added.keys.assign(std::make_move_iterator(keys.begin()), std::make_move_iterator(keys.end()));
  std::ranges::transform(added.keys, std::back_inserter(added.tags), tag_of, &cached_key::key);
  added.last_deletion = last_deletion;
  update_overhead(added);
  return added;
}

void range_cache::remove_page(page_map::iterator removed) {
  for (const auto& key : removed->second.keys)
    release(key);
  page_bytes_ -= removed->second.overhead_bytes;
  pages_.erase(removed);
}

/// The upper half is evicted first, so a range that is only appended to stops growing in the cache.
void range_cache::split(page& full) {
  const auto middle = full.keys.begin() + (std::ssize(full.keys) / 2);
  const std::string boundary{middle->key()};
  auto& upper = add_page({boundary, std::exchange(full.range.end, boundary)},
                         {middle, full.keys.end()}, full.last_deletion);
  full.keys.erase(middle, full.keys.end());
  full.tags.resize(full.keys.size());
  page_order_.insert(page_order_.iterator_to(full), upper);
  if (full.in_values.is_linked())
    value_order_.insert(value_order_.iterator_to(full), upper);
}

/// Merges a page with adjacent ones if they are small, so that reads cross few empty pages.
void range_cache::merge_around(page_map::iterator middle) {
  update_overhead(middle->second);
  merge_with_next(middle);
  if (middle != pages_.begin())
    merge_with_next(std::prev(middle));
}

void range_cache::merge_with_next(page_map::iterator first) {
  auto& lower = first->second;
  const auto next = std::next(first);
  if (next == pages_.end() || lower.keys.size() + next->second.keys.size() > page_keys_ / 2
      || lower.range.end != next->first)
    return;
  auto& upper = next->second;
  std::ranges::move(upper.keys, std::back_inserter(lower.keys));
  upper.keys.clear();
  lower.tags += upper.tags;
  lower.range.end = std::move(upper.range.end);
  lower.last_deletion = std::max(lower.last_deletion, upper.last_deletion);
  // Either page may have been in use.
  lower.in_pages.unlink();
  page_order_.push_back(lower);
  if (upper.in_values.is_linked() && !lower.in_values.is_linked())
    value_order_.push_back(lower);
  remove_page(next);
  update_overhead(lower);
}

void range_cache::evict() {
  const auto reserved = history_ ? history_->budget_bytes_ : 0;
  while (page_bytes_ + recent_.bytes + deletions_.bytes + reserved > budget_bytes_) {
    if (value_bytes_ + reserved <= value_budget_bytes_) {
      remove_page(pages_.find(page_order_.front().range.begin));
      continue;
    }
    for (auto& key : value_order_.front().keys)
      if (key.has_value())
        replace(key, {key.view(), false});
    value_order_.pop_front();
  }
}

} // namespace troupe::mvcc
