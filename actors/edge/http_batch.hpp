#pragma once

#include "messages/http.hpp"

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>
#include <vector>

namespace troupe {

/// The plain HTTP input of one round of an edge. The requests precede the events.
struct http_batch {
  std::vector<http_request> requests;
  /// Includes the events of requests that went to other actors.
  std::vector<http_event> events;
};

using http_batch_sink = caf::typed_actor<caf::reacts_to<http_batch>>;

} // namespace troupe

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::http_batch)
