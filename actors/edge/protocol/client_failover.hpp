#pragma once

#include <cstdint>
#include <string_view>

namespace troupe {

/// How a client's library can be made to send a refused call to another endpoint.
enum class client_failover : std::uint8_t {
  /// It cannot, or it has only this endpoint. It gets the call's status.
  none,
  /// It resends a call once after REFUSED_STREAM, and avoids an endpoint that is slow to connect.
  after_reset,
  /// The same, but it resends only a call that a GOAWAY excludes.
  after_goaway,
  /// As `after_goaway`, but it leaves its first endpoint only if a connection to that fails.
  after_failed_connect,
};

/// Judges a client by the fields `user-agent` and `:authority` of its call.
client_failover failover_of(std::string_view user_agent, std::string_view authority);

} // namespace troupe
