#pragma once

#include "actors/sim/core/network.hpp"
#include "actors/sim/core/stage.hpp"
#include "actors/sim/core/trace.hpp"

#include <caf/fwd.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <troupe/lab/faults.hpp>
#include <vector>

namespace troupe::lab::detail {

/// A Troupe cluster inside one run. Its members are the first machines of the stage and network.
/// Its constructor may set `stage::delay_step` and `stage::after_step`, which the lab then calls
/// only for the members' steps. It is destroyed after the user's nodes have stopped.
class simulated_store {
public:
  virtual ~simulated_store() = default;

  /// Runs the stage, in place of `stage::run_until`. Also returns when `failure` is set.
  virtual void run_until(sim::sim_time end, const std::function<bool()>& stop) = 0;

  /// A violation that Troupe's own checkers have found, or empty.
  virtual std::string failure() const = 0;

  /// Called between steps whenever a fault starts or ends, also if the condition is unchanged.
  virtual void set_condition(sim::node_number member, const node_condition& condition) = 0;

  /// Returns a `client_actor`. Called in a step of the user's node on `machine`, so actors that it
  /// spawns belong to that node: they pause and crash with it, and `system.clock()` is the node's
  /// clock in their steps. Their steps must not send to an actor of another of the user's nodes.
  virtual caf::strong_actor_ptr connect(sim::node_number machine,
                                        std::chrono::milliseconds timeout) = 0;

  /// Called when the user's node on `machine` crashes, before its actors end.
  virtual void disconnect(sim::node_number machine) = 0;
};

/// Keeps the server and gRPC out of programs that do not call `experiment::add_troupe`.
class store_provider {
public:
  virtual ~store_provider() = default;

  virtual std::unique_ptr<simulated_store> simulate(sim::stage& stage, sim::network& network,
                                                    sim::trace& trace,
                                                    std::uint64_t seed) const = 0;

  /// Returns a `client_actor` for a real cluster.
  virtual caf::strong_actor_ptr connect(caf::actor_system& system,
                                        const std::vector<std::string>& endpoints,
                                        std::chrono::milliseconds timeout) const = 0;
};

} // namespace troupe::lab::detail
