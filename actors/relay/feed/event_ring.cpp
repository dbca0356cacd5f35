#include "actors/relay/feed/event_ring.hpp"

#include <algorithm>
#include <utility>

namespace troupe::relays {

namespace {

constexpr std::size_t max_block_bytes = std::size_t{512} << 10;

/// The batch, the index and their allocations.
constexpr std::size_t block_overhead_bytes = 512;

} // namespace

event_ring::event_ring(std::int64_t first, std::size_t capacity_bytes)
    : block_bytes_(std::clamp<std::size_t>(capacity_bytes / 16, 1, max_block_bytes)), first_(first),
      last_(first - 1) {}

void event_ring::append(event_list events, std::int64_t through) {
  for (std::size_t i = 0; i < events.size(); ++i) {
    const auto main = events[i].change.at.main;
    const auto bytes = footprint_of(events[i]);
    tail_bytes_ += bytes;
    bytes_ += bytes;
    tail_.push_back(std::move(events[i]));
    const bool ends_transaction = i + 1 == events.size() || events[i + 1].change.at.main != main;
    if (ends_transaction && tail_bytes_ >= block_bytes_)
      seal(main);
  }
  last_ = through;
  clear_unused_caches();
}

void event_ring::seal(std::int64_t through) {
  auto batch = std::make_shared<watch::event_batch>();
  batch->first = blocks_.empty() ? first_ : last_of(blocks_.back()) + 1;
  batch->last = through;
  batch->events = std::exchange(tail_, {});
  auto bytes = std::exchange(tail_bytes_, 0);
  // Readers of the newest events seal short tails, and a read returns events of one block only.
  if (!blocks_.empty() && blocks_.back().bytes < block_bytes_ / 8) {
    const auto& before = blocks_.back().index.events();
    batch->first = before.first;
    batch->events.insert(batch->events.begin(), before.events.begin(), before.events.end());
    bytes += blocks_.back().bytes;
    lent_.erase(before.first);
    blocks_.pop_back();
  } else {
    bytes += block_overhead_bytes;
    bytes_ += block_overhead_bytes;
  }
  batch->events.shrink_to_fit();
  blocks_.push_back({watch::history_block{std::move(batch)}, bytes});
}

void event_ring::trim(std::size_t max_bytes) {
  if (tail_bytes_ > max_bytes)
    seal(last_);
  while (bytes_ > max_bytes && !blocks_.empty()) {
    lent_.erase(first_);
    first_ = last_of(blocks_.front()) + 1;
    bytes_ -= blocks_.front().bytes;
    blocks_.pop_front();
  }
}

watch::history_find event_ring::read(const watch::watch_interest& interest,
                                     watch::history_window window) {
  clear_unused_caches();
  window.last = std::min(window.last, last_);
  for (;;) {
    const auto next = std::ranges::lower_bound(blocks_, window.first, {}, last_of);
    if (next == blocks_.end()) {
      if (tail_.empty() || tail_.front().change.at.main > window.last)
        break;
      seal(last_);
      continue;
    }
    auto found = next->index.find(interest, window);
    if (found.events.size() > 0) {
      lent_[found.events.batch->first] = found.events.batch;
      return found;
    }
    if (found.last == window.last)
      break;
    window.first = found.last + 1;
  }
  static const auto no_events = std::make_shared<const watch::event_batch>();
  return {.events = {.batch = no_events}, .last = window.last};
}

// Readers fill the concatenation cache of a batch, which can grow larger than its events and is not
// counted. Only the ring hands out references, so an unshared batch has no concurrent reader.
bool event_ring::clear_unused_caches() {
  std::erase_if(lent_, [](const auto& entry) {
    if (entry.second.use_count() > 1)
      return false;
    entry.second.lock()->concatenations = {};
    return true;
  });
  return lent_.empty();
}

const watch::batch_event* event_ring::find(revision at) const {
  const auto holder = std::ranges::lower_bound(blocks_, at.main, {}, last_of);
  const auto& events = holder == blocks_.end() ? tail_ : holder->index.events().events;
  const auto found = std::ranges::lower_bound(
    events, at, {}, [](const watch::batch_event& event) { return event.change.at; });
  return found != events.end() && found->change.at == at ? &*found : nullptr;
}

} // namespace troupe::relays
