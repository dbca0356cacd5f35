#pragma once

#include "actors/mesh/router.hpp"

#include <atomic>
#include <cstddef>
#include <memory>

namespace troupe::meshes {

/// A router as its handles and proxies see it. Thread-safe.
struct router_inbox {
  explicit router_inbox(const router_config& config)
      : max_messages{config.options.max_requests}, max_bytes{config.options.max_buffered_bytes},
        timeout{config.options.timeout}, wall_clock{config.wall_clock} {}

  /// Runs `callback` in the router, unless that has exited.
  void post(std::function<void()> callback) const;

  /// Reads the router's clock.
  time_point steady_now() const {
    return router->home_system->clock().now();
  }

  reminder::time now() const {
    return std::chrono::floor<std::chrono::milliseconds>(wall_clock());
  }

  /// Limits for the proxied messages in the router's mailbox. A proxy fails further ones, so that
  /// a flood can neither exhaust the memory nor delay the notice of a lost lease.
  const std::size_t max_messages;
  const std::size_t max_bytes;
  const std::chrono::milliseconds timeout;
  const std::function<std::chrono::system_clock::time_point()> wall_clock;
  /// Set before the inbox is shared.
  caf::strong_actor_ptr router = {};

  std::atomic<std::size_t> messages = 0;
  std::atomic<std::size_t> bytes = 0;
  /// One-way messages beyond the limits, until the router has logged them.
  std::atomic<std::size_t> dropped = 0;
  std::atomic<bool> is_closed = false;
  /// Since the last renewal of the lease, the router has run, or an actor has started, or has begun
  /// or finished a request. The client's thread shares it, and may outlive the actor system.
  const std::shared_ptr<std::atomic<bool>> has_progress = std::make_shared<std::atomic<bool>>(true);
};

/// Returns an actor that serializes each message on its sender's thread, and passes it on.
caf::strong_actor_ptr make_proxy(const std::shared_ptr<router_inbox>& inbox, destination to,
                                 const interface_type* interface);

} // namespace troupe::meshes
