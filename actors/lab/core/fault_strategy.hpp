#pragma once

#include <cstdint>
#include <troupe/lab/world.hpp>

namespace troupe::lab::detail {

class fault_schedule;

/// What one step of a user's node did, as far as the lab can see without knowing the protocol.
struct step_summary {
  /// The last message that reached the node before the step: its sender and a hash of its type.
  /// Both are 0 if there was none.
  node_id sender = 0;
  std::uint64_t received = 0;
  /// The type of the last message sent, or 0, and a bit for each node that a message was sent to.
  std::uint64_t sent = 0;
  std::uint64_t receivers = 0;
  bool wrote = false;
  /// It called `note`, or completed an operation.
  bool noted = false;
};

/// Chooses faults while a run is in progress.
class fault_strategy {
public:
  virtual ~fault_strategy() = default;

  /// Called after each step in the fault period. An exception ends the run and leaves `simulate`.
  virtual void after_step(node_id node, const step_summary& step, const world& states,
                          fault_schedule& faults) = 0;
};

} // namespace troupe::lab::detail
