#pragma once

#include "actors/admission/output_budget.hpp"
#include "actors/api/v2/waiter_core.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

namespace troupe::v2_http {

/// Holds large events back from their waiters until the output budget has room. Each waiter copies
/// its events, so otherwise one write could be copied for all its waits at once.
class event_throttle {
public:
  /// By the number of the waiter, in index order.
  using waiter_events = std::map<std::uint64_t, std::vector<wait_event>>;

  /// Fewer bytes for one waiter pass without a reservation.
  static constexpr std::size_t min_held_bytes = 8192;

  explicit event_throttle(std::shared_ptr<output_budget> budget);

  /// Takes new events, and returns those that may pass. If a waiter has more than
  /// `waiter_core::max_queued_bytes` held, they pass, and the limits of its own queue apply.
  waiter_events admit(waiter_events events);

  /// Ends the reservations, and returns the held events that have room now. The edges should have
  /// had time to charge their copies since the previous call.
  waiter_events retry();

  /// Drops the events of a waiter that has ended.
  void forget(std::uint64_t number);

  bool needs_retry() const {
    return !held_.empty() || !reservations_.empty();
  }

private:
  struct held_events {
    std::vector<wait_event> events;
    std::size_t bytes = 0;
    std::size_t largest_bytes = 0;

    void add(const std::vector<wait_event>& more);
  };

  /// Returns false if the events must wait.
  bool reserve(const held_events& held);

  /// Outlives the reservations.
  std::shared_ptr<output_budget> budget_;
  std::vector<output_charge> reservations_;
  std::map<std::uint64_t, held_events> held_;
};

} // namespace troupe::v2_http
