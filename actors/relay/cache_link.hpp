#pragma once

#include "actors/relay/cache/cache_actor.hpp"
#include "actors/relay/feed/feed.hpp"

#include <atomic>

namespace troupe::relays {

/// Connects a cache actor with the event loop: runs its upstream calls, and sends it the feed's
/// events. It lives on the loop, in a `shared_ptr`.
class cache_link : public std::enable_shared_from_this<cache_link> {
public:
  /// `own` has the relay's user, and `callers` has none. All three must outlive the link.
  cache_link(clients::connection& own, clients::connection& callers, feed& source)
      : own_(own), callers_(callers), source_(source) {}

  /// Spawns the actor, which the caller has to end. Sets `host.call`.
  cache_actor spawn(caf::actor_system& system, std::shared_ptr<clients::event_loop> loop,
                    cache_host host);

  void on_feed(feed_update update);

private:
  void start(const cache_calls& calls);

  clients::connection& own_;
  clients::connection& callers_;
  feed& source_;
  cache_actor actor_;
  std::map<std::uint64_t, clients::operation_ptr> checks_, pages_;
  std::size_t max_backlog_bytes_ = 0;
  std::shared_ptr<std::atomic<std::size_t>> backlog_bytes_ =
    std::make_shared<std::atomic<std::size_t>>(0);
};

} // namespace troupe::relays
