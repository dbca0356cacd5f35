#pragma once

#include "actors/watch/cursor.hpp"
#include "actors/watch/events/handles.hpp"

#include <cstdint>
#include <memory>

namespace troupe::watch {

/// Takes the events of a subscriber. The actor calls it, so no method may block.
class subscriber_sink {
public:
  virtual ~subscriber_sink() = default;

  /// Takes each event once and in order.
  virtual void deliver(const watch_events& events) = 0;

  /// No event follows.
  virtual void end(const cursor_end& reason) = 0;

  /// Returns true if there is no room for more live events, or for a part of the history. The sink
  /// then sends `sink_drained` once there is.
  virtual bool must_wait(bool /*for_history*/) {
    return false;
  }

  /// The actor got an exit message. Another one can continue with `next` as its start revision.
  virtual void on_exit(std::int64_t /*next*/) {}
};

struct sink_drained {};

/// A watch of a program in this process. It gets the hub's messages directly, without a session.
/// While its sink is full it is paused, and afterwards it catches up from the history.
using subscriber_actor = watcher_face::extend<
  // From the sink, after `must_wait` has returned true.
  caf::reacts_to<sink_drained>>;

/// Spawns a subscriber in the hub's system. Its registration is in the hub's mailbox on return.
/// @param start_revision in the past or in the future; 0: after the registration.
subscriber_actor spawn_subscriber(const hub_actor& hub, const history_actor& history,
                                  std::shared_ptr<subscriber_sink> sink, watch_interest interest,
                                  std::int64_t start_revision);

} // namespace troupe::watch

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::sink_drained)
