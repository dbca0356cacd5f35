#pragma once

#include "actors/admission/byte_share.hpp"
#include "actors/admission/memory_plan.hpp"
#include "actors/admission/output_budget.hpp"
#include "actors/admission/request_account.hpp"
#include "actors/edge/protocol/client_log.hpp"
#include "actors/edge/protocol/http_rules.hpp"
#include "actors/edge/protocol/reconnect_gate.hpp"
#include "actors/runtime/counters/rpc_counters.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

namespace troupe {

/// A read whose response found no room in the output budget. It is executed again when there is.
struct postponed_read {
  std::uint64_t connection = 0;
  std::int32_t stream = 0;
  /// Size of the dropped response.
  std::size_t bytes = 0;
  /// See `flow_id`.
  std::uint64_t client = 0;
};

/// Logged for a stream or connection that is evicted from the output budget.
inline constexpr std::string_view eviction_cause =
  "the client is not reading and the buffer for unsent responses is full; fix the client or raise "
  "--memory-budget-bytes";

/// What the connections of one edge share: the bytes they hold together and how many they may,
/// where their calls are counted, and the rules for plain HTTP.
struct edge_shared {
  /// Parts of requests that are not complete, and open streams. Beyond it a connection that holds
  /// more than its fair share of them loses the request with which it grows: "too many requests".
  std::size_t requests = 0;
  std::size_t max_requests = memory_plan::max_request_bytes_per_thread;
  /// Dispatched requests that are still in memory; beyond `max_requests`, likewise.
  request_account::total_ptr under_way = std::make_shared<std::atomic<std::size_t>>();
  /// Announced sizes of the large HTTP/2 requests that are being received, and of the gRPC calls
  /// among them that are unanswered. See `receive_windows`.
  std::size_t large_requests = 0;
  /// Unsent responses of the whole node. Never null.
  std::shared_ptr<output_budget> output = std::make_shared<output_budget>();
  /// At most one per open stream.
  std::vector<postponed_read> postponed_reads;
  /// The broker logs and clears these after each round.
  std::vector<client_warning> warnings;
  std::vector<slow_call> slow_calls;
  /// See `edge_config::quarantined`.
  bool quarantined = false;
  std::shared_ptr<reconnect_gate> reconnects = std::make_shared<reconnect_gate>();
  /// Null: nowhere.
  std::shared_ptr<metrics::rpc_counters> calls;
  http_rules http;

  /// A stream's producer may go on once this many bytes or fewer are unsent.
  std::size_t low_water(std::size_t usual_bytes) const {
    return output->is_under_pressure() ? 0 : usual_bytes;
  }

  /// Whether a connection must not dispatch a further request of this size. Most of the room
  /// beyond `max_requests` is kept for small requests.
  bool refuses_request(const request_account& account, std::size_t bytes) const {
    const auto total = *under_way + bytes;
    return refuses(total, max_requests, account.bytes() + bytes)
           || (bytes > 65'536 && total > max_requests + max_requests / 8);
  }

  /// Whether a connection that holds `held` of a `total` shall take no more: beyond `max`, if it
  /// holds more than a sixteenth of that, so that a few cannot shut out the others; beyond twice as
  /// much, in any case.
  static bool refuses(std::size_t total, std::size_t max, std::size_t held) {
    return total > max && (held > max / 16 || total / 2 > max);
  }
};

} // namespace troupe
