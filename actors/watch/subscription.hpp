#pragma once

#include "actors/watch/cursor.hpp"
#include "actors/watch/event_batch.hpp"

#include <functional>
#include <utility>

namespace troupe::watch {

/// Each may be empty. See "Threads and callbacks" in docs/develop/library.md.
struct subscriber_callbacks {
  /// Events of the interest, each once and in order; never empty. What one transaction changed
  /// comes together. May be kept: nobody changes a batch.
  std::function<void(const watch_events&)> on_events;
  /// The last call: events were compacted or cannot be read, the node or relay has failed or lost
  /// its history (`errc::unhealthy`), or `on_events` threw (`errc::internal`, and
  /// `std::current_exception()` returns the exception).
  std::function<void(const cursor_end&)> on_end;
};

/// Ends a watch of this process when it goes. The watch also ends with its node.
class subscription {
public:
  subscription() = default;

  explicit subscription(std::function<void()> cancel) : cancel_(std::move(cancel)) {}

  subscription(subscription&& other) noexcept : cancel_(std::exchange(other.cancel_, nullptr)) {}

  subscription& operator=(subscription&& other) noexcept {
    subscription replaced{std::move(other)};
    std::swap(cancel_, replaced.cancel_);
    return *this;
  }

  /// No callback starts afterwards. Waits for a running one, unless called from a callback.
  ~subscription() {
    if (cancel_)
      cancel_();
  }

  /// Returns false for an empty subscription, which makes no callback.
  explicit operator bool() const {
    return cancel_ != nullptr;
  }

private:
  std::function<void()> cancel_;
};

} // namespace troupe::watch
