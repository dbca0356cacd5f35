#pragma once

#include "actors/relay/leases/keep_alive_core.hpp"
#include "actors/runtime/counters/counter.hpp"
#include "actors/runtime/routing/answer_router.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <functional>
#include <memory>
#include <vector>

namespace troupe::relays {

struct stream_reports {
  std::vector<stream_report> reports;
};

/// Serves the LeaseKeepAlive streams of a relay's clients.
using keep_alive_actor = caf::typed_actor<
  // From the relay service.
  caf::reacts_to<call_batch>,
  // From `upstream_streams`.
  caf::reacts_to<stream_reports>,
  // Drives retries and timeouts.
  caf::reacts_to<tick>,
  // Introduces an edge.
  caf::reacts_to<service::edge_joined>>;

/// Thread-safe.
struct keep_alive_counters {
  metrics::gauge client_streams;
  metrics::gauge upstream_streams;
  metrics::counter rejected;
};

struct keep_alive_host {
  /// See `keep_alive_core`.
  std::size_t max_bytes = 0;
  std::shared_ptr<const clock> time;
  std::shared_ptr<keep_alive_counters> counters;
  /// Hands commands to `upstream_streams`.
  std::function<void(std::vector<stream_command>&&)> run;
};

struct keep_alive_state {
  keep_alive_state() = default;

  static inline const char* name = "relay.keep_alives";

  keep_alive_host host;
  std::unique_ptr<keep_alive_core> core;
  service::answer_router router;
};

keep_alive_actor::behavior_type
keep_alive_behavior(keep_alive_actor::stateful_pointer<keep_alive_state> self,
                    const keep_alive_host& host);

} // namespace troupe::relays

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::relays::stream_reports)
