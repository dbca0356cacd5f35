#include "actors/lab/exhaustive/state_search.hpp"

#include "actors/cli/progress_bar.hpp"
#include "actors/lab/core/builtin_faults.hpp"
#include "actors/lab/exhaustive/bounds.hpp"
#include "actors/lab/exhaustive/node_graph.hpp"
#include "actors/lab/exhaustive/schedule.hpp"

#include <algorithm>
#include <array>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <ranges>

namespace troupe::lab::detail {

namespace {

/// Numbers the lists of messages in flight to one node. A list is sorted by sender; 0 is empty.
class inbox_table {
public:
  /// With `is_unordered`, lists that differ only in the order on a link to another node are equal.
  inbox_table(const node_graph& graph, bool is_unordered)
      : graph_{graph}, is_unordered_{is_unordered} {
    number_of({});
  }

  const std::vector<std::uint32_t>& operator[](std::uint32_t inbox) const {
    return *lists_[inbox];
  }

  std::uint32_t add(std::uint32_t inbox, std::uint32_t message) {
    return change({inbox, 2 * message}, [&](auto& list) {
      const auto rank = [this](std::uint32_t number) {
        const auto& sent = graph_.message(number);
        return std::pair{sent.from, is_unordered_ && sent.from != sent.to ? number : 0};
      };
      list.insert(std::ranges::upper_bound(list, rank(message), {}, rank), message);
    });
  }

  std::uint32_t remove(std::uint32_t inbox, std::uint32_t position) {
    return change({inbox, (2 * position) + 1},
                  [&](auto& list) { list.erase(list.begin() + position); });
  }

private:
  template <class Edit>
  std::uint32_t change(std::array<std::uint32_t, 2> key, const Edit& edit) {
    const auto [number, is_new] = changes_.insert(key);
    if (is_new) {
      auto list = *lists_[key[0]];
      edit(list);
      results_.push_back(number_of(list));
    }
    return results_[number];
  }

  std::uint32_t number_of(const std::vector<std::uint32_t>& list) {
    const auto [entry, is_new] =
      numbers_.try_emplace(list, static_cast<std::uint32_t>(lists_.size()));
    if (is_new)
      lists_.push_back(&entry->first);
    return entry->second;
  }

  const node_graph& graph_;
  const bool is_unordered_;
  std::map<std::vector<std::uint32_t>, std::uint32_t> numbers_;
  std::vector<const std::vector<std::uint32_t>*> lists_;
  /// Caches `add` under even keys and `remove` under odd ones.
  tuple_table changes_{2};
  std::vector<std::uint32_t> results_;
};

/// A state is a tuple of numbers: each node's local state, each node's inbox, the spent budgets,
/// the client history, and the memory of each property before it sees this state.
class state_search {
public:
  state_search(const definition& experiment, const run_options& options)
      : declared_{experiment}, options_{options}, bounds_{*options.exhaustive},
        shared_{experiment, options.switches, false} {
    for (const auto& [name, field] : std::span{bound_fields}.first(budgets))
      if (bounds_.*field > max_budget && bounds_.*field != search_bounds::any)
        throw std::invalid_argument{
          fmt::format("the bound on {} must be 0 to {}, or any", name, max_budget)};
    if (bounds_.depth < nodes_)
      throw std::invalid_argument{"the bound on depth must allow one step to start each node"};
  }

  search_result run() {
    search_result result;
    try {
      result.is_counterexample = !explore();
      if (!result.is_counterexample) {
        graph_.check_merges([this] { poll(); });
        check_coverage();
      }
    } catch (const incomplete_search& reason) {
      coverage_.incomplete = reason.what();
    }
    result.schedule = schedule_to(static_cast<std::uint32_t>(coverage_.states - 1));
    list_gaps();
    for (const auto& [name, states] : totals_.reached)
      if (states == 0)
        totals_.not_judged.push_back(name);
    totals_.coverage = coverage_;
    result.totals = totals_;
    // Freeing the tables can take longer than a handler.
    step_progress::begin_step(step_progress::history_check_timeouts);
    return result;
  }

private:
  using state = std::vector<std::uint32_t>;
  using transition = node_graph::transition;
  /// The `always` properties without an explicit memory, and then the `sometimes` ones. Each state
  /// has the copies that have seen the first path to it, because a `mutable` one remembers.
  using predicates = std::vector<experiment::predicate>;

  /// Indices into `bound_fields`. Their counters share one number.
  enum budget : std::uint8_t { timers, crashes, losses, duplicates, reorderings, budgets };

  static constexpr unsigned budget_bits = 6;
  static constexpr unsigned max_budget = (1U << budget_bits) - 1;
  static constexpr unsigned max_states = 2'000'000'000;

  struct move {
    node_id node;
    step_kind kind;
    /// The index of a timer, or the position of a message in the inbox.
    std::uint32_t index = 0;
    /// Null for a loss.
    const transition* taken = nullptr;
  };

  struct client_history {
    std::vector<const transition*> steps;
    std::vector<const std::type_info*> completed_models = {};
    bool is_valid = true;
  };

  /// Returns false at the first state that violates a property.
  bool explore() {
    predicates initial;
    for (const auto& each : experiment_.always)
      if (!each.with_memory)
        initial.push_back(each.check);
    for (const auto& each : experiment_.sometimes) {
      initial.push_back(each.check);
      totals_.reached.push_back({each.name});
    }
    state current(width_);
    for (std::uint32_t i = 0; i < nodes_; ++i)
      current[i] = i;
    states_.insert(current);
    parents_.push_back(0);
    std::deque<std::shared_ptr<predicates>> queue{std::make_shared<predicates>(initial)};
    for (std::uint32_t number = 0, depth = 0, level_end = 1; !queue.empty(); ++number) {
      step_progress::begin_step();
      std::ranges::copy(states_[number], current.begin());
      auto checks = std::move(queue.front());
      queue.pop_front();
      if (checks.use_count() > 1)
        checks = std::make_shared<predicates>(*checks);
      ++coverage_.states;
      if (!judge(current, *checks, depth >= nodes_))
        return false;
      if (depth < bounds_.depth)
        expand(current, [&](const move&, const state& next) {
          ++totals_.steps;
          if (!states_.insert(next).second)
            return;
          parents_.push_back(number);
          queue.push_back(checks);
        });
      if (number + 1 == level_end) {
        coverage_.depth = depth++;
        level_end = states_.size();
      }
      if (states_.size() > std::min(bounds_.states, max_states))
        throw incomplete_search{
          "found more states than their bound; raise it, or lower the others"};
      if (number % 64 == 0)
        poll();
    }
    return true;
  }

  void poll() {
    if (options_.time.count() != 0 && std::chrono::duration<double>{bar_.seconds()} > options_.time)
      throw incomplete_search{"the time limit ended the search"};
    if (bar_.due())
      bar_.show(fmt::format("depth {}: {} states, {} queued", coverage_.depth, coverage_.states,
                            states_.size() - coverage_.states));
  }

  /// Checks a state, and updates the memories in it.
  bool judge(state& current, predicates& checks, bool have_all_started) {
    const auto locals = std::span{current}.first(nodes_);
    const auto& recorded = histories_[current[history_at_]];
    if (!recorded.is_valid
        || std::ranges::any_of(locals, [this](auto local) { return graph_[local].has_failed; }))
      return false;
    if (!have_all_started)
      return true;
    const world states{graph_.slots(locals), duration{0}, recorded.completed_models};
    auto check = checks.begin();
    auto memory = memories_at_;
    try {
      for (const auto& each : experiment_.always)
        if (!(each.with_memory ? each.with_memory(current[memory++], states) : (*check++)(states)))
          return false;
      for (auto& count : totals_.reached)
        count.runs += (*check++)(states) ? 1 : 0;
      // A node that waits for its clock would never finish here.
      if (judges_eventually_ && shared_.clock_reader == 0 && is_final(current)) {
        ++final_states_;
        for (const auto& each : experiment_.eventually)
          if (!experiment::predicate{each.check}(states)) // A copy, because it may remember.
            return false;
      }
    } catch (...) {
      return false; // The replay reports the exception.
    }
    is_time_read_ = is_time_read_ || states.is_time_read();
    return true;
  }

  /// Whether only a fault could change the state.
  bool is_final(const state& current) const {
    for (std::size_t i = 0; i < nodes_; ++i)
      if (const auto local = graph_[current[i]];
          !local.is_up || local.timers > 0 || current[nodes_ + i] != 0)
        return false;
    return true;
  }

  /// @throws incomplete_search unless a search without a violation has judged every property.
  void check_coverage() const {
    if (shared_.clock_reader != 0)
      throw incomplete_search{
        experiment_.at(shared_.clock_reader).name
        + " reads its clock, which stands still in this search; use a timer, or run seeds"};
    if (is_time_read_)
      throw incomplete_search{
        "a property reads the time, which stands still in this search; run seeds"};
    for (const auto& each : experiment_.always)
      if (each.is_mutable && !each.with_memory)
        throw incomplete_search{
          fmt::format("\"{}\" is a mutable lambda, which sees only one path to "
                      "each state; use always(name, memory, function)",
                      each.name)};
    if (options_.safety_only)
      return;
    const auto refuse = [](const std::string& reason) {
      throw incomplete_search{reason + "; --safety-only leaves it out"};
    };
    for (const auto& [name, states] : totals_.reached)
      if (states == 0)
        refuse(fmt::format(
          "no state reaches \"{}\": the protocol is wrong, or the bounds are too low", name));
    if (judges_eventually_ && final_states_ == 0)
      refuse(
        fmt::format("cannot judge \"{}\": within the bounds, a message or timer is always left",
                    experiment_.eventually.front().name));
    for (const auto& each : declared_.history_checks)
      if (!each.is_prefix_closed)
        refuse(fmt::format("cannot judge \"{}\", which needs the end of a run", each.name));
  }

  /// Returns the counters with one more use of a budget, or nothing if it is exhausted.
  std::optional<std::uint32_t> spend(std::optional<std::uint32_t> spent, budget kind) const {
    const auto limit = bounds_.*bound_fields[kind].second;
    if (!spent || limit == search_bounds::any)
      return spent;
    if (((*spent >> (kind * budget_bits)) & max_budget) == limit)
      return std::nullopt;
    return *spent + (1U << (kind * budget_bits));
  }

  using visitor = std::function<void(const move&, const state&)>;

  /// Visits every successor of a state.
  void expand(const state& current, const visitor& visit) {
    const auto attempt = [&](move step, std::optional<std::uint32_t> budgets_after) {
      if (budgets_after)
        take(current, step, *budgets_after, visit);
    };
    const auto spent = current[spent_at_];
    // To the others, a node that stays down is like a slow one whose messages are lost.
    for (node_id id = 1; id <= nodes_; ++id)
      if (!graph_[current[id - 1]].is_up) {
        // Only a crash can lose a node's messages to itself.
        const auto& inbox = inboxes_[current[nodes_ + id - 1]];
        for (std::uint32_t i = 0; i < inbox.size(); ++i)
          if (graph_.message(inbox[i]).from == id)
            attempt({id, step_kind::lose, i}, spend(spent, losses));
        return attempt({id, step_kind::start}, spent);
      }
    for (node_id id = 1; id <= nodes_; ++id) {
      const auto& inbox = inboxes_[current[nodes_ + id - 1]];
      node_id previous = 0;
      for (std::uint32_t i = 0; i < inbox.size(); ++i) {
        const auto from = graph_.message(inbox[i]).from;
        const bool is_first = std::exchange(previous, from) != from;
        const auto delivered = is_first ? spent : spend(spent, reorderings);
        // A node's link to itself stays healthy.
        if (is_first || from != id)
          attempt({id, step_kind::receive, i}, delivered);
        if (from != id)
          attempt({id, step_kind::duplicate, i}, spend(delivered, duplicates));
        // The loss of a later message has no effect until it is the first.
        if (is_first && from != id)
          attempt({id, step_kind::lose, i}, spend(spent, losses));
      }
      for (std::uint32_t i = 0; i < graph_[current[id - 1]].timers; ++i)
        attempt({id, step_kind::timer, i}, spend(spent, timers));
      if (!experiment_.at(id).reliable)
        attempt({id, step_kind::crash}, spend(spent, crashes));
    }
  }

  void take(const state& current, move step, std::uint32_t spent, const visitor& visit) {
    const auto inbox_at = nodes_ + step.node - 1;
    const auto prepare = [&] {
      next_ = current;
      next_[spent_at_] = spent;
      if (step.kind == step_kind::receive || step.kind == step_kind::lose)
        next_[inbox_at] = inboxes_.remove(current[inbox_at], step.index);
    };
    if (step.kind == step_kind::lose) {
      prepare();
      return visit(step, next_);
    }
    const auto local = current[step.node - 1];
    const auto outcomes =
      has_message(step.kind)
        ? graph_.follow(local, step_kind::receive, inboxes_[current[inbox_at]][step.index])
        : graph_.follow(local, step.kind, step.index);
    for (const auto& taken : outcomes) {
      prepare();
      next_[step.node - 1] = taken.to;
      for (const auto message : taken.sent) {
        auto& inbox = next_[nodes_ + graph_.message(message).to - 1];
        inbox = inboxes_.add(inbox, message);
      }
      if (!taken.operations.empty())
        next_[history_at_] = extend_history(current[history_at_], taken);
      step.taken = &taken;
      visit(step, next_);
    }
  }

  static bool has_message(step_kind kind) {
    return kind == step_kind::receive || kind == step_kind::duplicate || kind == step_kind::lose;
  }

  std::uint32_t extend_history(std::uint32_t before, const transition& taken) {
    const auto [entry, is_new] =
      history_numbers_.try_emplace({before, &taken}, static_cast<std::uint32_t>(histories_.size()));
    if (!is_new)
      return entry->second;
    auto steps = histories_[before].steps;
    steps.push_back(&taken);
    sim::trace none;
    const duration now{0};
    run_log log{experiment_, none, now};
    operation_numbers numbers;
    for (const auto* step : steps)
      for (const auto& apply : step->operations)
        apply(log, numbers);
    step_progress::begin_step(step_progress::history_check_timeouts);
    log.guard([&] { log.check_history(); });
    histories_.push_back({std::move(steps), log.completed_models(), !log.found()});
    return entry->second;
  }

  /// Finds the step from a state's parent again, which saves storing it.
  move move_to(std::uint32_t number) {
    const auto parent = states_[parents_[number]];
    const auto wanted = states_[number].first(memories_at_);
    std::optional<move> found;
    expand({parent.begin(), parent.end()}, [&](const move& step, const state& next) {
      if (!found && std::equal(wanted.begin(), wanted.end(), next.begin()))
        found = step;
    });
    return found.value();
  }

  std::string schedule_to(std::uint32_t last) {
    std::vector<std::uint32_t> path;
    for (; last != 0; last = parents_[last])
      path.push_back(last);
    // A schedule counts messages in the order of sending, which an unordered inbox has lost.
    std::map<std::pair<node_id, node_id>, std::vector<std::uint32_t>> links;
    std::vector<std::string> result;
    for (const auto number : path | std::views::reverse) {
      const auto [id, kind, index, taken] = move_to(number);
      scheduled_step step{.node = id, .kind = kind, .index = index};
      if (has_message(kind)) {
        const auto& inbox = inboxes_[states_[parents_[number]][nodes_ + id - 1]];
        const auto message = inbox[index];
        step.from = graph_.message(message).from;
        auto& link = links[{step.from, id}];
        auto found = std::ranges::find(link, message);
        for (auto equal = std::count(inbox.begin(), inbox.begin() + index, message); equal > 0;
             --equal)
          found = std::find(found + 1, link.end(), message);
        step.index = static_cast<std::size_t>(found - link.begin());
        if (kind != step_kind::duplicate)
          link.erase(found);
      }
      if (taken != nullptr) {
        step.random = taken->random;
        for (const auto message : taken->sent)
          links[{id, graph_.message(message).to}].push_back(message);
      }
      result.push_back(print_step(experiment_, step));
    }
    return fmt::to_string(fmt::join(result, "; "));
  }

  void list_gaps() {
    auto& gaps = coverage_.not_covered;
    gaps = {"time: clocks stand still, and a random duration is its minimum",
            "crashes within a step, torn writes, and nodes that stay down"};
    if (bounds_.crashes > 0 && bounds_.losses == 0)
      gaps.emplace_back("messages that a crash loses, which count as losses");
    if (!experiment_.interners.empty())
      gaps.emplace_back(
        "what a node remembers outside its merged state, unless it shows on a sampled path");
    for (const auto& each : experiment_.eventually)
      gaps.push_back(fmt::format(
        "the 'eventually' property \"{}\"{}", each.name,
        final_states_ > 0
          ? fmt::format(", except in the {} states with no message or timer left", final_states_)
          : ""));
    const auto builtin = builtin_fault_kinds();
    for (const auto& kind : experiment_.fault_kinds)
      if (std::ranges::count(builtin, kind.description, &fault_kind::description) == 0)
        gaps.push_back("the fault \"" + kind.name + '"');
    gaps.insert(gaps.end(), shared_.not_covered.begin(), shared_.not_covered.end());
  }

  const definition& declared_;
  const run_options& options_;
  const search_bounds bounds_;
  stepping_stage shared_;
  const definition& experiment_ = shared_.experiment;
  const bool judges_eventually_ = !options_.safety_only && !experiment_.eventually.empty();
  std::uint64_t final_states_ = 0;
  bool is_time_read_ = false;
  /// Positions in a state.
  const std::size_t nodes_ = experiment_.size();
  const std::size_t spent_at_ = 2 * nodes_;
  const std::size_t history_at_ = spent_at_ + 1;
  const std::size_t memories_at_ = history_at_ + 1;
  const std::size_t width_ =
    memories_at_ + std::ranges::count_if(experiment_.always, [](const auto& each) {
      return each.with_memory != nullptr;
    });
  node_graph graph_{shared_};
  inbox_table inboxes_{graph_, bounds_.reorderings == search_bounds::any};
  std::vector<client_history> histories_ = std::vector<client_history>(1);
  std::map<std::pair<std::uint32_t, const transition*>, std::uint32_t> history_numbers_;
  /// In breadth-first order.
  tuple_table states_{width_};
  std::deque<std::uint32_t> parents_;
  state next_;
  cli::progress_bar bar_;
  search_coverage coverage_{.bounds = bounds_};
  report totals_{.name = experiment_.name};
};

} // namespace

search_result search_states(const definition& experiment, const run_options& options) {
  return state_search{experiment, options}.run();
}

} // namespace troupe::lab::detail
