#include "actors/relay/feed/prefix_merger.hpp"

#include <algorithm>
#include <utility>

namespace troupe::relays {

prefix_merger::prefix_merger(std::size_t prefixes, std::int64_t start)
    : inputs_(prefixes, input{.through = start}) {}

void prefix_merger::add(std::size_t prefix, event_list events, std::int64_t through) {
  auto& to = inputs_[prefix];
  for (auto& event : events) {
    if (event.change.at.main <= to.through)
      continue;
    newest_event_ = std::max(newest_event_, event.change.at.main);
    to.bytes += footprint_of(event);
    to.events.push_back(std::move(event));
  }
  to.through = std::max(to.through, through);
}

void prefix_merger::skip(std::int64_t through) {
  take_through(through);
  for (auto& each : inputs_)
    each.through = std::max(each.through, through);
}

event_list prefix_merger::take() {
  auto events = take_through(complete());
  if (inputs_.size() > 1) {
    std::ranges::stable_sort(events, {},
                             [](const watch::batch_event& event) { return event.change.at.main; });
    number_events(events);
  }
  return events;
}

event_list prefix_merger::take_through(std::int64_t through) {
  event_list result;
  for (auto& from : inputs_) {
    while (!from.events.empty() && from.events.front().change.at.main <= through) {
      from.bytes -= footprint_of(from.events.front());
      result.push_back(std::move(from.events.front()));
      from.events.pop_front();
    }
  }
  return result;
}

std::int64_t prefix_merger::complete() const {
  return std::ranges::min_element(inputs_, {}, &input::through)->through;
}

} // namespace troupe::relays
