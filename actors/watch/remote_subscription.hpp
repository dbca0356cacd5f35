#pragma once

#include "actors/watch/remote_handles.hpp"
#include "actors/watch/subscription.hpp"
#include "messages/subscription.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <stdexcept>
#include <string>

namespace caf {

class actor_system;
class actor_system_config;

} // namespace caf

/// For programs that watch a node of another process: `node_config::listen_subscription`, or the
/// daemon's --listen-subscription-urls, says where it can be reached.
namespace troupe::watch {

/// The node could not be reached, or what answers there is no node.
class connect_error : public std::runtime_error {
public:
  using std::runtime_error::runtime_error;
};

/// Each may be empty. See "Threads and callbacks" in docs/develop/library.md. If a call takes over
/// 5 s while the node has no memory for other clients' output, the subscription ends with
/// `disconnected`. An exception ends it with `failed`.
struct remote_calls {
  /// Once, first: everything above this revision comes as it happens.
  std::function<void(const started_v1&)> on_started;
  /// Events, each once and in order.
  std::function<void(const changes_v1&)> on_changes;
  /// The last call. After `disconnected`, connect and subscribe again from the `upto` of the last
  /// changes or progress plus one.
  std::function<void(const lost_v1&)> on_lost;
  /// Called while there are no changes, so that the revision to resume from stays ahead of
  /// compactions.
  std::function<void(const progress_v1&)> on_progress = {};
  /// The time between calls of `on_progress`. The node keeps it between 100 ms and 10 minutes.
  std::chrono::milliseconds progress_interval = std::chrono::seconds{5};
};

/// Prepares a configuration for subscriptions; call it before the actor system starts. The system
/// gets a random CAF node id.
void prepare_subscriptions(caf::actor_system_config& config);

/// Connects to a node; the subscriptions of one system share its connection. Waits for the answer.
/// @throws connect_error
subscription_face connect(caf::actor_system& system, const std::string& host, std::uint16_t port);

/// Lasts until `on_lost` or until the result goes, which must be before `system` ends.
/// With start revision 0, waits up to a second for the node to confirm the start.
subscription subscribe(caf::actor_system& system, const subscription_face& node,
                       subscribe_v1 wanted, remote_calls calls);

/// The same as a user of a cluster that has authentication on. While it is off, the credentials are
/// ignored. They are sent unencrypted.
subscription subscribe(caf::actor_system& system, const subscription_face& node,
                       subscribe_v1 wanted, remote_calls calls, credentials_v1 credentials);

} // namespace troupe::watch
