#pragma once

#include "actors/client/transport/connection.hpp"
#include "actors/relay/feed/feed_config.hpp"
#include "actors/relay/feed/feed_update.hpp"
#include "actors/runtime/counters/meter.hpp"
#include "actors/watch/events/handles.hpp"
#include "actors/watch/watcher/response_encoding.hpp"

#include <atomic>
#include <caf/fwd.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace troupe::relays {

/// What the watch service and the subscription port need in order to serve one upstream history.
struct feed_actors {
  watch::hub_actor hub;
  watch::history_actor history;
  /// The cluster, and the member that answered first.
  watch::response_identity identity;
  /// Returns the newest revision that was published or passed to `note_revision`. Thread-safe.
  std::function<std::int64_t()> revision = {};
  /// The highest term of the feed's own responses and of `note_term`.
  std::shared_ptr<const std::atomic<std::uint64_t>> term = {};
};

/// They run on the loop, and must not destroy the feed. None may be empty.
struct feed_handlers {
  /// The feed has read the upstream's revision, and watches can be served. Called at the start, and
  /// again with new actors after each `on_reset`.
  std::function<void(const feed_actors& actors)> on_ready;
  /// The upstream is another cluster, or was restored from a backup. The actors of `on_ready` exit
  /// after this call, and all watch streams and subscriptions that use them must be ended.
  std::function<void(const std::string& reason)> on_reset;
  /// The feed has begun or ceased to follow an upstream that has a leader. It starts without one.
  std::function<void(bool has_leader)> on_leader;
  /// Takes each change of the state, and all events once they have been sent to the hub.
  std::function<void(feed_update&& update)> on_update = [](feed_update&&) {};
  /// The upstream has created the watch of a prefix. None of its events has been published yet.
  std::function<void()> on_new_stream = [] {};
  /// The watches of the prefixes are paused while it returns false. Polled every 100 ms.
  std::function<bool()> may_publish = [] { return true; };
};

/// The source of a relay's watch events. It watches the configured prefixes upstream, publishes
/// their events to a hub, and serves older events from a ring or from catch-up watches. It never
/// gives up: failures are logged, retried, and shown in `feed_statistics::problem`.
///
/// It is created, used and destroyed on the loop, except where noted. `system` and `upstream` must
/// outlive it. Its actors exit when it is destroyed.
class feed {
public:
  /// `loop` is the loop of `upstream`, which is the connection of the relay's own user.
  feed(caf::actor_system& system, std::shared_ptr<clients::event_loop> loop,
       clients::connection& upstream, feed_config config, feed_handlers handlers,
       metrics::meter meter = {});
  ~feed();

  feed(const feed&) = delete;
  feed& operator=(const feed&) = delete;

  /// Takes the header revision of a forwarded response, before the client receives it. Later
  /// watches without a start revision begin after it. Thread-safe, and causes no upstream request.
  void note_revision(std::int64_t revision);

  /// Takes the term of a forwarded response, before the client receives it. Patroni takes a watch
  /// with a lower term for a stale member's.
  void note_term(std::uint64_t term);

  /// Like `note_revision`, but the feed asks for progress until it has reached the revision.
  void request_revision(std::int64_t revision);

  /// Takes the revision of a successful forwarded Compact request, before the client receives the
  /// response. Watches can then no longer start below it, even if the ring has the events.
  void note_compaction(std::int64_t revision);

  /// Thread-safe.
  feed_statistics statistics() const;

private:
  class impl;
  std::shared_ptr<impl> impl_;
};

} // namespace troupe::relays
