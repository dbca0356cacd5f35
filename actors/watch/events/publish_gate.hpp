#pragma once

#include "actors/watch/events/publish.hpp"

#include <cstddef>
#include <mutex>
#include <optional>
#include <utility>

namespace troupe::watch {

/// Saves the `publish` messages from the applier to a hub that has no watchers. While the gate is
/// closed, it merges them into one without events, which the hub takes before its next message.
/// Updates that are held after a registration was sent therefore overtake it. Thread-safe.
class publish_gate {
public:
  /// For the applier, which has yet to add the events to `update`. Returns false if the gate is
  /// open, and `update` must be sent.
  bool try_hold(const publish& update) {
    const std::scoped_lock lock{mutex_};
    if (!is_closed_) {
      ++in_flight_;
      return false;
    }
    const auto first = held_ ? held_->first : update.first;
    held_ = update;
    held_->first = first;
    return true;
  }

  /// For the hub, after each `publish` message. The gate closes only when no other is in flight,
  /// because the held one would overtake it.
  void on_received(bool is_hub_idle) {
    const std::scoped_lock lock{mutex_};
    is_closed_ = --in_flight_ == 0 && is_hub_idle && !stays_open_;
  }

  /// Holds no further update. For a caller that sends a registration without a start revision, and
  /// promises all later events without waiting for the hub's response.
  void keep_open() {
    const std::scoped_lock lock{mutex_};
    stays_open_ = true;
    is_closed_ = false;
  }

  /// For the hub. Returns what the gate has held.
  std::optional<publish> open() {
    const std::scoped_lock lock{mutex_};
    is_closed_ = false;
    return std::exchange(held_, std::nullopt);
  }

private:
  std::mutex mutex_;
  bool is_closed_ = false;
  bool stays_open_ = false;
  std::size_t in_flight_ = 0;
  std::optional<publish> held_;
};

} // namespace troupe::watch
