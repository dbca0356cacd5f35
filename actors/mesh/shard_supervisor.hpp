#pragma once

#include "actors/mesh/incoming_calls.hpp"
#include "actors/mesh/state_saver.hpp"

#include <caf/expected.hpp>
#include <caf/response_promise.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace troupe::meshes {

/// Starts and stops the actors of the shards that this process owns, and runs their transactions.
///
/// If an actor may have left a write in flight, its whole shard stops. The next fencing token then
/// keeps that write from taking effect after the actor's successor has read its state.
class shard_supervisor {
public:
  using shard_ptr = std::shared_ptr<hosted_shard>;
  using actor_ptr = std::shared_ptr<hosted_actor>;

  /// `on_stopped` gets the name of a service of which a shard has reached `phase::stopped`. It is
  /// never called from within another member.
  shard_supervisor(router_context& context, incoming_calls& calls,
                   std::function<void(const std::string&)> on_stopped)
      : context_{context}, calls_{calls}, on_stopped_{std::move(on_stopped)} {}

  /// `service` must last as long as this object.
  void start(const shard_ptr& shard, const offer_service& service);
  void serve(const shard_ptr& shard, const offer_service& service, link_id link,
             const frame& request);
  void commit(commit_guarded request, caf::response_promise promise);

  /// Runs a transaction under the guards of the shards, and kills those that have lost their keys.
  void run_guarded(const std::vector<shard_ptr>& shards, kv::txn txn,
                   const std::function<void(caf::expected<kv::txn_result>)>& done);

  /// Ends an actor whose transaction, described by `step`, has failed.
  void fail(const actor_ptr& actor, const char* step, const kv::error& failure);

  /// Each of these stops a shard within `mesh_options::stop_timeout`.
  void drain(const shard_ptr& shard);
  void kill(const shard_ptr& shard, const std::string& reason);

  /// Kills the actors of a shard, and does not wait for them.
  void discard(const shard_ptr& shard, const std::string& reason);

  state_saver& saver() {
    return saver_;
  }

private:
  /// Returns null if the constructor of the actor's state throws.
  actor_ptr spawn(const shard_ptr& shard, const offer_service& service, const std::string& id);
  void catch_exceptions(const actor_ptr& actor);
  /// For an actor that is about to end.
  void fail_requests(hosted_actor& actor, kv::error_code code, const std::string& reason);
  void keep_running(const shard_ptr& shard, const offer_service& service);
  void on_exit(const actor_ptr& actor, const caf::error& reason);
  void stop(const actor_ptr& actor);
  void remove(const actor_ptr& actor);
  void restart(const shard_ptr& shard, const std::string& reason);
  /// Returns false if the shard has reached that phase already.
  bool begin_stop(const shard_ptr& shard, hosted_shard::phase next);
  void finish_stop(const shard_ptr& shard);
  void sweep_idle(const shard_ptr& shard, std::chrono::milliseconds interval);

  router_context& context_;
  incoming_calls& calls_;
  std::function<void(const std::string&)> on_stopped_;
  state_saver saver_{context_, calls_, *this};
  std::size_t actors_ = 0;
  std::uint64_t last_commit_ = 0;
};

} // namespace troupe::meshes
