#pragma once

#include "messages/auth.hpp"
#include "messages/errc.hpp"
#include "messages/health.hpp"
#include "messages/rpc.hpp"
#include "messages/subscription.hpp"
#include "messages/type_ids.hpp"

#include <caf/actor_system.hpp>
#include <caf/typed_actor.hpp>
#include <cstdint>

namespace troupe::watch {

/// Asks which caller the credentials of a subscription stand for.
struct identify_subscriber {
  /// The subscription. It has one question at a time.
  std::uint64_t number = 0;
  credentials_v1 credentials;
  /// Waits for a read index first. Not for a password, whose login always does.
  bool needs_current_state = false;
};

/// The response to `identify_subscriber`.
struct subscriber_identified {
  std::uint64_t number = 0;
  /// Why the login failed; `sender` is then anonymous.
  errc error = errc::none;
  caller sender;
};

/// Users, roles or permissions have changed.
struct recheck_subscriptions {};

/// What the authenticator needs of the subscription server.
using identity_listener =
  caf::typed_actor<caf::reacts_to<subscriber_identified>, caf::reacts_to<recheck_subscriptions>,
                   caf::reacts_to<member_health>>;

/// What it needs of the service.
using login_service =
  caf::typed_actor<caf::reacts_to<call_batch>, caf::replies_to<identify_token>::with<caller>>;

/// Checks the credentials of subscribers as a client of the service. It runs in the core system, so
/// that the service and the applier hold no handle of the subscription port's system. The service
/// bounds the number of pending logins. It ends with its listener.
using authenticator_actor = caf::typed_actor<
  // From the subscription server.
  caf::reacts_to<identify_subscriber>,
  // Responses to its calls.
  caf::reacts_to<rpc_answers>,
  // From the service; passed on to the listener.
  caf::reacts_to<member_health>,
  // From the applier.
  caf::reacts_to<auth_update>>;

struct authenticator_config {
  login_service service;
  /// `call_id::edge` of its calls.
  std::uint32_t edge = 0;
};

authenticator_actor spawn_authenticator(caf::actor_system& core, const authenticator_config& config,
                                        const identity_listener& listener);

} // namespace troupe::watch

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::identify_subscriber)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::subscriber_identified)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::watch::recheck_subscriptions)
