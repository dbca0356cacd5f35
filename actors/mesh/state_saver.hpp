#pragma once

#include "actors/mesh/entity_state.hpp"
#include "actors/mesh/incoming_calls.hpp"

#include <caf/expected.hpp>
#include <cstddef>
#include <deque>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <vector>

namespace troupe::meshes {

class shard_supervisor;

/// Loads and saves the states of a process's durable actors, and holds back their outputs: the
/// responses, and the messages to proxies.
///
/// An actor sends its outputs and its snapshots to the router in order. So a snapshot includes all
/// that the outputs before it can show, and they leave once it is committed. An actor has one
/// commit in flight, and its next snapshot is taken after that. Actors share transactions.
class state_saver {
public:
  using actor_ptr = std::shared_ptr<hosted_actor>;
  using output = std::move_only_function<void(bool is_saved)>;

  state_saver(router_context& context, incoming_calls& calls, shard_supervisor& supervisor)
      : context_{context}, calls_{calls}, supervisor_{supervisor} {}

  /// Reads the state of an actor that has not started, and then starts it.
  void load(const actor_ptr& actor);

  /// Calls `release` once the actor's state is saved, or is discarded. For an actor that is not
  /// durable, that is at once. The limits on requests and on proxied messages bound the outputs.
  void hold(caf::actor_id actor, output release);

  /// From the actor.
  void on_touched(caf::actor_id actor);
  void on_snapshot(caf::actor_id actor, state_snapshot taken);

  /// Discards the actor's unsaved changes and its outputs, also later ones.
  void close(const hosted_actor& actor);
  /// @pre the actor has exited, so it sends nothing more.
  void forget(const hosted_actor& actor);

private:
  struct commit {
    state_snapshot content;
    std::vector<output> outputs = {};
    /// A shared transaction was refused, perhaps because of another actor.
    bool is_alone = false;
  };

  struct entity {
    actor_ptr actor;
    /// Only the first can be in a lane.
    std::list<commit> commits = {};
    /// Since the last snapshot.
    std::vector<output> outputs = {};
    bool is_touched = false;
    bool is_snapshot_requested = false;
    bool has_final_snapshot = false;
    bool is_closed = false;
  };

  using entity_ptr = std::shared_ptr<entity>;

  struct lane {
    std::deque<entity_ptr> ready;
    std::size_t transactions = 0;
  };

  static bool is_open(const entity& of);
  /// Returns null unless the actor is durable and open.
  entity_ptr find(caf::actor_id actor) const;
  void request_snapshot(entity& of) const;
  /// Takes the next step of an entity that has no commit in a lane.
  void advance(const entity_ptr& of);
  void schedule_batches();
  void send_batch(lane& from);
  void on_result(const std::vector<entity_ptr>& batch, bool is_write,
                 const caf::expected<kv::txn_result>& result);
  void finish_load(const entity& of, const kv::get_result& stored);

  router_context& context_;
  incoming_calls& calls_;
  shard_supervisor& supervisor_;
  std::map<caf::actor_id, entity_ptr> entities_;
  /// Loads, and the guard checks of unchanged states, neither wait for a write nor fail with it.
  lane reads_;
  lane writes_;
  bool is_scheduled_ = false;
};

} // namespace troupe::meshes
