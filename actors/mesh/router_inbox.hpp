#pragma once

#include "actors/mesh/router.hpp"

#include <atomic>
#include <cstddef>
#include <memory>

namespace troupe::meshes {

/// A router as its handles and proxies see it. Thread-safe.
struct router_inbox {
  explicit router_inbox(const mesh_options& options)
      : max_messages{options.max_requests}, max_bytes{options.max_buffered_bytes} {}

  /// Limits for the proxied messages in the router's mailbox. A proxy fails further ones, so that
  /// a flood can neither exhaust the memory nor delay the notice of a lost lease.
  const std::size_t max_messages;
  const std::size_t max_bytes;
  /// Set before the inbox is shared.
  caf::strong_actor_ptr router = {};

  std::atomic<std::size_t> messages = 0;
  std::atomic<std::size_t> bytes = 0;
  /// One-way messages beyond the limits, until the router has logged them.
  std::atomic<std::size_t> dropped = 0;
  std::atomic<bool> is_closed = false;
};

/// Returns an actor that serializes each message on its sender's thread, and passes it on.
caf::strong_actor_ptr make_proxy(const std::shared_ptr<router_inbox>& inbox, destination to,
                                 const interface_type* interface);

} // namespace troupe::meshes
