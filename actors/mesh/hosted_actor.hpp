#pragma once

#include "actors/mesh/entity_state.hpp"
#include "actors/mesh/router.hpp"
#include "messages/clock.hpp"

#include <algorithm>
#include <atomic>
#include <caf/response_promise.hpp>
#include <cstdint>
#include <map>
#include <memory>
#include <numeric>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::meshes {

/// A shard or singleton under one fencing token. `ownership` reads the constant members from any
/// thread; the others are the router's.
struct hosted_shard {
  /// A shard only moves forward: a delayed write may still delete its key.
  enum class phase : std::uint8_t {
    running,
    /// Its actors finish the requests that they have begun, and then exit.
    draining,
    /// Its actors are being killed, and cannot commit.
    killed,
    /// Its key may be deleted.
    stopped,
  };

  const std::shared_ptr<router_inbox> inbox;
  const std::string service;
  const std::string key;
  const std::int64_t token;
  const kv::condition guard;
  const time_point started;
  /// The prefix of the service's reminders. Empty if its interface has no handler for them.
  const std::string reminders;
  /// After a restore, another process's key can have the same create revision.
  const lease_id lease;

  phase state = phase::running;
  /// It is stopping because of one of its actors.
  bool has_failed = false;
  /// Of its last commit.
  std::int64_t revision = 0;
  /// The number of requests in progress for each `frame::depth`.
  std::vector<std::uint32_t> requests_by_depth = {};
  /// By id.
  std::map<std::string_view, std::shared_ptr<hosted_actor>> actors = {};
  /// The transactions that its actors wait for.
  std::map<std::uint64_t, caf::response_promise> commits = {};

  /// Returns the number of requests in progress that are less deep than `depth`.
  std::uint32_t requests(std::size_t depth = SIZE_MAX) const {
    const auto counts =
      std::span{requests_by_depth}.first(std::min(depth, requests_by_depth.size()));
    return std::reduce(counts.begin(), counts.end());
  }
};

/// A user's actor that this process passes requests to. Shared like `hosted_shard`.
struct hosted_actor {
  hosted_actor(std::shared_ptr<hosted_shard> in, std::string entity)
      : shard{std::move(in)}, id{std::move(entity)} {}

  /// Null for a published actor.
  const std::shared_ptr<hosted_shard> shard;
  const std::string id;
  /// The actor has asked for its guard or token, so it may write without `ownership::commit`.
  std::atomic<bool> has_own_writes = false;
  /// Set for a durable actor, before it starts.
  std::unique_ptr<entity_state> state = nullptr;

  /// Null once the actor has ended.
  caf::strong_actor_ptr handle = {};
  /// In progress.
  std::size_t request_bytes = 0;
  std::uint32_t requests = 0;
  std::uint32_t commits = 0;
  /// Since the last request ended.
  std::uint8_t idle_sweeps = 0;
  /// Its requests wait outside its mailbox, so that the listings it subscribes to come first.
  bool is_starting = false;
  /// It has finished a request.
  bool has_served = false;
  /// It gets no further request, and an exit message when it has none.
  bool is_stopping = false;
  /// Its exit message waits for a snapshot or a commit of its state.
  bool is_saving = false;
  bool has_exit_message = false;
};

} // namespace troupe::meshes
