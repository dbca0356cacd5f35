#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <troupe/lab/world.hpp>
#include <vector>

namespace troupe::lab {

/// How the network treats the messages from one node to another.
struct link_condition {
  bool cut = false;
  unsigned loss_percent = 0;
  unsigned duplicate_percent = 0;
  /// A message takes between `delay` and `delay + jitter`.
  duration delay = std::chrono::milliseconds{1};
  duration jitter = std::chrono::milliseconds{4};
  /// Messages may overtake each other.
  bool reorder = false;
  /// Messages with these names are lost. A name is a label up to its parenthesis.
  std::set<std::string> drop = {};
  /// Messages are lost when they arrive. Unlike `cut`, this hits those that were already in flight.
  bool lose_arrivals = false;
  /// Messages that arrive wait, in order, until this is false again.
  bool hold_arrivals = false;
};

struct node_condition {
  /// The node crashes, and restarts with its disk when this is false again.
  bool down = false;
  /// The node handles no message or timer. Its clock runs on.
  bool paused = false;
  /// Seconds on the node's clock per true second, from 0.1 to 5.
  double clock_rate = 1;
  /// The node crashes within a disk access after this many more, and its unsynced data is torn. It
  /// restarts when this is empty again.
  std::optional<unsigned> tear_after = {};
};

/// The health of all nodes and links. Whenever a fault starts or ends, the lab begins with healthy
/// conditions and applies the active faults to them, so faults can overlap.
class conditions {
public:
  explicit conditions(node_id nodes)
      : nodes_(nodes), links_(nodes, std::vector<link_condition>(nodes)) {}

  /// The highest id. Members of a Troupe cluster follow the user's nodes.
  node_id size() const {
    return static_cast<node_id>(nodes_.size());
  }

  /// @throws std::out_of_range
  node_condition& node(node_id id) {
    return nodes_.at(id - 1);
  }

  /// A node's link to itself stays healthy. @throws std::out_of_range
  link_condition& link(node_id from, node_id to) {
    return links_.at(from - 1).at(to - 1);
  }

private:
  std::vector<node_condition> nodes_;
  std::vector<std::vector<link_condition>> links_;
};

/// One line of a fault script.
struct fault {
  /// A `lasts` that outlives the fault period. Every other fault ends with that period.
  static constexpr std::chrono::milliseconds forever = std::chrono::milliseconds::max();

  std::chrono::milliseconds at{0};
  std::string kind = {};
  /// The kind defines the meaning of `nodes` and `amount`.
  std::vector<node_id> nodes = {};
  std::chrono::milliseconds lasts{0};
  std::int64_t amount = 0;

  friend bool operator==(const fault&, const fault&) = default;
};

/// What a kind draws a fault from.
struct fault_source {
  std::mt19937_64& random;
  /// All nodes, and those that were not added as reliable.
  std::vector<node_id> nodes;
  std::vector<node_id> unreliable;
  /// The length of the fault period.
  std::chrono::milliseconds period{0};

  /// Returns a number from `first` to `last`. Unlike the standard distributions, it is the same
  /// with every standard library. @pre 0 <= first <= last
  std::int64_t between(std::int64_t first, std::int64_t last);

  /// Returns `count` of the candidates, or all if there are fewer, in ascending order.
  std::vector<node_id> choose(std::vector<node_id> candidates, std::size_t count);
};

/// A kind of fault, for `experiment::add_fault`. Its functions are called from several threads.
struct fault_kind {
  /// Lowercase letters, digits and underscores.
  std::string name = {};
  /// One line for --help.
  std::string description = {};
  /// Chooses `nodes` and `amount`, and may change `at` and `lasts`, which are drawn already.
  /// Returns false to skip the fault. Optional.
  std::function<bool(fault&, fault_source&)> draw = {};
  /// Changes the conditions while the fault is active.
  std::function<void(const fault&, conditions&)> apply = {};
  /// Chooses the nodes by their states when a fault without nodes starts. Optional.
  std::function<std::vector<node_id>(const world&)> target = {};
  /// Returns what is wrong with the `nodes` or `amount` of a fault in a script, such as "needs
  /// nodes", or an empty string. The second argument is the number of nodes. Optional; without it,
  /// the shrinker leaves both fields as they are.
  std::function<std::string(const fault&, node_id)> check = {};
  /// Returns a few words for the timeline, such as "30 % loss". Optional; the default is `name`.
  std::function<std::string(const fault&)> label = {};
  /// Faults of this kind last `fault::forever`.
  bool permanent = false;
  /// The kind stops nodes or links for a while, like a crash or a partition. The search injects
  /// outages more often than other faults and may end them early, so `apply` must not read `lasts`.
  bool outage = false;
};

} // namespace troupe::lab
