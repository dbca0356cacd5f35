#pragma once

#include "actors/client/transport/event_loop.hpp"
#include "actors/relay/feed/feed_core.hpp"
#include "actors/relay/feed/prefix_set.hpp"
#include "actors/relay/feed/upstream_monitor.hpp"
#include "actors/runtime/counters/meter.hpp"
#include "actors/watch/events/handles.hpp"

#include <atomic>
#include <caf/actor_addr.hpp>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <unordered_map>

namespace troupe::relays {

class hub_inbox;

/// Connects a `feed_core` on the event loop with the watch actors. It owns a hub and a history
/// actor, which exit when it is destroyed. Loop only.
class hub_link {
public:
  /// The hub starts at revision `start`, and begins registrations after `acknowledged`. `wake` is
  /// posted to the loop when there is something to `receive`; it may run after the destructor.
  hub_link(caf::actor_system& system, std::shared_ptr<clients::event_loop> loop,
           std::function<void()> wake, std::int64_t start,
           std::shared_ptr<const std::atomic<std::int64_t>> acknowledged, metrics::meter meter);
  ~hub_link();

  hub_link(const hub_link&) = delete;
  hub_link& operator=(const hub_link&) = delete;

  /// Passes the actors' requests on, but at most `reads_per_step` reads.
  void receive(feed_core& core, upstream_monitor& monitor, const prefix_set& prefixes,
               feed_output& out);

  /// Sends the publications and answers of `out`, and takes their contents.
  void send(feed_output& out, term_t term);

  /// Makes the hub refuse start revisions below `floor`, from the next publication on.
  void raise_floor(std::int64_t floor);

  /// Lets the hub answer the progress requests that waited for the monitor's reads up to `read`.
  void release_progress_requests(std::uint64_t read);

  /// Forgets the progress requests of streams that have ended.
  void drop_abandoned_progress_requests();

  const watch::hub_actor& hub() const {
    return hub_;
  }

  const watch::history_actor& history() const {
    return history_;
  }

private:
  struct pending_read {
    std::uint64_t request = 0;
    watch::watcher_face reply_to;
  };

  struct progress_request {
    std::uint64_t read = 0;
    std::uint64_t request = 0;
    caf::actor_addr reply_to;
  };

  std::shared_ptr<hub_inbox> inbox_;
  watch::history_actor history_;
  watch::progress_listener flush_listener_;
  watch::hub_actor hub_;
  std::int64_t floor_ = -1;
  /// The reads that the core holds, by `history_read::id`.
  std::unordered_map<std::uint64_t, pending_read> reads_;
  std::uint64_t last_read_id_ = 0;
  /// At most one for each stream, in the order of `read`.
  std::deque<progress_request> progress_requests_;
};

} // namespace troupe::relays
