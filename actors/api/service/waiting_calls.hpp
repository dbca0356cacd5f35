#pragma once

#include "messages/clock.hpp"
#include "messages/rpc.hpp"

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <vector>

namespace troupe::service {

/// What a call waits for.
enum class wait_reason : std::uint8_t {
  /// The end of the log replay after a start.
  replay,
  /// A leader, which the call requires. Clients treat "no leader" as a sign of a partition
  /// (clientv3 cancels its watches), so a normal failover must not produce it.
  leader,
  /// A read index, after which the member's state is at least as new as the call.
  read_index,
};

/// Buffers the events of calls that cannot proceed yet, in arrival order. Each call has one reason.
/// The caller bounds it, by `size` and `bytes`.
class waiting_calls {
public:
  /// A call that waits already keeps its reason and its deadline.
  void add(const call_event& event, wait_reason reason, time_point deadline);

  /// Returns nothing if the call does not wait.
  std::optional<wait_reason> reason_of(const call_id& call) const;

  /// Returns how many events were added with the call's first deadline, so in the step that began
  /// its wait.
  std::size_t first_events_of(const call_id& call) const;

  /// Removes and returns the events of one call.
  std::vector<call_event> take(const call_id& call);

  /// Removes and returns the events of all calls with this reason.
  std::vector<call_event> take(wait_reason reason);

  /// Returns the calls whose deadline is not after `limit`.
  std::vector<call_id> due_by(time_point limit) const;

  /// Of events.
  std::size_t size() const {
    return size_;
  }

  /// Of the events' bodies.
  std::size_t bytes() const {
    return bytes_;
  }

private:
  using event_list = std::list<call_event>;

  struct entry {
    wait_reason reason;
    time_point deadline;
    std::vector<event_list::iterator> events;
    std::size_t first_events = 0;
  };

  event_list& list_of(wait_reason reason) {
    return lists_.at(static_cast<std::size_t>(reason));
  }

  call_event remove(wait_reason reason, event_list::iterator event);

  std::array<event_list, 4> lists_;
  std::map<call_id, entry> calls_;
  std::size_t size_ = 0;
  std::size_t bytes_ = 0;
};

} // namespace troupe::service
