#pragma once

#include "actors/lab/core/definition.hpp"
#include "actors/lab/core/link_table.hpp"
#include "actors/lab/core/node_host.hpp"

#include <any>
#include <caf/fwd.hpp>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <map>
#include <random>
#include <set>
#include <string>

namespace troupe::lab::detail {

std::string exception_text(const std::exception_ptr& thrown);

struct runtime_settings {
  node_id id = 0;
  std::uint64_t seed = 0;
  /// The number of the first request. A restarted process must not repeat earlier numbers.
  std::uint64_t first_request = 1;
  std::set<std::string> switches = {};
};

/// Implements `lab::node` on a host. It lasts across restarts and must outlive the node's actors.
/// Only `receive` is thread-safe.
class node_runtime {
public:
  node_runtime(const definition& experiment, caf::actor_system& system, node_host& host,
               runtime_settings settings);

  node_runtime(const node_runtime&) = delete;
  node_runtime& operator=(const node_runtime&) = delete;

  /// Spawns the node's actor and returns it.
  caf::strong_actor_ptr start();

  /// Disconnects the node and drops all that it has in memory. The host then calls `end_actors`.
  void stop();

  /// Ends the actors that have taken a step. `before_step` ends the others, which have run no code.
  void end_actors();

  /// The host brackets each step of one of the node's actors with these.
  void before_step(caf::scheduled_actor& actor);

  void after_step() {
    running_ = nullptr;
  }

  /// Passes a packet to the node, or drops it if the node is stopped. A payload that cannot be
  /// read is reported with `node_host::fail`.
  void receive(const packet& incoming) {
    links_.receive(incoming);
  }

  /// The state of the node's actor, or null if it is not running.
  const void* state() const {
    return state_;
  }

  /// The state as text; empty if there is none.
  std::string describe_state() const;

  // -- For lab::node and lab::disk

  void attach(caf::scheduled_actor& self, const void* state);
  node_id sender() const;
  void set_timer(const std::string& name, duration delay, bool repeats,
                 std::function<void()> callback);
  void cancel_timer(const std::string& name);

  bool has_timer(const std::string& name) const {
    return timers_.contains(name);
  }

  const definition& experiment() const {
    return experiment_;
  }

  const runtime_settings& settings() const {
    return settings_;
  }

  caf::actor_system& system() const {
    return system_;
  }

  node_host& host() const {
    return host_;
  }

  link_table& links() {
    return links_;
  }

  std::mt19937_64& generator() {
    return generator_;
  }

  /// The memory of `lab::disk`. `stop` clears it.
  std::any disk_cache;

private:
  /// Makes an exception or an error that ends the actor a failure of the node.
  void supervise(caf::scheduled_actor& actor);

  const definition& experiment_;
  caf::actor_system& system_;
  node_host& host_;
  const runtime_settings settings_;
  std::mt19937_64 generator_;
  link_table links_;
  /// The node's actors that have taken a step. Destroyed ones are pruned when the map has doubled.
  std::map<caf::actor_id, caf::weak_actor_ptr> actors_;
  std::size_t actors_after_pruning_ = 0;
  /// The actor that is taking a step, and the one that runs the user's behavior function.
  caf::scheduled_actor* running_ = nullptr;
  caf::scheduled_actor* self_ = nullptr;
  const void* state_ = nullptr;
  bool is_started_ = false;
  /// By name, the one timer that may still fire.
  std::map<std::string, std::uint64_t> timers_;
  std::uint64_t last_timer_ = 0;
};

} // namespace troupe::lab::detail
