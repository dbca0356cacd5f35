#pragma once

#include <algorithm>
#include <chrono>
#include <set>
#include <span>
#include <type_traits>
#include <typeinfo>
#include <vector>

namespace troupe::lab {

/// Nodes are numbered from 1, in the order of `experiment::add_nodes`. 0 means no node.
using node_id = unsigned;

using duration = std::chrono::nanoseconds;

template <class State>
struct node_state {
  node_id id;
  const State& state;
};

/// The states of all nodes at one instant, as a checker sees them. A paused node has a state. A
/// crashed node, or one whose actor has quit, has none. Valid only during the call it is passed to.
class world {
public:
  /// The state of one node's actor, or null.
  struct slot {
    const std::type_info* type = nullptr;
    const void* state = nullptr;
  };

  world(std::span<const slot> nodes, duration now,
        std::span<const std::type_info* const> completed_models = {})
      : nodes_{nodes}, now_{now}, completed_models_{completed_models} {}

  /// The true time since the start of the run.
  duration now() const {
    is_time_read_ = true;
    return now_;
  }

  /// Internal.
  bool is_time_read() const {
    return is_time_read_;
  }

  /// Returns the nodes that have a state of this type, by id.
  /// @throws std::logic_error if no node of the experiment uses the type.
  template <class State>
  std::vector<node_state<State>> states() const {
    require_type(typeid(State));
    std::vector<node_state<State>> result;
    result.reserve(nodes_.size());
    for (node_id id = 1; id <= nodes_.size(); ++id)
      if (const auto& node = nodes_[id - 1]; node.state != nullptr && *node.type == typeid(State))
        result.push_back({id, *static_cast<const State*>(node.state)});
    return result;
  }

  /// Returns the number of nodes whose `field` equals `value`.
  template <class State, class Field>
  int count(Field State::* field, const std::type_identity_t<Field>& value) const {
    return static_cast<int>(std::ranges::count_if(
      states<State>(), [&](const auto& node) { return node.state.*field == value; }));
  }

  /// Returns the distinct values of `field`.
  template <class State, class Field>
  std::set<Field> values(Field State::* field) const {
    std::set<Field> result;
    for (const auto& node : states<State>())
      result.insert(node.state.*field);
    return result;
  }

  /// Whether an operation of `node::invoke<Model>` has completed in this run.
  template <class Model>
  bool has_completed() const {
    return std::ranges::any_of(completed_models_,
                               [](const auto* model) { return *model == typeid(Model); });
  }

private:
  void require_type(const std::type_info& type) const;

  std::span<const slot> nodes_;
  duration now_;
  mutable bool is_time_read_ = false;
  std::span<const std::type_info* const> completed_models_;
};

} // namespace troupe::lab
