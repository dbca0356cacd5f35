#pragma once

#include "actors/mesh/transport.hpp"
#include "messages/clock.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <troupe/mesh.hpp>

namespace troupe::meshes {

/// For a name or an entity's id.
inline constexpr std::size_t max_name_bytes = 1024;

/// Where a proxy leads.
struct destination {
  std::string name;
  /// Set for an entity.
  std::optional<std::string> entity = {};
  /// Set for a published actor.
  std::string address = {};
  std::uint64_t run = 0;
  std::uint64_t actor = 0;
  /// As in a frame. A reminder has no timeout: a repeat would only queue up behind it.
  std::uint32_t attempt = 0;
  std::string callback_address = {};

  friend auto operator<=>(const destination&, const destination&) = default;
};

/// A message to a proxy, with the original sender and request id.
struct proxied_message {
  destination to;
  time_point sent;
  std::chrono::milliseconds timeout{};
  /// Null if the message cannot be serialized.
  const signature* type = nullptr;
  std::string payload = {};
};

struct publish_actor {
  std::string name;
  const interface_type* interface = nullptr;
  caf::strong_actor_ptr actor;
};

struct subscribe_to_name {
  std::string name;
  const interface_type* interface = nullptr;
  caf::strong_actor_ptr subscriber;
};

/// A service is a singleton, or the entities of one name.
struct offer_service {
  std::string name;
  /// `shards` is 0 for a singleton.
  shard_options options;
  const interface_type* interface = nullptr;
  /// The actor starts with its first message.
  std::function<caf::strong_actor_ptr(caf::actor_system&, ownership)> spawn;
};

/// Continues the router's own work after a delay, or after a user's actor has responded or exited.
struct continuation {
  std::function<void()> run;
};

} // namespace troupe::meshes

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::meshes::proxied_message)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::meshes::publish_actor)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::meshes::subscribe_to_name)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::meshes::offer_service)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::meshes::continuation)

namespace troupe::meshes {

/// The one actor that a process has for a mesh.
using router_actor = transport_sink::extend<
  // The responses to these two have the user's types.
  caf::reacts_to<proxied_message>, caf::reacts_to<resolve_name>,
  // The other calls of <troupe/mesh.hpp>.
  caf::reacts_to<publish_actor>, caf::reacts_to<subscribe_to_name>, caf::reacts_to<offer_service>,
  caf::replies_to<commit_guarded>::with<kv::txn_result>,
  caf::replies_to<leave_mesh>::with<kv::done>, caf::replies_to<get_status>::with<mesh_status>,
  // From the store.
  caf::reacts_to<kv::changes>, caf::reacts_to<kv::subscription_ended>,
  caf::reacts_to<kv::lease_lost>,
  // From itself.
  caf::reacts_to<continuation>>;

/// What differs between a real process and a node of the lab.
struct router_config {
  mesh_options options;
  client_actor store;
  std::unique_ptr<transport> network;
  /// Random. Tells this process from an earlier one at the same address.
  std::uint64_t run = 0;
  /// These two are also called on other threads.
  std::function<void(bool is_problem, const std::string& text)> log;
  std::function<std::chrono::system_clock::time_point()> wall_clock =
    std::chrono::system_clock::now;
  /// For operators.
  std::string host = {};
  std::uint32_t pid = 0;
  /// If false, every guard holds. See `lab::fencing`.
  bool fencing = true;
  /// Set by `spawn_router`.
  std::shared_ptr<router_inbox> inbox = {};
};

/// @throws kv::error with `rule` as its text, unless `holds`.
void require(bool holds, const char* rule);

/// @throws kv::error if an option is not valid.
mesh_membership spawn_router(caf::actor_system& system, router_config config);

} // namespace troupe::meshes
