#pragma once

#include "actors/watch/remote/authenticator.hpp"
#include "actors/watch/remote/remote_watcher.hpp"
#include "actors/watch/remote_handles.hpp"

#include <caf/actor_addr.hpp>
#include <caf/actor_system.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>

namespace troupe::watch {

/// From the node to the face, before the port listens.
struct authenticate_with {
  authenticator_actor authenticator;
};

/// From `remote_context::authority`, about one subscription.
struct subscription_access {
  std::uint64_t number = 0;
  access_update update;
};

using face_actor = subscription_face::extend<
  // From a subscriber.
  caf::reacts_to<subscribe_v2>, caf::reacts_to<subscribe_v3>,
  // From the authority.
  caf::reacts_to<subscription_access>,
  // From the watchers.
  caf::reacts_to<remote_parcel>,
  // From the authenticator.
  caf::reacts_to<subscriber_identified>, caf::reacts_to<recheck_subscriptions>,
  caf::reacts_to<member_health>,
  // From the node.
  caf::reacts_to<authenticate_with>, caf::reacts_to<end_subscriptions>>;

struct face_config {
  std::shared_ptr<const remote_context> context;
  /// Where the watchers live: the system of the hub, which tells them apart by their actor ids.
  caf::actor_system* core = nullptr;
};

struct face_state {
  face_state() = default;
  ~face_state();

  static inline const char* name = "watch.remote_face";

  struct entry {
    caf::strong_actor_ptr subscriber;
    watch_interest interest;
    std::int64_t start_revision = 0;
    /// 0: no progress messages.
    std::chrono::milliseconds progress_interval{0};
    /// Null while the credentials are being checked.
    remote_watcher_actor watcher = {};
    caller sender = {};
    /// The subscriber's token, or empty for none, while a refusal would need a read index first.
    std::optional<std::string> unconfirmed_token = {};
    /// Null without an authority.
    std::unique_ptr<access_holder> access = {};
    /// The id of the awaited response to a progress message.
    std::optional<caf::message_id> progress_in_flight = {};
  };

  face_config config;
  authenticator_actor authenticator;
  bool serving = true;
  std::uint64_t last_number = 0;
  std::map<std::uint64_t, entry> subscriptions;
  /// The subscription of a subscriber, and that of a watcher.
  std::map<caf::actor_addr, std::uint64_t> numbers;
};

/// Takes subscriptions of other programs and hands them what they wait for.
face_actor::behavior_type face_behavior(face_actor::stateful_pointer<face_state> self,
                                        const face_config& config);

} // namespace troupe::watch

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::authenticate_with)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::subscription_access)
