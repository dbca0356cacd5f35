#pragma once

#include "messages/clock.hpp"
#include "messages/rpc.hpp"

#include <chrono>
#include <cstddef>
#include <set>
#include <utility>

namespace troupe::service {

/// Remembers the writes whose callers have gone, so that they are not proposed later or again.
class canceled_calls {
public:
  /// A call beyond this many per period is not remembered. Its write is still applied at most once.
  static constexpr std::size_t max_per_period = 100'000;

  void add(call_id call) {
    if (current_.size() < max_per_period)
      current_.insert(call);
  }

  bool contains(call_id call) const {
    return current_.contains(call) || previous_.contains(call);
  }

  /// Keeps each call for one to two periods.
  void on_tick(time_point now, std::chrono::nanoseconds period) {
    if (now < period_end_)
      return;
    period_end_ = now + period;
    previous_ = std::exchange(current_, {});
  }

private:
  std::set<call_id> current_;
  std::set<call_id> previous_;
  time_point period_end_;
};

} // namespace troupe::service
