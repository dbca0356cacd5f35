#include "actors/watch/remote_subscription.hpp"

#include "actors/runtime/failure/failure.hpp"
#include "actors/runtime/port/random_node_id.hpp"

#include <algorithm>
#include <caf/actor_cast.hpp>
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/io/middleman.hpp>
#include <caf/send.hpp>
#include <caf/stateful_actor.hpp>
#include <caf/typed_event_based_actor.hpp>
#include <limits>
#include <utility>

namespace troupe::watch {

namespace {

struct client_state {
  client_state() = default;

  static inline const char* name = "watch.remote_subscriber";

  subscription_face node;
  remote_calls calls;
  /// The node has responded to the `subscribe_v2` or `subscribe_v3`.
  bool received = false;
};

using client_actor = remote_subscriber::extend<caf::reacts_to<progress_v1>>;
using client_pointer = client_actor::stateful_pointer<client_state>;

void end(client_pointer self, const lost_v1& why) {
  if (self->state.calls.on_lost)
    self->state.calls.on_lost(why);
  self->quit();
}

/// Sends a subscription that an older node does not know, and calls `unsupported` if so. CAF drops
/// a message of an unknown type silently, so a request that all nodes know follows it. Responses
/// arrive in order: if that one is answered first, the subscription was dropped.
template <class Subscribe, class Handler>
void subscribe_or(client_pointer self, const Subscribe& wanted, Handler unsupported) {
  const auto& node = self->state.node;
  // A lost connection is reported by the down handler.
  const auto ignore = [](const caf::error&) {};
  self
    ->request(caf::actor_cast<caf::typed_actor<caf::reacts_to<Subscribe>>>(node), caf::infinite,
              wanted)
    .then([self] { self->state.received = true; }, ignore);
  self->request(node, caf::infinite, credit_v1{})
    .then(
      [self, unsupported] {
        if (!self->state.received)
          unsupported();
      },
      ignore);
}

/// Uses the oldest message that can express the subscription.
void send_subscription(client_pointer self, const subscribe_v1& wanted,
                       const credentials_v1& credentials) {
  const auto& calls = self->state.calls;
  const auto send_v1 = [self, wanted] { self->send(self->state.node, wanted); };
  if (calls.on_progress) {
    const auto interval_ms = std::clamp<std::int64_t>(calls.progress_interval.count(), 0,
                                                      std::numeric_limits<std::uint32_t>::max());
    subscribe_or(self, subscribe_v3{wanted, credentials, static_cast<std::uint32_t>(interval_ms)},
                 [self] { end(self, lost_v1{loss::malformed}); });
  } else if (credentials != credentials_v1{}) {
    // A node without `subscribe_v2` has no authentication, and so needs no credentials.
    subscribe_or(self, subscribe_v2{wanted, credentials}, send_v1);
  } else {
    send_v1();
  }
}

client_actor::behavior_type client(client_pointer self, const subscription_face& node,
                                   const subscribe_v1& wanted, const remote_calls& calls,
                                   const credentials_v1& credentials) {
  self->state.node = node;
  self->state.calls = calls;
  self->set_exception_handler(failure_of);
  self->set_exit_handler([self](const caf::exit_msg& message) {
    self->send(self->state.node, unsubscribe_v1{});
    self->quit(message.reason);
  });
  self->set_down_handler([self](const caf::down_msg&) { end(self, lost_v1{loss::disconnected}); });
  self->monitor(node);
  send_subscription(self, wanted, credentials);
  return {
    [=](const started_v1& started) {
      if (self->state.calls.on_started)
        self->state.calls.on_started(started);
    },
    [=](const changes_v1& changes) {
      if (self->state.calls.on_changes)
        self->state.calls.on_changes(changes);
      self->send(self->state.node, credit_v1{changes.number});
    },
    [=](const lost_v1& lost) { end(self, lost); },
    [=](const progress_v1& progress) {
      if (self->state.calls.on_progress)
        self->state.calls.on_progress(progress);
    },
  };
}

} // namespace

void prepare_subscriptions(caf::actor_system_config& config) {
  config.load<caf::io::middleman>();
  config.load<random_node_id>();
  register_messages(config);
}

subscription_face connect(caf::actor_system& system, const std::string& host, std::uint16_t port) {
  auto node = system.middleman().remote_actor<subscription_face>(host, port);
  if (!node)
    throw connect_error{"failed to connect to the subscription port at " + host + " port "
                        + std::to_string(port) + ": " + system.render(node.error())};
  return std::move(*node);
}

subscription subscribe(caf::actor_system& system, const subscription_face& node,
                       subscribe_v1 wanted, remote_calls calls) {
  return subscribe(system, node, std::move(wanted), std::move(calls), {});
}

subscription subscribe(caf::actor_system& system, const subscription_face& node,
                       subscribe_v1 wanted, remote_calls calls, credentials_v1 credentials) {
  auto actor =
    system.spawn(client, node, std::move(wanted), std::move(calls), std::move(credentials));
  // Not to hold it: a handle must not outlive the actor system.
  return subscription{[weak = caf::actor_cast<caf::weak_actor_ptr>(actor)] {
    if (auto alive = weak.lock())
      caf::anon_send_exit(alive, caf::exit_reason::user_shutdown);
  }};
}

} // namespace troupe::watch
