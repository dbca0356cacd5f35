#pragma once

#include "messages/rpc.hpp"

#include <set>
#include <vector>

namespace troupe::service {

/// Serves grpc.health.v1.Health for the empty service name. As in grpc-go, any other name is
/// NOT_FOUND for Check and SERVICE_UNKNOWN for Watch. Pure.
class grpc_health {
public:
  explicit grpc_health(bool serving) : serving_(serving) {}

  /// Takes an event of a Check or Watch call.
  void on(const call_event& event, std::vector<rpc_answer>& out);

  /// Sends a change to the open Watch calls.
  void set_serving(bool serving, std::vector<rpc_answer>& out);

private:
  rpc_answer current_status(call_id call) const;

  bool serving_;
  /// Bounded by the edges' limits on streams.
  std::set<call_id> watchers_;
};

} // namespace troupe::service
