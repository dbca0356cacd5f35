#pragma once

#include "actors/grpc/status_table.hpp"
#include "actors/runtime/counters/rpc_counters.hpp"
#include "messages/rpc_method.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace troupe {

/// A connection or call that the member refused or ended, for the log.
struct client_warning {
  enum class what : std::uint8_t {
    rejected_connection,
    closed_connection,
    rejected_call,
    reset_stream,
  };

  what kind = what::closed_connection;
  std::string remote;
  std::string cause;
  /// Null for a whole connection.
  const rpc_shape* method = nullptr;
};

/// A unary call that took longer than `--warning-unary-request-duration`, for the log.
struct slow_call {
  const rpc_shape* method = nullptr;
  std::string remote;
  std::chrono::nanoseconds took{0};
  std::size_t request_bytes = 0;
  std::size_t response_bytes = 0;
  grpc_code code = grpc_code::ok;
  std::string content = {};

  /// The entry for the console's list of slow requests.
  metrics::slow_request ended_at(time_point now) const {
    return {now, method->method, took, request_bytes, response_bytes, static_cast<unsigned>(code)};
  }
};

/// False for methods without `has_latency`.
bool is_slow_call(const rpc_shape& method, std::chrono::nanoseconds took,
                  std::chrono::nanoseconds threshold);

/// Describes a serialized KV request by its keys, shortened, and never by a value. Of a transaction
/// it shows the first entry of each list. Empty for other methods. The request may be malformed,
/// and the cost does not grow with its size.
std::string request_content(rpc_method method, std::string_view request);

void write_log(const client_warning& warning);
void write_log(const slow_call& call);

} // namespace troupe
