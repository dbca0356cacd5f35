#pragma once

#include <cstddef>
#include <mutex>
#include <utility>
#include <vector>

namespace troupe::metrics {

/// The last `capacity` events of a rare kind; a further one replaces the oldest. Thread-safe.
template <class Event>
class recent_events {
public:
  static constexpr std::size_t capacity = 50;

  void add(Event event) {
    const std::scoped_lock lock{mutex_};
    if (events_.size() == capacity)
      events_.erase(events_.begin());
    events_.push_back(std::move(event));
  }

  std::vector<Event> newest_first() const {
    const std::scoped_lock lock{mutex_};
    return {events_.rbegin(), events_.rend()};
  }

private:
  mutable std::mutex mutex_;
  std::vector<Event> events_;
};

} // namespace troupe::metrics
