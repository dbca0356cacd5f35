#pragma once

#include "actors/diagnostics/metrics/node_metrics.hpp"
#include "actors/diagnostics/page_core.hpp"
#include "actors/edge/edge_actor.hpp"
#include "actors/peer/peer_counters.hpp"
#include "messages/clock.hpp"
#include "messages/type_ids.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <cstdint>
#include <map>
#include <memory>

namespace troupe::console {

class console_core;

} // namespace troupe::console

namespace troupe::service {

/// What the pages know of an edge.
using page_edge = caf::typed_actor<caf::reacts_to<http_response>>;

/// Introduces an edge to the pages: requests of this number are answered there.
struct page_edge_joined {
  std::uint32_t edge = 0;
  page_edge handle;
};

using console_service =
  caf::typed_actor<caf::replies_to<identify_token>::with<caller>, caf::reacts_to<rpc_answers>>;

/// Gives the pages the console's routes. It must precede the first request for one.
struct serve_console {
  std::shared_ptr<console::console_core> core;
  console_service service;
  std::shared_ptr<peer::peer_counters> peers;
};

/// Serves the pages of the client port that are no API.
using http_pages_actor = caf::typed_actor<
  // From an edge: one complete request; each gets exactly one answer.
  caf::reacts_to<http_request>,
  // From a reader or the service: how a probe came out. The pages are the edge of their probes and
  // join the answering actors as such.
  caf::reacts_to<rpc_answers>,
  // Looks after deadlines.
  caf::reacts_to<tick>,
  // Introduces an edge.
  caf::reacts_to<page_edge_joined>,
  // From the node of a member.
  caf::reacts_to<serve_console>,
  // From the service, which also forwards the response.
  caf::reacts_to<diagnostics_call>,
  // From a peer link, for the console.
  caf::reacts_to<status_report_v1>, caf::reacts_to<status_details_v1>>;

/// What the pages work with.
struct http_pages_host {
  /// @param probes takes the reads that probe the node.
  http_pages_host(page_core core, call_sink probes, std::shared_ptr<metrics::node_metrics> metrics,
                  std::shared_ptr<const clock> time);

  void carry_out(page_output&& out) const;
  void report(const page_verdict& verdict) const;
  void respond(http_response&& response) const;

  page_core core;
  call_sink probes;
  std::shared_ptr<metrics::node_metrics> metrics;
  std::shared_ptr<const clock> time;
  std::map<std::uint32_t, page_edge> edges;
  /// Its core is null on a relay.
  serve_console console;
  /// When the next tick that was scheduled for the console arrives.
  time_point console_tick = time_point::max();
};

struct http_pages_state {
  http_pages_state() = default;

  static inline const char* name = "service.pages";

  std::shared_ptr<http_pages_host> host;
};

http_pages_actor::behavior_type
http_pages_behavior(http_pages_actor::stateful_pointer<http_pages_state> self,
                    const std::shared_ptr<http_pages_host>& host);

} // namespace troupe::service

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::service::page_edge_joined)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::service::serve_console)
