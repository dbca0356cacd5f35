#pragma once

#include "actors/lab/exhaustive/stepped_node.hpp"
#include "actors/lab/exhaustive/tuple_table.hpp"

#include <deque>
#include <map>
#include <memory>
#include <span>
#include <stdexcept>
#include <tuple>
#include <vector>

namespace troupe::lab::detail {

/// Ends a search without a verdict.
struct incomplete_search : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// The local states of all nodes and the transitions between them, computed on demand.
///
/// Actors cannot be copied, but nodes share nothing. So a transition is computed once, by replaying
/// only that node's inputs on new actors. Different inputs lead to different local states, unless
/// the node is down or the experiment merges equal states. The node `id` begins in the state `id -
/// 1`.
class node_graph {
public:
  struct transition {
    std::uint32_t from = 0;
    step_kind kind = step_kind::start;
    /// The index of a timer, or the number of a message.
    std::uint32_t argument = 0;
    std::uint32_t to = 0;
    std::vector<std::uint32_t> sent = {};
    std::vector<int> random = {};
    std::vector<history_event> operations = {};
    std::string operations_text = {};
  };

  struct local_state {
    node_id node = 0;
    std::uint32_t timers = 0;
    bool is_up = false;
    bool has_failed = false;
    bool can_merge = false;
    /// A copy of the actor's state, if its type is merged.
    const void* copy = nullptr;
    /// The first transition that led here, and the last of the others.
    const transition* origin = nullptr;
    const transition* other_origin = nullptr;
  };

  explicit node_graph(stepping_stage& shared);

  /// Returns one transition for each combination of random numbers. They last as long as the graph.
  /// @throws incomplete_search if the node is not deterministic, or `<` ignores a listed field.
  std::span<const transition> follow(std::uint32_t from, step_kind kind, std::uint32_t argument);

  /// Returns the actors' states for one local state per node. Valid until the next call.
  std::span<const world::slot> slots(std::span<const std::uint32_t> states);

  /// Repeats each transition from a merged state after other inputs, and then runs random paths on
  /// one set of actors each. Calls `poll` in between.
  /// @throws incomplete_search if a step differs.
  void check_merges(const std::function<void()>& poll);

  local_state operator[](std::uint32_t state) const {
    return states_[state];
  }

  /// Valid until the next call of a function that is not const.
  const packet& message(std::uint32_t number) const {
    return messages_[number];
  }

private:
  /// The fingerprint is empty for a state that is never merged.
  using state_key = std::pair<const void*, std::string>;

  void check_paths(const std::function<void()>& poll);
  void check_step(stepped_node& node, const transition& step);
  std::unique_ptr<stepped_node> replay(node_id id, const transition* last);
  step_effects apply(stepped_node& node, const transition& step);
  std::vector<std::uint32_t> number_messages(const std::vector<packet>& sent);
  state_key key_of(stepped_node& node);

  stepping_stage& shared_;
  std::vector<local_state> states_;
  std::map<state_key, std::uint32_t> merged_;
  std::vector<packet> messages_;
  std::map<std::tuple<node_id, node_id, packet_kind, std::uint64_t, std::string>, std::uint32_t>
    message_numbers_;
  /// The arguments of `follow`, and its results under the same numbers.
  tuple_table inputs_{3};
  std::deque<std::vector<transition>> transitions_;
  /// Actors in the states that have no copy. Emptied when it is full.
  std::map<std::uint32_t, std::unique_ptr<stepped_node>> live_;
  std::vector<world::slot> slots_;
};

} // namespace troupe::lab::detail
