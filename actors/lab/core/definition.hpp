#pragma once

#include "actors/lab/core/store_provider.hpp"
#include "actors/sim/core/network.hpp"

#include <caf/fwd.hpp>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <troupe/lab/experiment.hpp>
#include <typeindex>
#include <vector>

namespace troupe::lab::detail {

struct node_definition {
  std::string name;
  /// Null for a member of the Troupe cluster.
  std::shared_ptr<const node_type> type;
  bool reliable = false;
};

template <class Check>
struct property {
  std::string name;
  Check check;
  /// For an `always` with an explicit memory: an equivalent of `check`.
  memory_checker with_memory = {};
  /// For a history checker: it accepts every prefix of a history that it accepts.
  bool is_prefix_closed = false;
  /// For an `always`: `check` may remember earlier states.
  bool is_mutable = false;
};

/// Everything that the user has declared. Read-only during runs, and shared by their threads.
struct definition {
  std::string name;
  experiment_options options;
  /// The user's nodes have the ids from 1. The members of the Troupe cluster follow them.
  std::vector<node_definition> nodes = {};
  std::vector<node_definition> members = {};
  /// Null without a Troupe cluster.
  std::shared_ptr<const store_provider> store = {};
  /// The built-in kinds and then the user's.
  std::vector<fault_kind> fault_kinds = {};
  /// Help texts by name.
  std::map<std::string, std::string, std::less<>> switches = {};
  std::vector<property<experiment::predicate>> always = {};
  std::vector<property<experiment::predicate>> sometimes = {};
  std::vector<property<experiment::predicate>> eventually = {};
  std::vector<property<experiment::history_checker>> history_checks = {};
  /// The positions in `sometimes` of the properties that faults wait for.
  std::vector<std::size_t> setup = {};
  /// Each has the name of its kind of fault.
  std::vector<property<experiment::node_predicate>> aims = {};
  /// By the type of state. They are empty; a search fills its own copies.
  std::map<std::type_index, state_interner> interners = {};

  /// The limit for faults at fixed times. It also counts the others, unless they are outages.
  unsigned max_timed_faults() const {
    return options.max_faults == experiment_options::default_max_faults ? 8 : options.max_faults;
  }

  /// The highest id, including members.
  node_id size() const {
    return static_cast<node_id>(nodes.size() + members.size());
  }

  const node_definition& at(node_id id) const {
    return id <= nodes.size() ? nodes.at(id - 1) : members.at(id - nodes.size() - 1);
  }

  /// The number of a node in the stage, the network and the trace, where the members come first.
  sim::node_number machine_of(node_id id) const {
    return static_cast<sim::node_number>(id <= nodes.size() ? id + members.size()
                                                            : id - nodes.size());
  }

  std::optional<node_id> find_node(std::string_view node_name) const;

  /// Returns null for an unknown name.
  const fault_kind* find_fault_kind(std::string_view kind) const;

  /// Makes the messages of all nodes serializable.
  void register_messages(caf::actor_system_config& config) const;
};

} // namespace troupe::lab::detail
