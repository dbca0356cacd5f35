#pragma once

#include "actors/watch/events/handles.hpp"
#include "actors/watch/subscription.hpp"

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>

namespace troupe::watch {

/// Where subscribers get their events.
struct subscriber_source {
  hub_actor hub;
  history_actor history;
  /// Returns the revision after which a subscription "from now on" starts, or 0 to leave that to
  /// the hub. Called on any thread; must not block.
  std::function<std::int64_t()> revision;
};

/// The in-process subscriptions of a node or relay. Each has a callback queue and, while there is a
/// source, a subscriber actor. Thread-safe. Only `close` waits or runs host code.
class subscriber_set : public std::enable_shared_from_this<subscriber_set> {
public:
  /// A subscriber with queued events is paused if they, or those of all subscribers, reach this.
  static constexpr std::size_t max_backlog_bytes = std::size_t{1} << 20;
  static constexpr std::size_t max_total_backlog_bytes = std::size_t{64} << 20;

  /// See `node::subscribe`. Without a source, the subscription starts at the next `attach`.
  subscription add(watch_interest interest, std::int64_t start_revision,
                   subscriber_callbacks calls);

  /// Starts or continues all subscriptions. The actors that `suspend` stopped must have exited.
  void attach(subscriber_source source);

  /// Stops the actors and drops all actor handles. The next source continues the same history.
  void suspend();

  /// Drops the source and ends all subscriptions with `errc::unhealthy`.
  void reset();

  /// The same, and until the next `attach`, `add` returns empty subscriptions.
  void refuse();

  /// The same, but permanently: a later `attach` does nothing.
  void fail();

  /// Delivers queued events until `drain` after `start`, and then ends all subscriptions as their
  /// destructors do. `add` then returns empty ones. There must be no source. May be called twice.
  void close(std::chrono::steady_clock::time_point start, std::chrono::milliseconds drain);

private:
  class entry;

  /// Counts `batch` in `backlog_bytes_`, once, for as long as any result for it exists.
  std::shared_ptr<const void> charge(const std::shared_ptr<const event_batch>& batch,
                                     std::size_t bytes);

  std::atomic<std::size_t> backlog_bytes_ = 0;
  std::mutex charges_mutex_;
  std::map<const void*, std::weak_ptr<const void>> charges_;
  /// Guards the members below. Actor handles are used only under it, so none outlives its system.
  std::mutex mutex_;
  std::list<std::shared_ptr<entry>> entries_;
  subscriber_source source_;
  /// The last revision of a suspended source; 0 if there is none.
  std::int64_t suspended_at_ = 0;
  bool refusing_ = false;
  bool ended_ = false;
};

} // namespace troupe::watch
