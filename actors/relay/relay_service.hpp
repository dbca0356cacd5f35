#pragma once

#include "actors/relay/relay_core.hpp"
#include "actors/runtime/routing/answer_router.hpp"
#include "actors/watch/session/watch_service.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace troupe::relays {

/// The feed is ready: starts a watch service on this host.
struct start_watches {
  std::shared_ptr<watch::watch_service_host> host;
};

/// The upstream has another history: ends the watch service, and its streams with this reason.
struct end_watches {
  std::string reason;
};

/// Asks whether the relay is healthy.
struct get_relay_health {};

/// Takes every call of a relay's clients. It owns the watch service, and fails if that, the hub or
/// the history fails.
using relay_service_actor = caf::typed_actor<
  // From an edge, the gateway or the pages.
  caf::reacts_to<call_batch>,
  // From the feed.
  caf::reacts_to<start_watches>, caf::reacts_to<end_watches>,
  caf::reacts_to<watch::end_relay_streams>,
  // From the feed: whether it follows an upstream that has a leader.
  caf::reacts_to<raft_status>,
  // Updates the health, and drives the watch service.
  caf::reacts_to<tick>,
  // Introduces an edge.
  caf::reacts_to<service::edge_joined>,
  // From the program that runs the relay.
  caf::replies_to<get_relay_health>::with<bool>>;

struct relay_service_host {
  relay_core core;
  /// Hands events to the forwarder.
  std::function<void(std::vector<call_event>&& events)> forward;
  /// Returns `feed_statistics::problem`.
  std::function<std::string()> feed_problem;
  /// Takes the events of LeaseKeepAlive streams.
  caf::typed_actor<caf::reacts_to<call_batch>> keep_alives;
  /// Takes the events of Range calls.
  caf::typed_actor<caf::reacts_to<call_batch>> cache = {};
};

struct relay_service_state {
  relay_service_state() = default;

  static inline const char* name = "relay.service";

  std::shared_ptr<relay_service_host> host;
  service::answer_router router;
  /// Kept for the next watch service, as is `leadership`.
  std::vector<service::edge_joined> edges;
  raft_status leadership;
  /// Null while the feed is not ready.
  watch::watch_service_actor watches;
  /// The hub and the history. The watch service is linked instead.
  std::vector<caf::actor_addr> vital;
};

relay_service_actor::behavior_type
relay_service_behavior(relay_service_actor::stateful_pointer<relay_service_state> self,
                       const std::shared_ptr<relay_service_host>& host);

} // namespace troupe::relays

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::relays::start_watches)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::relays::end_watches)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::relays::get_relay_health)
