#pragma once

#include "actors/api/service/grpc_health.hpp"
#include "messages/rpc.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace troupe::relays {

/// What one step of a `relay_core` asks its host to send.
struct relay_output {
  /// To the watch service.
  std::vector<call_event> watches;
  /// To the cache.
  std::vector<call_event> reads;
  /// To the keep-alive actor.
  std::vector<call_event> keep_alives;
  /// To the forwarder.
  std::vector<call_event> forwarded;
  /// To the edges.
  std::vector<rpc_answer> answers;
};

/// Routes the calls of a relay's clients, refuses cycles, and answers health checks. Pure.
class relay_core {
public:
  /// `probe_edge` is the `call_id::edge` of the reads with which the health pages probe the relay.
  relay_core(std::string relay_id, std::uint32_t probe_edge);

  void on(call_event event, relay_output& out);

  /// `problem` says why the relay is unhealthy, and is empty if it is healthy. Without a watch
  /// service, Watch calls are refused.
  void set_state(std::string problem, bool has_watch_service, relay_output& out);

private:
  rpc_answer answer_page_probe(const call_event& probe) const;
  rpc_answer unhealthy(call_id call) const;

  std::string relay_id_;
  std::uint32_t probe_edge_;
  std::string problem_ = "starting";
  bool has_watch_service_ = false;
  service::grpc_health health_{false};
};

} // namespace troupe::relays
