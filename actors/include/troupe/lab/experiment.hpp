#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <troupe/lab/faults.hpp>
#include <troupe/lab/linearizability.hpp>
#include <troupe/lab/node_type.hpp>
#include <troupe/lab/report.hpp>
#include <troupe/lab/world.hpp>
#include <type_traits>
#include <typeinfo>
#include <utility>
#include <vector>

namespace troupe::lab {

namespace detail {

struct definition;

/// Returns a lasting copy of a state. Equal states get the same copy.
using state_interner = std::function<const void*(const void*)>;

/// Checks a property and updates the number of its memory, which starts at 0.
using memory_checker = std::function<bool(std::uint32_t&, const world&)>;

} // namespace detail

struct experiment_options {
  /// The kinds of faults to draw from.
  std::vector<std::string> faults = {
    "loss",  "delay",       "duplication", "reordering", "partition", "crash", "one_way_partition",
    "pause", "clock_drift", "torn_write",  "hold"};
  /// A run has up to this many faults. With the default, at most 8 of them are not outages (see
  /// `fault_kind::outage`).
  unsigned max_faults = default_max_faults;
  static constexpr unsigned default_max_faults = 100;
  /// Simulated time with faults, and then without. At most 10 minutes each.
  std::chrono::milliseconds fault_period{5000};
  std::chrono::milliseconds recovery_period{5000};
};

struct node_options {
  /// Random faults do not crash or pause these nodes, or change their clocks.
  bool reliable = false;
};

/// A protocol, its faults and its properties. The functions that define it throw
/// `std::invalid_argument` for a bad name, number or message type.
///
/// Runs are parallel, so nodes must not share mutable data. Each run has its own copy of each
/// checker, so a `mutable` lambda can remember earlier states.
class experiment {
public:
  using predicate = std::function<bool(const world&)>;
  using node_predicate = std::function<bool(const world&, node_id)>;
  using history_checker = std::function<std::optional<history_violation>(const history&)>;

  explicit experiment(std::string name, experiment_options options = {});
  experiment(experiment&&) noexcept;
  experiment& operator=(experiment&&) noexcept;
  ~experiment();

  /// Adds `count` nodes with the next ids. Each is called `name` followed by its id; a single one
  /// is called `name`. `behavior` runs at each start and restart of a node, and has the form
  /// `I::behavior_type(I::stateful_pointer<State> self, lab::node<I> me)`.
  template <class Function>
  void add_nodes(std::string name, unsigned count, Function behavior, node_options options = {}) {
    add_group(std::move(name), count, detail::make_node_type(std::function{std::move(behavior)}),
              options);
  }

  /// Adds a Troupe cluster, which nodes reach with `lab::connect`. Faults hit its members too.
  void add_troupe(unsigned members = 3, node_options options = {});

  /// Adds a kind of fault, and draws from it too.
  void add_fault(fault_kind kind);

  /// In half of the runs, aims faults of a built-in or added kind at a node, soon after a step of
  /// that node has made `holds` true. The kind need not be in `experiment_options::faults`.
  /// Reliable nodes are spared as by other random faults. A kind without `draw` gets the node in
  /// `fault::nodes`.
  void aim(std::string kind, node_predicate holds);

  /// The same for the node's own state: `aim<server>("crash", &server::leading)`.
  template <class State>
  void aim(std::string kind, std::function<bool(const State&)> holds) {
    aim(std::move(kind), [holds = std::move(holds)](const world& w, node_id id) {
      return std::ranges::any_of(
        w.states<State>(), [&](const auto& each) { return each.id == id && holds(each.state); });
    });
  }

  /// Holds all faults back until `holds` has been true, for a protocol that needs a calm start. A
  /// fault that is due earlier is postponed by that time. Also adds `sometimes(name, holds)`.
  void faults_after(std::string name, predicate holds);

  /// Adds the flag --NAME, which nodes read with `enabled(name)`.
  void add_switch(std::string name, std::string help);

  /// `holds` must be true after every step of every run.
  template <class Function = predicate>
  void always(std::string name, Function holds) {
    add_always(std::move(name), std::move(holds),
               !std::is_invocable_v<const Function&, const world&>);
  }

  /// The same for `bool holds(Memory&, const world&)`, which remembers earlier states in its first
  /// argument only. An exhaustive search needs this form in place of a `mutable` lambda.
  /// `Memory` must be copyable and have `<`.
  template <class Memory, class Function>
  void always(std::string name, Memory initial, Function holds) {
    always(std::move(name), [holds, memory = initial](const world& w) mutable {
      return std::as_const(holds)(memory, w);
    });
    set_memory_checker([holds, memories = std::vector<Memory>(1, initial),
                        numbers = std::map<Memory, std::uint32_t>{{initial, 0}}](
                         std::uint32_t& number, const world& w) mutable {
      Memory memory = memories[number];
      const bool result = std::as_const(holds)(memory, w);
      number =
        numbers.try_emplace(memory, static_cast<std::uint32_t>(numbers.size())).first->second;
      if (number == memories.size())
        memories.push_back(std::move(memory));
      return result;
    });
  }

  /// Declares that nodes with this state keep nothing that changes their behavior outside it, the
  /// disk and their timers' names. An exhaustive search then merges equal states, whatever inputs
  /// led to them. `State` must be a self-contained, copyable value with `<`: default its `<=>`.
  template <class State>
  void merge_equal_states() {
    set_interner(typeid(State),
                 [seen = std::set<State>{}](const void* state) mutable -> const void* {
                   return &*seen.insert(*static_cast<const State*>(state)).first;
                 });
  }

  /// `holds` must be true at some step of at least one run. The report counts those runs.
  void sometimes(std::string name, predicate holds);

  /// `holds` must be true at some time in the second half of every run's recovery period. The first
  /// half does not count, because a state left over from the faults may satisfy it by accident.
  void eventually(std::string name, predicate holds);

  /// `check` judges the recorded operations at the end of every run.
  void check_history(std::string name, history_checker check);

  /// The operations of `invoke<Model>` must be linearizable, starting from `initial`. An empty
  /// history always is, so this also adds a `sometimes` that one of them completes.
  template <class Model>
  void linearizable(std::string name, Model initial = {}) {
    check_history(name, [initial](const history& recorded) {
      return check_linearizability(recorded, initial);
    });
    set_prefix_closed();
    sometimes(std::move(name) + ": an operation completes", &world::has_completed<Model>);
  }

  /// Simulates the seeds, and shrinks the first failure. A run that crashes or hangs ends the
  /// process, after its seed is written to standard error.
  /// `run_options::exhaustive` searches all runs within bounds instead.
  /// @throws std::invalid_argument for bad options, std::runtime_error if a file cannot be written.
  report run(const run_options& options = {}) const;

  /// Runs the command line; see --help. Returns the exit status.
  int main(int argc, char** argv) const;

  /// Internal.
  const detail::definition& definition() const {
    return *definition_;
  }

private:
  void add_group(std::string name, unsigned count, detail::node_type type, node_options options);
  void add_always(std::string name, predicate holds, bool is_mutable);
  void set_interner(const std::type_info& state, detail::state_interner intern);
  /// These apply to the `always` property or the history checker that was added last.
  void set_memory_checker(detail::memory_checker check);
  void set_prefix_closed();

  std::unique_ptr<detail::definition> definition_;
};

} // namespace troupe::lab
