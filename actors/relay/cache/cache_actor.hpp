#pragma once

#include "actors/relay/cache/cache_core.hpp"
#include "actors/runtime/routing/answer_router.hpp"

#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <functional>

namespace troupe::relays {

struct cache_events {
  feed_update update;
  /// Counts the events as backlog until the message is destroyed.
  std::shared_ptr<void> backlog_charge;
};

struct cache_check_done {
  std::uint64_t id = 0;
  etcdserverpb::ResponseHeader header;
};

struct cache_page_read {
  std::uint64_t id = 0;
  etcdserverpb::RangeResponse page;
};

struct continue_cached_reads {};

/// Runs a `cache_core`. It needs a thread of its own, because a large response takes long to build.
using cache_actor = caf::typed_actor<
  // From the relay's service: the events of all Range calls.
  caf::reacts_to<call_batch>,
  // From the feed.
  caf::reacts_to<cache_events>,
  // The results of `cache_host::call`.
  caf::reacts_to<cache_check_done>, caf::reacts_to<cache_page_read>,
  // From itself.
  caf::reacts_to<continue_cached_reads>,
  // Forwards the reads that have waited too long.
  caf::reacts_to<tick>,
  // Introduces an edge.
  caf::reacts_to<service::edge_joined>>;

struct cache_host {
  cache_config config;
  std::shared_ptr<const clock> time;
  /// Starts upstream calls.
  std::function<void(cache_calls&& calls)> call;
  /// Hands events to the forwarder.
  std::function<void(std::vector<call_event>&& events)> forward;
};

struct cache_actor_state {
  cache_actor_state() = default;

  static inline const char* name = "relay.cache";

  std::shared_ptr<const cache_host> host;
  std::optional<cache_core> core;
  service::answer_router router;
  bool will_continue = false;
};

cache_actor::behavior_type cache_behavior(cache_actor::stateful_pointer<cache_actor_state> self,
                                          const std::shared_ptr<const cache_host>& host);

} // namespace troupe::relays

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::relays::cache_events)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::relays::cache_check_done)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::relays::cache_page_read)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::relays::continue_cached_reads)
