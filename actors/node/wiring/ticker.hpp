#pragma once

#include "messages/raft.hpp"
#include "messages/type_ids.hpp"

#include <caf/typed_event_based_actor.hpp>
#include <chrono>
#include <vector>

namespace troupe {

using tick_sink = caf::typed_actor<caf::reacts_to<tick>>;

/// Actors that need a tick at the same interval.
struct tick_plan {
  std::vector<tick_sink> sinks;
  std::chrono::milliseconds interval;
};

/// Sends the ticks of several plans from one timer. The simulator follows the plans itself.
///
/// Two ticks of a plan are never closer than its interval, even after a late one: a follower counts
/// its promise to the leader in ticks. A plan waits up to a twentieth of its interval if it can
/// then share a wake-up with the first plan.
using ticker_actor = caf::typed_actor<caf::reacts_to<tick>>;

/// @pre `plans` is not empty.
ticker_actor::behavior_type ticker_behavior(ticker_actor::pointer self,
                                            const std::vector<tick_plan>& plans);

} // namespace troupe
