#include "actors/api/v2/event_throttle.hpp"

#include <algorithm>
#include <utility>

namespace troupe::v2_http {

void event_throttle::held_events::add(const std::vector<wait_event>& more) {
  for (const auto& event : more) {
    events.push_back(event);
    bytes += event.line.size();
    largest_bytes = std::max(largest_bytes, event.line.size());
  }
}

event_throttle::event_throttle(std::shared_ptr<output_budget> budget)
    : budget_(std::move(budget)) {}

event_throttle::waiter_events event_throttle::admit(waiter_events events) {
  for (auto next = events.begin(); next != events.end();) {
    auto& held = held_[next->first];
    held.add(next->second);
    if (!reserve(held)) {
      next = events.erase(next);
      continue;
    }
    next->second = std::move(held.events);
    held_.erase((next++)->first);
  }
  return events;
}

event_throttle::waiter_events event_throttle::retry() {
  reservations_.clear();
  waiter_events passed;
  for (auto next = held_.begin(); next != held_.end();) {
    if (!reserve(next->second)) {
      ++next;
      continue;
    }
    passed[next->first] = std::move(next->second.events);
    next = held_.erase(next);
  }
  return passed;
}

void event_throttle::forget(std::uint64_t number) {
  held_.erase(number);
}

// A waiter copies at most its window and one more event before its client reads.
bool event_throttle::reserve(const held_events& held) {
  if (held.bytes < min_held_bytes)
    return true;
  auto reservation =
    budget_->try_charge(std::min(held.bytes, waiter_core::window_bytes + held.largest_bytes),
                        output_priority::large_read);
  if (!reservation)
    return held.bytes - held.largest_bytes > waiter_core::max_queued_bytes;
  reservations_.push_back(std::move(*reservation));
  return true;
}

} // namespace troupe::v2_http
