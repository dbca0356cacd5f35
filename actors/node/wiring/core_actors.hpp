#pragma once

#include "actors/admission/output_budget.hpp"
#include "actors/api/gateway/gateway_actor.hpp"
#include "actors/api/recipe/recipe_service.hpp"
#include "actors/api/service/service_actor.hpp"
#include "actors/api/v2/handler_actor.hpp"
#include "actors/apply/applier.hpp"
#include "actors/apply/compare/comparer.hpp"
#include "actors/diagnostics/http_pages.hpp"
#include "actors/lease/lease_manager.hpp"
#include "actors/node/data/opened_data.hpp"
#include "actors/node/node_config.hpp"
#include "actors/node/wiring/supervisor.hpp"
#include "actors/node/wiring/ticker.hpp"
#include "actors/raft/member.hpp"
#include "actors/read/reader.hpp"
#include "actors/snapshot/receiver.hpp"
#include "actors/snapshot/sender.hpp"
#include "actors/storage/storage_actor.hpp"
#include "actors/watch/events/handles.hpp"
#include "actors/watch/session/watch_service.hpp"

#include <caf/actor_system.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace troupe {

/// The readers of a node, by the reads that they take.
struct reader_pools {
  /// Gets of one key. Not empty.
  std::vector<read::reader_actor> points;
  /// The gets that `points` leave because they miss the caches. May be empty.
  std::vector<read::reader_actor> cold_points;
  /// Reads of many keys, streams, hashes and backups.
  read::reader_actor lists;
  /// The reads that `lists` leaves because they are long.
  read::reader_actor long_lists;

  /// Returns those that have been spawned.
  std::vector<read::reader_actor> all() const;
};

/// Every actor of a node's core system, each knowing those it talks to.
struct core_actors {
  apply::store_keeper_actor keeper;
  apply::store_actor store;
  apply::applier_actor applier;
  reader_pools readers;
  raft::member_actor member;
  storage::storage_actor storage;
  storage::log_keeper_actor log_keeper;
  /// None if no states come and go.
  snapshot::sender_actor snapshots;
  snapshot::receiver_actor incoming_snapshots;
  /// None if no states come and go.
  compare::comparer_actor comparer;
  /// Null without a witness.
  raft::witness_file_handle witness_file;
  watch::history_actor history;
  watch::history_actor hub_history;
  watch::hub_actor hub;
  watch::watch_service_actor watches;
  lease::lease_manager_actor leases;
  recipe::recipe_actor recipes;
  std::vector<auth::password_worker> password_workers;
  service::service_actor service;
  service::http_pages_actor pages;
  /// None if the node serves no JSON.
  gateway::gateway_actor gateway;
  /// Null unless `node_config::enable_v2`.
  v2_http::handler_actor v2;
  supervisor_actor supervisor;
  /// Shared by the watches, the gateway, the edges and remote subscriptions.
  std::shared_ptr<output_budget> output;
  /// Set by the store actor.
  std::shared_ptr<auth::shared_auth_state> auth = std::make_shared<auth::shared_auth_state>();
  /// Nothing with a deadline happens before somebody follows them: `start_ticking`, or a simulation
  /// by its own clocks.
  std::vector<tick_plan> ticks;
  ticker_actor ticker;

  void start_ticking(caf::actor_system& system);

  /// Whoever answers learns which edge has this number.
  void introduce(const service::edge_joined& edge) const;

  /// All of them, in an order in which they can end.
  std::vector<caf::strong_actor_ptr> all() const;

  /// Ends them all and returns when none runs any more. The supervisor has been told to stand down.
  void end(caf::actor_system& system) const;
};

/// Where a test may put actors of its own between those of a core; null: nothing is between them.
struct core_seams {
  /// Whom member is told of. Everything else runs by then.
  std::function<void(const core_actors&, raft::handles&)> around_member;
  /// Whom the service is told of; member runs by then.
  std::function<void(const core_actors&, service::service_peers&)> around_service;
  /// Whom the lease manager is told of; member and applier run by then.
  std::function<void(const core_actors&, lease::manager_peers&)> around_leases;
  /// Replaces the limit in `raft::core_config`.
  std::optional<std::size_t> unapplied_bytes;
  /// Replaces the time in `raft::core_config`.
  std::optional<unsigned> transfer_wait_ticks;
};

/// How whole states come from other members, and go to them.
struct state_transfer {
  /// Where the data directory is; outlives the core.
  storage::file_system& disk;
  /// What stores are made of there.
  std::shared_ptr<storage::state_files> files;
  std::shared_ptr<peer::peer_counters> counters;
  /// A newer state has been received, or the own one is not to be used any more: the core is to end
  /// and another one to start, which begins with that. Called on any thread, perhaps while the core
  /// ends; must not wait for that.
  std::function<void()> restart;
  /// See `snapshot::receiver_host`.
  std::function<void(const snapshot_offer&)> verify = nullptr;
  std::function<entry_id()> merge = nullptr;
  std::function<void(std::uint64_t)> check_room = nullptr;
};

/// What a core is given beside its configuration and its data.
struct core_surroundings {
  std::shared_ptr<const clock> time;
  std::shared_ptr<metrics::node_metrics> metrics;
  /// Joins this member to the others, once; called before it starts. @returns whoever keeps the
  /// links. Absent: there are no others, or none yet.
  std::function<raft::peer_manager_handle(const raft::member_actor&)> join;
  core_seams seams;
  /// Absent: they do not, and a member that lags too far behind stays there.
  std::optional<state_transfer> transfer;
  /// Null for simple tokens.
  std::shared_ptr<const auth::jwt_codec> jwt;
  /// Called once, with the member that gets the responses. Absent: the member has no witness. It
  /// needs `transfer`.
  std::function<raft::witness_sender(const raft::member_actor&)> connect_witness = {};
};

/// Starts the core of a node on what it found on its disk. `data` outlives the actors.
core_actors spawn_core(caf::actor_system& system, const node_config& config, opened_data& data,
                       core_surroundings around);

} // namespace troupe
