#pragma once

#include "actors/api/v2/waiter_core.hpp"
#include "actors/edge/edge_actor.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <cstdint>
#include <memory>
#include <vector>

namespace troupe::v2_http {

struct wait_events {
  std::vector<wait_event> events;
};

struct start_wait {
  std::uint64_t after_index = 0;
};

struct wait_writable {};

/// From a waiter to the handler: it has ended its response, and quits.
struct waiter_done {
  std::uint64_t number = 0;
};

/// One wait or stream of /v2/keys. The handler ends it when its client disconnects.
using waiter_actor = caf::typed_actor<
  // Matching events, in index order.
  caf::reacts_to<wait_events>,
  // The history has no further event for it.
  caf::reacts_to<start_wait>,
  // The client has read what was sent.
  caf::reacts_to<wait_writable>>;

struct waiter_host {
  waiter_core core;
  std::uint64_t number = 0;
  caf::typed_actor<caf::reacts_to<http_body_parts>> edge;
  caf::typed_actor<caf::reacts_to<waiter_done>> handler;
};

struct waiter_state {
  waiter_state() = default;

  static inline const char* name = "v2.waiter";

  std::shared_ptr<waiter_host> host;
};

waiter_actor::behavior_type waiter_behavior(waiter_actor::stateful_pointer<waiter_state> self,
                                            const std::shared_ptr<waiter_host>& host);

} // namespace troupe::v2_http

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::v2_http::wait_events)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::v2_http::start_wait)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::v2_http::wait_writable)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::v2_http::waiter_done)
