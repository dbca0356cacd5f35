#pragma once

#include "actors/grpc/status_table.hpp"

#include <string>

namespace troupe::clients {

/// Begins the error of a relay whose own credentials the cluster refuses. Another relay may work.
inline constexpr std::string_view relay_without_access = "relay: no access to the cluster";

/// How a call or a stream ended.
struct call_status {
  grpc_code code = grpc_code::ok;
  std::string message = {};
  /// Set on a failure if the request certainly changed nothing and never will. A channel sets it if
  /// the request was not sent. A connection also sets it for a read, and for a server's refusal.
  bool not_executed = false;
  /// Why no endpoint could be reached, if that is what failed.
  std::string connection_problem = {};
  /// `connection_problem` describes a failed TLS handshake.
  bool tls_failure = false;
  /// The server refused a stream's token. The connection logs in before its next call or stream.
  bool token_expired = false;
  /// Every channel that the call could use is closed for good.
  bool closed = false;

  bool ok() const {
    return code == grpc_code::ok;
  }

  /// Returns whether the same call may succeed later or on another member.
  bool is_transient() const {
    return !closed
           && (code == grpc_code::unavailable || code == grpc_code::deadline_exceeded
               || message.starts_with(relay_without_access));
  }
};

/// A deadline looks the same wherever in the client it passes.
inline call_status deadline_passed() {
  return {grpc_code::deadline_exceeded, "Deadline Exceeded"};
}

/// Returns the diagnosis of a channel that is not ready.
inline call_status unreachable(const std::string& problem, bool tls_failure = false) {
  return {.code = grpc_code::unavailable,
          .message = problem,
          .not_executed = true,
          .connection_problem = problem,
          .tls_failure = tls_failure};
}

} // namespace troupe::clients
