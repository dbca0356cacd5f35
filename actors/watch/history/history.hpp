#pragma once

#include "actors/watch/events/handles.hpp"
#include "actors/watch/history/history_queue.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <memory>

namespace troupe::watch {

/// The history with what it says to itself.
using history_service = history_actor::extend<
  // Run the next step of the queue. One is in the mailbox while the queue has reads.
  caf::reacts_to<tick>>;

struct history_state {
  history_state() = default;

  static inline const char* name = "watch.history";

  std::shared_ptr<history_core> core;
  history_queue queue;
};

/// Serves reads in the order of a `history_queue`. They block on the disk, so outside of simulation
/// it does not run on the scheduler.
history_service::behavior_type
history_behavior(history_service::stateful_pointer<history_state> self,
                 const std::shared_ptr<history_core>& core);

} // namespace troupe::watch
