#pragma once

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/typed_actor.hpp>
#include <memory>

namespace troupe::v2 {

struct applied_changes;

} // namespace troupe::v2

namespace troupe::apply {

/// From the applier: a batch with v2 entries was applied. Readers already see it, and its responses
/// are sent afterwards.
struct v2_update {
  /// Never null. Defined in messages/v2.hpp.
  std::shared_ptr<const v2::applied_changes> applied;
};

using v2_sink = caf::typed_actor<caf::reacts_to<v2_update>>;

/// Subscribes an actor to all later v2 updates, in place of the previous subscriber.
struct follow_v2 {
  v2_sink listener;
};

} // namespace troupe::apply

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::v2_update)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::apply::follow_v2)
