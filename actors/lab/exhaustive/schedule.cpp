#include "actors/lab/exhaustive/schedule.hpp"

#include "actors/lab/core/state_checker.hpp"
#include "actors/lab/core/step_progress.hpp"
#include "actors/lab/faults/script.hpp"
#include "actors/sim/core/script_fields.hpp"

#include <algorithm>
#include <array>
#include <climits>
#include <deque>
#include <fmt/format.h>
#include <fmt/ranges.h>

namespace troupe::lab::detail {

namespace {

/// In the order of `step_kind`.
constexpr std::array<std::string_view, 6> step_names{"start",   "crash",     "timer",
                                                     "receive", "duplicate", "lose"};

std::vector<sim::script_field> step_fields(const definition& experiment, scheduled_step& step) {
  const auto read_random = [&](std::string_view list) {
    for (const auto number : sim::split_at(list, ","))
      step.random.push_back(static_cast<int>(
        sim::parse_script_number("random", number, {.least = INT_MIN, .most = INT_MAX})));
  };
  return {{"from", step.from == 0 ? "" : experiment.at(step.from).name,
           [&](std::string_view name) { step.from = require_node(experiment, name); }},
          sim::number_field("index", step.index),
          {"random", fmt::to_string(fmt::join(step.random, ",")), read_random}};
}

scheduled_step parse_step(const definition& experiment, const sim::script_entry& entry) {
  const auto kind = sim::index_of_name("step", entry.kind, {step_names.begin(), step_names.end()});
  scheduled_step result{require_node(experiment, entry.at), static_cast<step_kind>(kind)};
  sim::read_fields(entry, step_fields(experiment, result));
  return result;
}

class scheduled_run {
public:
  scheduled_run(const definition& experiment, const run_options& options, sim::trace& trace)
      : is_safety_only_{options.safety_only}, shared_{experiment, options.switches, true},
        log_{experiment_, trace, now_} {
    for (node_id id = 1; id <= experiment.size(); ++id) {
      nodes_.emplace_back(shared_, id);
      slots_.push_back({.type = experiment.at(id).type->state});
    }
    for (const auto& each : experiment.history_checks)
      if (!each.is_prefix_closed)
        result_.not_judged.push_back(each.name);
  }

  report run(std::string_view schedule) {
    sim::for_each_script_entry(schedule, [this](const sim::script_entry& entry) {
      const auto step = parse_step(experiment_, entry);
      if (!log_.found())
        log_.guard([&, effects = take(step)] { record(step.node, effects); });
    });
    if (!log_.found() && states_.size() != nodes_.size())
      throw std::invalid_argument{"a schedule must start every node, or no property is checked"};
    if (!log_.found() && !is_safety_only_ && shared_.clock_reader == 0 && is_final())
      log_.guard([this] { checker_.check_final({slots_, duration{0}, log_.completed_models()}); });
    else
      for (const auto& each : experiment_.eventually)
        result_.not_judged.push_back(each.name);
    step_progress::begin_step(step_progress::history_check_timeouts);
    if (!log_.found())
      log_.guard([this] { log_.check_history(); });
    result_.steps = steps_.size();
    if (const auto& found = log_.found())
      result_.failure = {.property = found->property,
                         .explanation = found->explanation,
                         .at = now_,
                         .steps = steps_};
    return result_;
  }

private:
  using event = sim::trace_event::type;

  bool is_final() const {
    return std::ranges::all_of(
             nodes_, [](const auto& node) { return node.is_up() && node.timers().empty(); })
           && std::ranges::all_of(links_, [](const auto& link) { return link.second.empty(); });
  }

  step_effects take(const scheduled_step& step) {
    const auto require = [&](bool is_possible) {
      if (!is_possible)
        throw std::invalid_argument{"the step '" + print_step(experiment_, step)
                                    + "' is not possible; a schedule fits only the protocol and "
                                      "the switches that it was found with"};
    };
    now_ += std::chrono::milliseconds{1};
    auto& node = nodes_[step.node - 1];
    require(step.kind == step_kind::lose || node.is_up() != (step.kind == step_kind::start));
    auto& text = steps_.emplace_back(experiment_.at(step.node).name);
    packet incoming;
    if (step.kind == step_kind::start) {
      text += " starts";
      if (states_.contains(step.node))
        log_.add(event::restarted, step.node, "restarted");
    } else if (step.kind == step_kind::crash) {
      text += " crashes";
      ++result_.faults;
      log_.add(event::crashed, step.node, "crashed");
    } else if (step.kind == step_kind::timer) {
      const auto timers = node.timers();
      require(step.index < timers.size());
      text += " timer: " + timers[step.index];
      log_.add(event::timer, step.node, timers[step.index]);
    } else {
      auto& link = links_[{step.from, step.node}];
      require(step.index < link.size());
      incoming = link[step.index].first;
      auto arrival = link[step.index].second;
      const bool is_lost = step.kind == step_kind::lose;
      text = fmt::format("{} {} {} {}", experiment_.at(step.from).name, is_lost ? "-x" : "->", text,
                         arrival.text);
      if (step.kind == step_kind::duplicate)
        text += " (a duplicate stays in flight)";
      else
        link.erase(link.begin() + static_cast<std::ptrdiff_t>(step.index));
      result_.faults += step.kind != step_kind::receive || step.index != 0 ? 1 : 0;
      arrival.at = now_;
      arrival.kind = is_lost ? event::lost : event::delivered;
      arrival.detail = is_lost ? "dropped" : "";
      log_.add(std::move(arrival));
    }
    return node.step(step.kind, step.index, &incoming, step.random);
  }

  void record(node_id id, const step_effects& effects) {
    for (std::size_t i = 0; i < effects.sent.size(); ++i, ++result_.messages) {
      const auto& sent = effects.sent[i];
      links_[{id, sent.to}].emplace_back(
        sent, sim::trace_event{.sent = now_, .from = id, .to = sent.to, .text = effects.labels[i]});
    }
    for (const auto& note : effects.notes) {
      steps_.back() += "; " + note;
      log_.add(event::note, id, note);
    }
    for (const auto& apply : effects.operations)
      apply(log_, operations_);
    if (!effects.error.empty())
      return log_.violate({"error in a node", experiment_.at(id).name + ": " + effects.error, now_},
                          id);
    const auto& node = nodes_[id - 1];
    const auto state = node.runtime().describe_state();
    if (std::exchange(states_[id], state) != state && node.is_up())
      log_.add(event::state, id, state.empty() ? "ended" : state);
    slots_[id - 1].state = node.runtime().state();
    if (states_.size() == nodes_.size())
      checker_.check({slots_, duration{0}, log_.completed_models()}, id);
  }

  const bool is_safety_only_;
  stepping_stage shared_;
  const definition& experiment_ = shared_.experiment;
  /// Orders the events in the picture. Nodes and properties do not see it.
  duration now_{0};
  run_log log_;
  state_checker checker_{experiment_, log_};
  std::deque<stepped_node> nodes_;
  std::vector<world::slot> slots_;
  /// The last state of each node that has started.
  std::map<node_id, std::string> states_;
  std::map<std::pair<node_id, node_id>, std::vector<std::pair<packet, sim::trace_event>>> links_;
  operation_numbers operations_;
  std::vector<std::string> steps_;
  report result_{.name = experiment_.name, .runs = 1};
};

} // namespace

std::string print_step(const definition& experiment, scheduled_step step) {
  const auto kind = step_names.at(static_cast<std::size_t>(step.kind));
  return experiment.at(step.node).name + " "
         + sim::print_fields(kind, step_fields(experiment, step));
}

report run_schedule(const definition& experiment, const run_options& options,
                    std::string_view schedule, sim::trace& trace) {
  return scheduled_run{experiment, options, trace}.run(schedule);
}

} // namespace troupe::lab::detail
