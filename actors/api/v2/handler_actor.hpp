#pragma once

#include "actors/api/gateway/gateway_actor.hpp"
#include "actors/api/v2/handler_core.hpp"
#include "actors/api/v2/waiter_actor.hpp"
#include "actors/apply/v2_feed.hpp"
#include "actors/edge/edge_actor.hpp"
#include "actors/edge/http_batch.hpp"
#include "messages/clock.hpp"
#include "messages/type_ids.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <cstdint>
#include <map>
#include <memory>

namespace troupe::v2_http {

/// Ends all waits. The response follows their last messages to the edges.
struct end_waits {
  wait_ending reason = wait_ending::shutdown;
};

/// Serves the v2 API. Like the JSON gateway, it is the edge of its own calls to the service.
using handler_actor = caf::typed_actor<
  // From an edge: requests, and what became of them.
  caf::reacts_to<http_batch>,
  // From the service, the applier and the readers: the results of its calls.
  caf::reacts_to<rpc_answers>,
  // From the applier: the events for the waits.
  caf::reacts_to<apply::v2_update>,
  // From the applier: the members changed.
  caf::reacts_to<members_applied>,
  // From the applier: users or roles changed, which may end waits.
  caf::reacts_to<auth_update>,
  // From the service: ends the waits if the member is not serving.
  caf::reacts_to<member_health>,
  // From a waiter.
  caf::reacts_to<waiter_done>,
  // Notes a change of the leader, for /v2/stats/self.
  caf::reacts_to<tick>,
  // Introduces an edge.
  caf::reacts_to<gateway::gateway_edge_joined>,
  // From the node, before it closes the client port.
  caf::replies_to<end_waits>::with<bool>>;

struct handler_host {
  void carry_out(handler_output&& out, handler_actor::pointer self);

  handler_core core;
  call_sink service;
  std::shared_ptr<const clock> time;
  std::shared_ptr<output_budget> output;
  std::map<std::uint32_t, gateway::gateway_edge> edges = {};
  /// Holds the only handle of each waiter, so a waiter ends when it is erased.
  std::map<std::uint64_t, waiter_actor> waiters = {};
};

struct handler_state {
  handler_state() = default;

  static inline const char* name = "v2.handler";

  std::shared_ptr<handler_host> host;
};

handler_actor::behavior_type handler_behavior(handler_actor::stateful_pointer<handler_state> self,
                                              const std::shared_ptr<handler_host>& host);

} // namespace troupe::v2_http

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::v2_http::end_waits)
