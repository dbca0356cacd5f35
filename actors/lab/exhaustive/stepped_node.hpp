#pragma once

#include "actors/lab/core/run_log.hpp"
#include "actors/sim/core/simulated_disk.hpp"
#include "actors/sim/core/stage.hpp"

#include <atomic>
#include <caf/detail/test_actor_clock.hpp>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace troupe::lab::detail {

/// `duplicate` delivers a message and leaves it in flight.
enum class step_kind : std::uint8_t { start, crash, timer, receive, duplicate, lose };

/// Applies a node's `invoke`, `complete` or `cancel` to a log. The map translates the node's
/// numbers of operations to the log's.
using operation_numbers = std::map<std::pair<node_id, std::size_t>, std::size_t>;
using history_event = std::function<void(run_log&, operation_numbers&)>;

/// What a node did in one step.
struct step_effects {
  std::vector<packet> sent;
  /// One for each packet, if the stage is traced.
  std::vector<std::string> labels;
  std::vector<std::string> notes;
  std::vector<history_event> operations;
  /// The inputs and outputs of `operations`, to compare two steps.
  std::string operations_text;
  /// The results of `node::random`, and the next combination to try; empty after the last.
  std::vector<int> random, next_random;
  /// An error in the user's code, or empty.
  std::string error;
};

/// The actor system and the settings that stepped nodes share. It must outlive them.
struct stepping_stage {
  stepping_stage(const definition& declared, std::set<std::string> enabled, bool traced);

  /// A copy without the history checkers that need a finished run.
  definition experiment;
  std::set<std::string> switches;
  bool is_traced;
  /// For `search_coverage::not_covered`.
  std::set<std::string> not_covered;
  /// A node that has read its clock, or 0.
  node_id clock_reader = 0;
  std::atomic<bool> has_trapped_thread = false;
  sim::stage stage;
};

/// A node's real actors without a network or time. Each step gives them one input, and runs them
/// until they are idle. The same inputs give the same effects.
class stepped_node final : node_host {
public:
  /// The node is down until a step starts it.
  stepped_node(stepping_stage& shared, node_id id);
  ~stepped_node() override;

  /// `timer` is an index into `timers`, and `incoming` the message to deliver. `random` has the
  /// first results of `node::random`; later ones are the lowest possible.
  step_effects step(step_kind kind, std::size_t timer, const packet* incoming,
                    const std::vector<int>& random);

  /// The labels of the timers that can fire.
  std::vector<std::string> timers() const;

  /// Encodes the disk, the timers and whatever else the lab holds for the node. Empty if the node
  /// may have state that cannot be compared, such as the callback of a request.
  std::string fingerprint();

  bool is_up() const {
    return is_up_;
  }

  const node_runtime& runtime() const {
    return runtime_;
  }

private:
  /// Holds request timeouts and delayed messages, and fires them in any order.
  struct unordered_clock : caf::detail::test_actor_clock {
    void fire(std::size_t index);
    /// CAF keeps the timeout of a request after its response.
    void drop_answered();
    schedule_map::iterator erase(schedule_map::iterator entry);
  };

  void before_job(caf::scheduled_actor& actor);
  void crash();
  void fire(std::size_t timer);

  void send(packet outgoing, const caf::message& content) override;
  void fail(std::string reason) override;
  void record(sim::trace_event::type kind, const std::string& text) override;
  bool take_timer(const std::string& name, const named_timer& timer) override;
  std::optional<int> choose(int low, int high) override;
  void generator_used() override;
  std::size_t invoke(operation invoked) override;
  void complete(std::size_t index, std::any output, const std::string& text) override;
  void cancel(std::size_t index) override;

  bool has_time() const override {
    return false;
  }

  void clock_read() override {
    shared_.clock_reader = id_;
  }

  storage::file_system& files() override {
    return disk_;
  }

  std::string directory() const override {
    return "/data";
  }

  void disk_failed(const std::string& reason) override {
    fail("disk error: " + reason);
  }

  caf::strong_actor_ptr connect_store(std::chrono::milliseconds /*timeout*/) override {
    return nullptr;
  }

  stepping_stage& shared_;
  const node_id id_;
  sim::simulated_disk disk_{0};
  node_runtime runtime_;
  unordered_clock clock_;
  bool is_up_ = false;
  std::uint64_t last_request_ = 0;
  /// The starts after which the generator was used. Each gets another seed.
  std::uint64_t seeds_ = 0;

  /// What a crash erases.
  struct incarnation {
    caf::actor_id main_actor = 0;
    std::map<std::string, named_timer> timers;
    std::set<std::uint64_t> open_requests;
    std::set<std::size_t> open_operations;
    std::size_t operations = 0;
    int responses_owed = 0;
    bool has_children = false;
    bool uses_generator = false;
  } memory_;

  /// The step in progress.
  step_effects effects_;
  std::vector<int> given_random_;
  std::int64_t combinations_ = 1;
  std::size_t jobs_ = 0;
};

} // namespace troupe::lab::detail
