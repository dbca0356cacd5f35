#pragma once

#include "messages/clock.hpp"
#include "messages/rpc.hpp"

#include <cstddef>
#include <list>
#include <map>
#include <vector>

namespace troupe::service {

/// Buffers the events of calls that cannot start yet, during log replay or an election, in arrival
/// order. A call is kept whole or not at all, so a cancelled call never starts.
class early_calls {
public:
  /// @param max_bytes of their bodies.
  early_calls(std::size_t max_events, std::size_t max_bytes)
      : max_events_(max_events), max_bytes_(max_bytes) {}

  early_calls(early_calls&&) = default;

  /// Events of calls whose beginning is not kept are passed over; a cancellation takes the call
  /// out. @param deadline of a call that begins: it is given up then.
  /// @returns false if there is no room; then nothing of the call is kept any more.
  bool add(const call_event& event, time_point deadline);

  /// Gives up the calls whose time is over. @returns their first events.
  std::vector<call_event> expire(time_point now);

  /// All that is kept, as it came.
  std::list<call_event> take();

  /// Removes and returns the events of one call.
  std::vector<call_event> take(const call_id& call);

  bool contains(const call_id& call) const {
    return by_call_.contains(call);
  }

  /// Events that are kept.
  std::size_t size() const {
    return events_.size();
  }

private:
  void forget(const call_id& call);

  std::size_t max_events_;
  std::size_t max_bytes_;
  std::list<call_event> events_;
  std::size_t bytes_ = 0;

  struct kept_call {
    time_point deadline;
    std::vector<std::list<call_event>::iterator> events;
  };

  std::map<call_id, kept_call> by_call_;
};

} // namespace troupe::service
