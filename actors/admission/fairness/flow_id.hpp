#pragma once

#include "messages/rpc.hpp"

#include <cstdint>
#include <functional>
#include <string_view>

namespace troupe {

/// Identifies the calls that share one part of a contended resource. Both fields are hashes.
struct flow_id {
  /// The user, or the host of an anonymous caller.
  std::uint64_t client = 0;
  std::uint64_t connection = 0;
};

/// Returns the `flow_id::client` of an anonymous caller at `host:port`.
inline std::uint64_t client_at(std::string_view remote) {
  return std::hash<std::string_view>{}(remote.substr(0, remote.rfind(':')));
}

/// Returns the `flow_id::client` of a user.
inline std::uint64_t client_named(std::string_view user) {
  return ~std::hash<std::string_view>{}(user);
}

/// Returns the `flow_id::client` of a call that the service has seen.
inline std::uint64_t client_of(const call_metadata& metadata) {
  const auto& user = metadata.user.name();
  return user.empty() ? client_at(metadata.remote) : client_named(user);
}

/// @param metadata may be null.
inline flow_id flow_of(call_id call, const call_metadata* metadata, const caller_ptr& sender) {
  const std::hash<std::string_view> hash;
  const auto& known = caller_of(sender);
  const std::string_view remote = metadata != nullptr ? metadata->remote : known.remote;
  // The gateway and the v2 handler number requests, not connections, so a port is more exact.
  const bool has_port = remote.find(':') != std::string_view::npos && !remote.ends_with(":0");
  return {.client = known.user.empty() ? client_at(remote) : client_named(known.user),
          .connection =
            has_port ? hash(remote) : (std::uint64_t{call.edge} << 48) ^ call.connection};
}

} // namespace troupe
