#pragma once

#include "actors/lab/core/fault_strategy.hpp"
#include "actors/lab/core/node_runtime.hpp"
#include "actors/lab/core/run_log.hpp"
#include "actors/sim/core/node_clock.hpp"
#include "actors/sim/core/simulated_disk.hpp"
#include "actors/sim/core/stage.hpp"

#include <caf/detail/test_actor_clock.hpp>
#include <functional>
#include <optional>
#include <string>

namespace troupe::lab::detail {

/// What a simulated node needs from its run.
class node_surroundings {
public:
  virtual ~node_surroundings() = default;

  virtual void transmit(packet outgoing, const caf::message& content) = 0;

  /// Runs work of `node` that is not a step of its actors, with the checks of a step.
  virtual void run_as(node_id node, const std::function<void()>& work) = 0;

  /// Null without a Troupe cluster.
  virtual simulated_store* store() = 0;
};

/// The simulated machine of one of the user's nodes: its clock, its disk, and its actors from each
/// start to the next crash.
class simulated_node final : public node_host {
public:
  simulated_node(const definition& experiment, sim::stage& stage, run_log& log,
                 node_surroundings& run, const runtime_settings& settings);

  /// Starts, crashes, pauses or resumes the node. Only between steps.
  void set_condition(const node_condition& next);

  /// Ends all actors of the node, and loses its unsynced writes. Only between steps.
  void crash();

  /// Bracket each step of one of the node's actors.
  void before_step(caf::scheduled_actor* actor);
  void after_step();

  bool is_up() const {
    return is_up_ && !is_torn_;
  }

  /// The node is about to take its first step, so it has no state yet.
  bool is_starting() const {
    return is_starting_ && !is_paused_;
  }

  node_runtime& runtime() {
    return runtime_;
  }

  /// What the node has done since the run last reset this.
  step_summary& step() {
    return step_;
  }

  std::chrono::system_clock::time_point wall_clock() const override {
    return std::chrono::system_clock::time_point{stage_.now()};
  }

  void send(packet outgoing, const caf::message& content) override;
  void fail(std::string reason) override;
  void record(sim::trace_event::type kind, const std::string& text) override;
  storage::file_system& files() override;
  std::string directory() const override;
  void disk_written() override;
  void disk_failed(const std::string& reason) override;
  caf::strong_actor_ptr connect_store(std::chrono::milliseconds timeout) override;
  std::size_t invoke(operation invoked) override;
  void complete(std::size_t index, std::any output, const std::string& text) override;
  void cancel(std::size_t index) override;

private:
  void start();
  void schedule_timers();

  sim::stage& stage_;
  run_log& log_;
  node_surroundings& run_;
  const node_id id_;
  const sim::node_number machine_;
  sim::simulated_disk disk_;
  sim::node_clock clock_;
  /// CAF's timeouts and delayed messages, in the time of `clock_`.
  caf::detail::test_actor_clock timers_;
  /// The true time at which `timers_` is looked at next.
  std::optional<duration> next_wakeup_;
  node_runtime runtime_;
  node_condition condition_;
  step_summary step_;
  std::string recorded_state_;
  bool has_started_ = false;
  bool is_up_ = false;
  bool is_starting_ = false;
  bool is_paused_ = false;
  /// A write was torn, so the node is down until that fault ends.
  bool is_torn_ = false;
};

} // namespace troupe::lab::detail
