#pragma once

#include "actors/relay/feed/feed.hpp"
#include "actors/watch/watcher/subscriber.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

namespace troupe::relays {

/// The in-process subscriptions of a relay. It lives on the loop.
class local_subscribers {
public:
  struct request {
    watch::watch_interest interest;
    std::int64_t start_revision = 0;
    watch::subscriber_callbacks calls;
  };

  explicit local_subscribers(caf::actor_system& system) : system_(system) {}

  /// Ends all subscriptions without a callback.
  ~local_subscribers();

  local_subscribers(const local_subscribers&) = delete;
  local_subscribers& operator=(const local_subscribers&) = delete;

  /// A subscription waits until `start` if the feed is not ready.
  void add(std::uint64_t id, request wanted);
  void remove(std::uint64_t id);

  void start(const feed_actors& source);

  /// Ends the running subscriptions with `errc::unhealthy`. New ones wait for `start`.
  void reset();

private:
  caf::actor_system& system_;
  std::optional<feed_actors> source_;
  std::map<std::uint64_t, request> waiting_;

  struct running {
    watch::subscriber_actor actor;
    std::weak_ptr<const watch::subscriber_context> context;
  };

  std::map<std::uint64_t, running> running_;
};

} // namespace troupe::relays
