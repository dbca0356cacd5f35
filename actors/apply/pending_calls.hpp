#pragma once

#include "messages/service.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <vector>

namespace troupe::apply {

/// Who waits for which proposal of this boot. Each call leaves the table exactly once: applied,
/// refused or out of time.
class pending_calls {
public:
  /// @pre counters rise from one call to the next, and deadlines do not fall.
  void add(awaited_call call);

  bool contains(std::uint64_t counter) const;

  /// Returns the `response_tail` of the call that waits for `counter`; empty if none does.
  blob tail_of(std::uint64_t counter) const;

  /// Takes the call that waits for `counter` out; empty if its time was over.
  std::optional<call_id> take(std::uint64_t counter);

  /// The same, but only if the call has a payload to propose again.
  std::optional<awaited_call> take_repeatable(std::uint64_t counter);

  /// Takes out all calls whose deadline is at or before `now`.
  std::vector<call_id> expire(time_point now);

  /// The entry of this counter is committed. Its call, if any, waits only for the store.
  void on_committed(std::uint64_t counter);

  /// Takes out the matching calls whose entries are not known to be committed.
  std::vector<awaited_call>
  take_uncommitted(const std::function<bool(const awaited_call&)>& matches);

  /// Whether a bound command with a counter of at most `upto` is not known to be committed.
  bool has_bound_command(std::uint64_t upto) const;

  /// Clears `is_bound` of all membership changes.
  void unbind_changes();

  /// The highest counter that anybody has waited for; 0 before the first.
  std::uint64_t newest() const {
    return newest_;
  }

  std::size_t size() const {
    return waiting_;
  }

  /// The highest counter of a paced call that has left the table.
  std::uint64_t answered_counter() const {
    return answered_counter_;
  }

private:
  struct slot {
    awaited_call awaited;
    bool taken = false;
    bool committed = false;
  };

  /// Of the call that waits for `counter`, if one does.
  std::optional<std::size_t> place_of(std::uint64_t counter) const;
  call_id take_at(std::size_t place);
  void mark_taken(slot& which);
  void drop_taken();

  /// In the order of counters and deadlines, in which they are applied as a rule. The first one
  /// waits; those that were taken before their turn stay until it has gone.
  std::deque<slot> calls_;
  std::size_t waiting_ = 0;
  std::uint64_t answered_counter_ = 0;
  std::uint64_t newest_ = 0;
  time_point last_deadline_ = time_point::min();
};

} // namespace troupe::apply
