#pragma once

#include "actors/diagnostics/metrics/node_metrics.hpp"
#include "actors/node/data/data_directory.hpp"
#include "actors/node/data/opened_data.hpp"
#include "actors/node/joining/rejoin_rules.hpp"
#include "actors/node/node.hpp"
#include "actors/node/node_config.hpp"
#include "actors/node/wiring/client_port.hpp"
#include "actors/node/wiring/core_actors.hpp"
#include "actors/node/wiring/node_internals.hpp"
#include "actors/node/wiring/restarter.hpp"
#include "actors/node/wiring/supervisor.hpp"
#include "actors/node/witness/witness_client.hpp"
#include "actors/peer/peer_counters.hpp"
#include "actors/peer/peer_network.hpp"
#include "actors/runtime/callbacks/lifecycle_callbacks.hpp"
#include "actors/runtime/counters/counters.hpp"
#include "actors/watch/remote/remote_port.hpp"
#include "actors/watch/watcher/subscriber_set.hpp"
#include "messages/clock.hpp"
#include "messages/ids.hpp"
#include "messages/membership.hpp"
#include "storage/checkpoint/state_files.hpp"
#include "storage/fs/file_system.hpp"
#include "storage/fs/pinned_paths.hpp"

#include <atomic>
#include <caf/actor_control_block.hpp>
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/logger.hpp>
#include <chrono>
#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

namespace troupe {

/// A thread that spawns logs for that system from then on, and the system's end waits until no
/// thread does: callers of a node go on while it starts anew.
struct visit {
  visit() = default;
  visit(const visit&) = delete;
  visit& operator=(const visit&) = delete;

  ~visit() {
    caf::logger::set_current_actor_system(nullptr);
  }
};

/// What a node consists of, and how it starts, starts anew, and ends.
struct node::parts {
  ~parts();

  /// Moves the host's callbacks from `config` to `lifecycle`, and leaves ones that never block.
  void queue_callbacks();

  /// The first `start`. With `auto_rejoin`, it rejoins if the data directory is empty or unusable.
  void launch();

  /// Returns whether rejoining is the remedy for a start that failed with this storage error.
  bool can_rejoin_after(errc failure);

  /// Asks the peers whether the opened directory may be used. @throws storage_error if not.
  void check_with_peers();

  /// See `release_lock_of_old_copy`.
  void release_outdated_lock() const;

  /// Waits for admission, sets any old files aside and stores the new identity. No actor runs.
  void rejoin();

  /// Follows `decide_rejoin` until it says to join or found, however long that takes.
  /// @throws launch_error after a lasting refusal, or once `stopping` is set.
  rejoin_decision await_admission(rejoin_attempt attempt);

  /// Everything from the data directory to the client port. @throws as `launch`, and then what has
  /// begun is to be ended.
  void start();

  /// Gives a new data directory its identity, by bootstrapping or joining, and locates the log.
  void prepare_directory();

  /// Checks with the other members, and returns the identity for a new data directory.
  data_identity new_identity();

  state_transfer make_state_transfer();

  /// See `subscriber_source::revision`.
  std::int64_t subscription_revision() const;

  /// Opens the ports for programs that watch as remote actors, if there are to be any.
  void take_subscriptions();

  /// Starts `witness`; see `core_surroundings::connect_witness`.
  raft::witness_sender connect_witness(const witness_target& target,
                                       const raft::member_actor& member);

  /// Waits a bounded time until the others can continue without this member: for the release of
  /// the witness's lock, the transfer of leadership, and the leader's confirmation of the stop.
  void hand_over();

  /// A newer state has come, or the own one is not to be used: starts anew with that. Watches of
  /// this process go on.
  void restart();

  /// Ends everything; nothing starts anew from then on. May be called twice.
  void end(std::chrono::milliseconds drain);

  /// Calls `end`, and then ends the host's callbacks. The caller holds no lock.
  void close(std::chrono::milliseconds drain);

  void end_core(std::chrono::milliseconds drain);

  /// Set before the first start.
  node_attachments attachments;
  std::shared_ptr<lifecycle_callbacks> lifecycle;
  const std::shared_ptr<watch::subscriber_set> subscribers =
    std::make_shared<watch::subscriber_set>();
  /// Guards everything from `data` on while a restart may come: whoever comes by it from outside
  /// waits until the node stands again.
  std::mutex mutex;
  node_config config;
  std::shared_ptr<const clock> time;
  /// `files` refuses changes once these paths lead elsewhere.
  const std::shared_ptr<storage::pinned_paths> pins = std::make_shared<storage::pinned_paths>();
  std::shared_ptr<storage::file_system> files;
  std::shared_ptr<storage::state_files> states;
  std::shared_ptr<metrics::node_counters> counters = std::make_shared<metrics::node_counters>();
  std::shared_ptr<peer::peer_counters> peer_counters = std::make_shared<peer::peer_counters>();
  /// The number of times that this process has quarantined the member's state.
  std::uint64_t quarantines = 0;
  /// Atomic, because a rejoin changes the id while other threads may read it.
  std::atomic<member_id> own_id;
  std::atomic<cluster_id> own_cluster;
  /// `prepare_directory` has run for the stored identity.
  bool prepared = false;
  /// The directory turned out to be outdated while the member ran: `restart` rejoins.
  std::atomic<bool> rejoining = false;
  std::atomic<bool> stopping = false;
  /// The actors are being ended, so long work of theirs is canceled.
  std::atomic<bool> ending_core = false;
  std::once_flag ended;
  /// The node was launched with log entries to replay, and has not been reported as ready yet.
  std::atomic<bool> may_replay = false;
  /// See `rejoin_status_v1`.
  std::vector<std::uint64_t> founded_with;
  std::shared_ptr<failure_relay> failures = std::make_shared<failure_relay>();
  opened_data data;
  std::shared_ptr<metrics::node_metrics> metrics;
  std::unique_ptr<caf::actor_system_config> core_config;
  std::unique_ptr<caf::actor_system> core;
  core_actors actors;
  /// Whom this member was told of when it joined.
  std::map<member_id, configured_member> introduced;
  /// Null without peer TLS. Outlives restarts, which so keep the last good certificates.
  std::shared_ptr<tls::tls_context> peer_certificates;
  /// Null for simple tokens. Its keys are read once, at launch.
  std::shared_ptr<const auth::jwt_codec> jwt;
  /// Empty without a witness.
  std::optional<witness_target> witness_settings;
  std::shared_ptr<witness_client> witness;
  std::unique_ptr<peer::peer_network> network;
  peer::peer_manager_actor peers;
  client_port clients;
  /// None if the node takes no remote subscriptions.
  std::unique_ptr<watch::remote_port> subscriptions;
  restarter restarts{[this] { restart(); }};
};

} // namespace troupe
