#pragma once

#include "actors/lab/core/definition.hpp"
#include "actors/lab/core/link_table.hpp"
#include "actors/lab/core/node_host.hpp"

#include <any>
#include <caf/fwd.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <random>
#include <set>
#include <string>

namespace troupe::lab::detail {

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

  /// Disconnects the node and drops all that it has in memory. The host then ends its actors.
  void stop();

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

  /// Makes an exception that leaves one of the actor's handlers a failure of the node.
  void report_exceptions_of(caf::scheduled_actor& actor);

  // -- For lab::node and lab::disk

  bool attach(caf::scheduled_actor& self, const void* state);
  node_id sender() const;
  void set_timer(const std::string& name, duration delay, bool repeats,
                 std::function<void()> callback);
  void cancel_timer(const std::string& name);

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
  const definition& experiment_;
  caf::actor_system& system_;
  node_host& host_;
  const runtime_settings settings_;
  std::mt19937_64 generator_;
  link_table links_;
  caf::scheduled_actor* self_ = nullptr;
  const void* state_ = nullptr;
  bool is_started_ = false;
  /// By name, the one timer that may still fire.
  std::map<std::string, std::uint64_t> timers_;
  std::uint64_t last_timer_ = 0;
};

} // namespace troupe::lab::detail
