#include "actors/watch/history/history_block.hpp"

#include <algorithm>
#include <numeric>
#include <string_view>
#include <utility>

namespace troupe::watch {

namespace {

bool wanted(const mvcc::event& change, const watch_interest& interest) {
  return change.kind == mvcc::event::type::put ? interest.puts : interest.deletions;
}

} // namespace

history_block::history_block(std::shared_ptr<const event_batch> batch)
    : batch_(std::move(batch)), by_key_(batch_->events.size()) {
  const auto& events = batch_->events;
  std::iota(by_key_.begin(), by_key_.end(), 0U);
  std::stable_sort(by_key_.begin(), by_key_.end(), [&](std::uint32_t a, std::uint32_t b) {
    return events[a].change.kv.key < events[b].change.kv.key;
  });
}

std::uint32_t history_block::position_of(std::int64_t revision) const {
  const auto& events = batch_->events;
  const auto found = std::lower_bound(
    events.begin(), events.end(), revision,
    [](const batch_event& event, std::int64_t main) { return event.change.at.main < main; });
  return static_cast<std::uint32_t>(found - events.begin());
}

std::vector<std::uint32_t> history_block::matches(const watch_interest& interest,
                                                  std::uint32_t begin, std::uint32_t end) const {
  const auto& events = batch_->events;
  const auto before = [&](std::uint32_t position, std::string_view key) {
    return events[position].change.kv.key < key;
  };
  const auto from = std::lower_bound(by_key_.begin(), by_key_.end(), interest.keys.begin, before);
  const auto to = interest.keys.end
                    ? std::lower_bound(from, by_key_.end(), *interest.keys.end, before)
                    : by_key_.end();
  std::vector<std::uint32_t> result;
  const auto take = [&](std::uint32_t position) {
    if (wanted(events[position].change, interest))
      result.push_back(position);
  };
  // Few keys: as they stand. Many: in order, which saves sorting them.
  if (static_cast<std::size_t>(to - from) * 8 < events.size()) {
    std::for_each(from, to, [&](std::uint32_t position) {
      if (begin <= position && position < end)
        take(position);
    });
    std::sort(result.begin(), result.end());
  } else {
    for (auto position = begin; position < end; ++position)
      if (interest.keys.contains(events[position].change.kv.key))
        take(position);
  }
  return result;
}

history_find history_block::find(const watch_interest& interest, const history_window& window) {
  history_find found{.events = {.batch = batch_}, .last = std::min(window.last, batch_->last)};
  auto positions = matches(interest, position_of(window.first), position_of(found.last + 1));
  part_limit limit{window.max_bytes};
  for (std::size_t i = 0; i < positions.size(); ++i) {
    const auto& event = batch_->events[positions[i]];
    if (!limit.admits(event.change.at.main)) {
      positions.resize(i);
      found.last = event.change.at.main - 1;
      break;
    }
    limit.add(event, interest.previous);
  }
  if (positions.size() < batch_->events.size())
    found.events.which = std::make_shared<const std::vector<std::uint32_t>>(std::move(positions));
  return found;
}

} // namespace troupe::watch
