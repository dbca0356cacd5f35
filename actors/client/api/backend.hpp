#pragma once

#include "actors/client/transport/channel.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <troupe/client.hpp>

namespace troupe::clients {

/// The time and transport of a client.
struct backend {
  std::shared_ptr<event_loop> loop;
  /// One per endpoint, on `loop`. Not empty.
  channel_list channels;
  /// See `connection_options`.
  std::optional<std::uint32_t> spread = {};
  std::chrono::nanoseconds silence_timeout = {};
};

/// Returns a client that owns `parts` and stops the loop when its last copy is destroyed. The
/// endpoints, TLS settings and `silence_timeout` of `options` are not used.
client make_client(backend parts, const client_options& options);

} // namespace troupe::clients
