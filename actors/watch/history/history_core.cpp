#include "actors/watch/history/history_core.hpp"

#include "actors/watch/events/event_encoding.hpp"
#include "storage/engine/read_error.hpp"

#include <algorithm>
#include <optional>
#include <ranges>
#include <string_view>
#include <unordered_map>
#include <utility>

namespace troupe::watch {

namespace {

/// The `history_core::work` of a version, of a point read, and of the bytes of a value.
constexpr std::size_t version_work = 4;
constexpr std::size_t lookup_work = 16;
constexpr std::size_t bytes_per_work = 512;

/// Reading this many versions costs less than starting a scan.
constexpr std::size_t min_versions = 16;

/// For fewer values, lookups are cheaper than an iterator.
constexpr std::size_t min_prefetched = 64;

constexpr std::int64_t short_scan_revisions = 64;
constexpr std::int64_t large_transaction_events = 1000;

/// A block that is read for one known revision is this many times smaller than that of a scan.
constexpr std::size_t small_block_divisor = 128;

/// Whether `before` left the key as `change` found it. For a deletion only the store can tell.
bool leads_to(const mvcc::event& before, const mvcc::event& change) {
  return before.kind == mvcc::event::type::put && change.kind == mvcc::event::type::put
         && before.at.main < change.at.main
         && before.kv.create_revision == change.kv.create_revision
         && before.kv.version + 1 == change.kv.version;
}

/// Gives the event what was before. @param at_hand null, or an earlier change of the same key.
/// @param room bytes of values that may still be added; then the event stays without.
void fill(batch_event& event, const mvcc::event* at_hand, const mvcc::snapshot& snapshot,
          std::size_t& room) {
  const auto& change = event.change;
  event.previous.reset();
  if (room > 0 && has_previous(change)) {
    if (at_hand && leads_to(*at_hand, change))
      event.previous = at_hand->kv;
    // Compacted: it is gone, like a key that was not there.
    else if (snapshot.get(change.kv.key, change.at.main - 1, event.previous) != errc::none)
      event.previous.reset();
  }
  if (event.previous) {
    room -= std::min(room, event.previous->value.size());
    event.encoded_with_previous = encode_event(change, &*event.previous);
  } else {
    event.encoded_with_previous = event.encoded.empty() ? encode_event(change) : event.encoded;
  }
}

/// Copies the fields that the query asks for.
batch_event copy_for(const history_query& query, const batch_event& event) {
  batch_event copy{.change = {event.change.kind, event.change.at, {}}, .encoded = event.encoded};
  if (!query.encoded_only)
    copy.change.kv = event.change.kv;
  if (query.interest.previous) {
    copy.encoded_with_previous = event.encoded_with_previous;
    if (!query.encoded_only)
      copy.previous = event.previous;
  }
  return copy;
}

} // namespace

history_core::history_core(const mvcc::store& store, history_limits limits)
    : store_(store), limits_(limits) {}

history_core::part history_core::read(const history_query& query) try {
  const auto snapshot = store_.snapshot();
  const auto& skipped = snapshot->skipped();
  if (const auto readable = query.interest.crosses_skips ? skipped.next_readable(query.window.first)
                                                         : skipped.last_resumed();
      query.window.first < readable)
    return {.error = errc::compacted, .floor = std::max(readable, snapshot->events_floor())};
  auto& range = range_of(query, *snapshot);
  const auto shared = range.shared_part.lock();
  auto batch = shared;
  if (!shared || shared->first != query.window.first || shared->last > query.window.last
      || range.shared_query.interest != query.interest
      || range.shared_query.encoded_only != query.encoded_only)
    batch = query.window.first < snapshot->events_floor()
              ? nullptr
              : collect(query, range.changes, *snapshot);
  if (batch && 2 * batch->events.size() > (shared ? shared->events.size() : 0)) {
    range.shared_query = query;
    range.shared_part = batch;
  }
  // A compaction raises the floor before it removes anything, so this covers a concurrent one.
  const auto floor = snapshot->events_floor();
  evict(floor);
  if (!batch || query.window.first < floor)
    return {.error = errc::compacted, .floor = floor};
  return {.events = {.batch = batch}, .last = batch->last, .floor = floor};
} catch (const storage::read_error&) {
  return {.error = errc::not_serving};
}

bool history_core::needs_scan(const history_query& query) try {
  return !range_of(query, *store_.snapshot()).changes.is_complete;
} catch (const storage::read_error&) {
  return false;
}

// A search of the versions may cost as much as the scan that it saves.
history_core::cached_range& history_core::range_of(const history_query& query,
                                                   const mvcc::snapshot& snapshot) {
  if (range_bytes_ > limits_.cache_bytes / 4) {
    ranges_.clear();
    range_bytes_ = 0;
  }
  work_ += version_work;
  const auto first = query.window.first;
  const auto scan_cost = [&](std::int64_t from) {
    return static_cast<std::size_t>(std::max<std::int64_t>(query.window.last - from, 0))
           / version_work;
  };
  const auto max_work = std::min(std::max(scan_cost(first), min_versions), limits_.max_versions);
  const auto& keys = query.interest.keys;
  auto& range = ranges_[{keys.begin, keys.end}];
  auto& known = range.changes;
  if (known.first <= first && first <= known.last
      && (known.is_complete ? scan_cost(known.last) <= known.work : max_work <= 2 * known.work))
    return range;
  known = snapshot.changes_of(keys, first, max_work);
  work_ += known.work * version_work;
  range_bytes_ += (2 * (sizeof(range) + keys.begin.size() + (keys.end ? keys.end->size() : 0)))
                  + (known.revisions.capacity() * sizeof(std::int64_t));
  return range;
}

std::shared_ptr<const event_batch> history_core::collect(const history_query& query,
                                                         const mvcc::range_changes& changes,
                                                         const mvcc::snapshot& snapshot) {
  const auto batch = std::make_shared<event_batch>();
  batch->first = std::max<std::int64_t>(query.window.first, 1);
  batch->last = std::min(query.window.last, snapshot.revision());
  const auto block_bytes = limits_.block_bytes / (changes.is_complete ? small_block_divisor : 1);
  const auto work_limit = work_ + limits_.turn_work;
  const bool previous = query.interest.previous;
  const bool is_plain = query.encoded_only && !previous;
  auto previous_room = limits_.max_previous_bytes;
  part_limit limit{query.window.max_bytes};
  auto from = changes.next(batch->first);
  for (; from <= batch->last && work_ < work_limit; ++work_) {
    auto* block = find_block(from);
    // A long scan stops at the end of the cached blocks. If each reader of a pass loaded one more,
    // they would spread over more blocks than the cache holds.
    if (block == nullptr && !changes.is_complete && from > batch->first
        && batch->last - from > short_scan_revisions)
      break;
    if (block == nullptr) {
      block = load_block(from, block_bytes, snapshot);
      if (block != nullptr && is_plain && query.interest.puts)
        prefetch(*block, query, snapshot);
    }
    if (block == nullptr)
      return nullptr;
    bool is_compacted = false;
    block->events.visit(query.interest, from, [&](std::uint32_t position) {
      const auto main = block->events.revision_of(position).main;
      // A large transaction ends its block. It gets a part of its own, which watchers can share.
      if (main == block->last && block->events.last_revision().sub >= large_transaction_events)
        batch->last = std::min(batch->last, std::max(batch->first, main - 1));
      if (main > batch->last || !limit.admits(main)) {
        batch->last = std::min(batch->last, main - 1);
        return false;
      }
      if (const auto* encoded = is_plain ? block->events.find_encoding(position) : nullptr) {
        auto& put = batch->events.emplace_back();
        put.change.at = block->events.revision_of(position);
        put.encoded = *encoded;
        limit.add(put, previous);
        return true;
      }
      const auto* event = event_at(block->events, position, previous, previous_room, snapshot);
      is_compacted = event == nullptr;
      if (!is_compacted)
        limit.add(batch->events.emplace_back(copy_for(query, *event)), previous);
      return !is_compacted;
    });
    if (is_compacted)
      return nullptr;
    from = changes.next(block->last + 1);
  }
  work_ += batch->events.size() / 2;
  // The next part must not start at a skipped revision.
  const auto next = snapshot.skipped().next_with_events(std::min(batch->last + 1, from));
  batch->last = std::min(next - 1, query.window.last);
  return batch;
}

history_core::cached_block* history_core::find_block(std::int64_t main) {
  const auto found = blocks_by_last_.lower_bound(main);
  if (found == blocks_by_last_.end() || found->second->first > main)
    return nullptr;
  blocks_.splice(blocks_.end(), blocks_, found->second);
  return &blocks_.back();
}

history_core::cached_block* history_core::load_block(std::int64_t first, std::size_t max_bytes,
                                                     const mvcc::snapshot& snapshot) {
  const auto next = blocks_by_last_.lower_bound(first);
  const bool has_next = next != blocks_by_last_.end();
  cached_block block{first, has_next ? next->second->first - 1 : snapshot.revision()};
  const auto add = [&](revision at, const mvcc::event_record& record) {
    if (at.sub == 0 && at.main > first && block.events.bytes() >= max_bytes) {
      block.last = at.main - 1;
      return false;
    }
    block.events.add(at, record);
    ++keys_read_;
    ++work_;
    return true;
  };
  work_ += lookup_work;
  if (snapshot.visit_event_records(first, block.last, add) != errc::none)
    return nullptr;
  block.events.build_index();
  bytes_ += block.events.bytes();
  const auto added = blocks_.insert(blocks_.end(), std::move(block));
  blocks_by_last_.emplace(added->last, added);
  return &*added;
}

// One pass in key order costs a fraction of a lookup per event. It is bounded, because the values
// may be large and are needed in another order.
void history_core::prefetch(cached_block& block, const history_query& query,
                            const mvcc::snapshot& snapshot) {
  auto& events = block.events;
  const auto puts = events.final_puts(query.interest.keys, block.first, query.window.last);
  if (puts.size() < min_prefetched)
    return;
  const auto keys = puts | std::views::transform([&](auto i) { return events.record_of(i).key; })
                    | std::ranges::to<std::vector>();
  const auto bytes_before = events.bytes();
  const auto room = std::min(limits_.cache_bytes / 8, 4 * query.window.max_bytes);
  auto next = puts.begin();
  // What is missing or compacted is left to `event_at`, which reports it.
  snapshot.visit_known(keys, block.last, [&](const mvcc::key_value_view& kv) {
    if (kv.mod_revision != events.revision_of(*next).main)
      return false;
    // Counted at once, because the next read may throw.
    bytes_ -= events.bytes();
    events.store_encoding(*next++, encode_put(kv));
    bytes_ += events.bytes();
    ++events_read_;
    work_ += version_work;
    return events.bytes() < bytes_before + room;
  });
  work_ += (events.bytes() - bytes_before) / bytes_per_work;
}

const batch_event* history_core::event_at(key_block& block, std::uint32_t position, bool previous,
                                          std::size_t& previous_room,
                                          const mvcc::snapshot& snapshot) {
  const auto* known = block.find_value(position);
  if (known != nullptr && (!previous || !known->encoded_with_previous.empty()))
    return known;
  auto event = known != nullptr ? *known : batch_event{};
  if (known == nullptr) {
    if (snapshot.read_event(block.revision_of(position), block.record_of(position), event.change)
        != errc::none)
      return nullptr;
    event.encoded = encode_event(event.change);
    ++events_read_;
  }
  if (previous) {
    const auto* before = block.find_value_before(position);
    fill(event, before != nullptr ? &before->change : nullptr, snapshot, previous_room);
  }
  const auto bytes_before = block.bytes();
  const auto& stored = block.store_value(position, std::move(event));
  bytes_ += block.bytes() - bytes_before;
  work_ += lookup_work + ((block.bytes() - bytes_before) / bytes_per_work);
  return &stored;
}

void history_core::fill_previous(event_batch& batch, const std::vector<std::uint32_t>& which) try {
  const auto snapshot = store_.snapshot();
  std::unordered_map<std::string_view, const mvcc::event*> latest;
  auto room = limits_.max_previous_bytes;
  auto next = which.begin();
  for (std::uint32_t i = 0; i < batch.events.size() && next != which.end(); ++i) {
    auto& event = batch.events[i];
    auto& before = latest[event.change.kv.key];
    if (*next == i) {
      if (room == 0 && event.change.at.main != batch.events[which.front()].change.at.main)
        return;
      fill(event, before != nullptr ? before : recent_.find(event.change.kv.key), *snapshot, room);
      recent_.add(event.change);
      // Otherwise the blocks of a past catch-up would keep their share until the next compaction.
      while (is_full() && !blocks_.empty())
        erase(blocks_.begin());
      if (is_full())
        recent_ = {};
      ++next;
    }
    before = &event.change;
  }
} catch (const storage::read_error&) { // NOLINT(bugprone-empty-catch)
  // The watchers of the remaining events go to `read`, which fails only them.
}

void history_core::erase(std::list<cached_block>::iterator block) {
  bytes_ -= block->events.bytes();
  blocks_by_last_.erase(block->last);
  blocks_.erase(block);
}

bool history_core::is_full() const {
  return bytes_ + range_bytes_ + recent_.bytes() > limits_.cache_bytes;
}

void history_core::evict(std::int64_t floor) {
  while (!blocks_.empty() && blocks_by_last_.begin()->first < floor)
    erase(blocks_by_last_.begin()->second);
  if (is_full())
    recent_ = {};
  while (is_full() && blocks_.size() > 1)
    erase(blocks_.begin());
  if (is_full() && !blocks_.empty()) {
    blocks_.front().events.drop_values();
    bytes_ = blocks_.front().events.bytes();
  }
}

} // namespace troupe::watch
