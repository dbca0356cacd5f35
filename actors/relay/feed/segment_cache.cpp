#include "actors/relay/feed/segment_cache.hpp"

#include <algorithm>
#include <utility>

namespace troupe::relays {

segment_cache::range_id segment_cache::acquire(const watch::watch_interest& interest) {
  range added{.interest = {.keys = interest.keys, .previous = interest.previous}};
  const auto id = index_.group_of(added.interest);
  ++ranges_.try_emplace(id, std::move(added)).first->second.references;
  return id;
}

void segment_cache::release(range_id id) {
  if (--ranges_.at(id).references > 0)
    return;
  ranges_.erase(id);
  index_.forget(id);
}

std::vector<segment_cache::range_id>
segment_cache::ranges_covering(const watch::watch_interest& interest) const {
  std::vector<range_id> found;
  index_.find(interest.keys.begin, mvcc::event::type::put, found);
  std::erase_if(found, [&](range_id id) {
    const auto& has = ranges_.at(id).interest;
    return !has.keys.covers(interest.keys) || (interest.previous && !has.previous);
  });
  return found;
}

std::optional<watch::history_find> segment_cache::read(const watch::watch_interest& interest,
                                                       const watch::history_window& window) {
  for (const auto covering : ranges_covering(interest)) {
    for (const auto id : ranges_.at(covering).segments) {
      auto& [owner, events, stream_size, readers, was_read] = at(id);
      if (!events.contains(window.first))
        continue;
      const auto before = events.bytes();
      auto found = events.read(interest, window);
      bytes_ += events.bytes() - before;
      lent_.insert(id);
      was_read = true;
      readers.extract(window.first);
      if (stream_size == 1 && found.last < std::min(window.last, events.last()))
        readers.insert(found.last + 1);
      return found;
    }
  }
  return std::nullopt;
}

segment_cache::segment_id segment_cache::open(range_id id, std::int64_t first) {
  // A range's segments are searched one by one.
  constexpr std::size_t max_segments = 32;
  auto& owner = ranges_.at(id);
  const auto is_closed = [this](segment_id x) { return at(x).stream_size == 0; };
  for (const auto x : owner.segments) {
    if (is_closed(x) && at(x).events.last() + 1 == first) {
      at(x).stream_size = 1;
      return x;
    }
  }
  segments_.emplace(++last_id_, segment{id, event_ring{first, block_capacity_bytes_}, 1});
  owner.segments.insert(last_id_);
  ++owner.references;
  bytes_ += overhead_of(id);
  const auto oldest = std::ranges::find_if(owner.segments, is_closed);
  if (owner.segments.size() > max_segments && oldest != owner.segments.end())
    erase(*oldest);
  return last_id_;
}

std::size_t segment_cache::append(segment_id id, event_list events, std::int64_t through) {
  auto& ring = at(id).events;
  const auto before = ring.bytes();
  ring.append(std::move(events), std::max(through, ring.last()));
  bytes_ += ring.bytes() - before;
  return ring.bytes() - before;
}

void segment_cache::trim(std::size_t max_bytes, std::size_t stream_bytes) {
  for (auto next = segments_.begin(); bytes_ > max_bytes && next != segments_.end();) {
    auto& [id, x] = *next++;
    const auto others = bytes_ - x.events.bytes();
    x.events.trim(std::max(max_bytes - std::min(max_bytes, others),
                           x.stream_size == 0 ? 0 : stream_bytes / x.stream_size));
    bytes_ = others + x.events.bytes();
    if (x.stream_size == 0 && x.events.bytes() == 0)
      erase(id);
  }
}

void segment_cache::clear_unused_caches() {
  std::erase_if(lent_, [this](segment_id id) { return at(id).events.clear_unused_caches(); });
}

// An empty ring, the nodes of the containers, and two copies of the range.
std::size_t segment_cache::overhead_of(range_id id) const {
  const auto& keys = ranges_.at(id).interest.keys;
  return 1280 + (2 * (keys.begin.size() + (keys.end ? keys.end->size() : 0)));
}

void segment_cache::erase(segment_id id) {
  const auto owner = at(id).range;
  bytes_ -= at(id).events.bytes() + overhead_of(owner);
  segments_.erase(id);
  lent_.erase(id);
  ranges_.at(owner).segments.erase(id);
  release(owner);
}

} // namespace troupe::relays
