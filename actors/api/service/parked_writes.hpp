#pragma once

#include "messages/clock.hpp"
#include "messages/raft.hpp"
#include "messages/service.hpp"

#include <cstddef>
#include <deque>
#include <vector>

namespace troupe::service {

/// Writes that came while no leader was known, and wait for one. Each is proposed at most once: its
/// fate is unknown from then on. The applier learns of a write only then, so a write that expires
/// here is certain not to be applied.
class parked_writes {
public:
  struct parked_write {
    proposal write;
    awaited_call caller;
  };

  /// @param max_bytes of their payloads.
  parked_writes(std::size_t max_writes, std::size_t max_bytes)
      : max_writes_(max_writes), max_bytes_(max_bytes) {}

  /// Whether one more of so many bytes may wait.
  bool has_room(std::size_t bytes) const;

  void add(proposal write, awaited_call caller);

  /// All that still wait, in the order they came.
  std::vector<parked_write> take();

  /// Drops the writes whose deadline has passed, and returns their calls.
  std::vector<call_id> expire(time_point now);

private:
  parked_write take_first();

  std::size_t max_writes_;
  std::size_t max_bytes_;
  /// Deadlines never fall.
  std::deque<parked_write> writes_;
  /// Of their payloads.
  std::size_t bytes_ = 0;
};

} // namespace troupe::service
