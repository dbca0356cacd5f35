#include "actors/lab/run/campaign.hpp"

#include "actors/cli/progress_bar.hpp"
#include "actors/lab/core/simulation.hpp"
#include "actors/lab/faults/draw.hpp"
#include "actors/lab/faults/script.hpp"
#include "actors/lab/faults/shrink.hpp"
#include "actors/lab/run/determinism.hpp"
#include "actors/lab/run/failure_context.hpp"
#include "actors/lab/run/replay.hpp"
#include "actors/sim/core/seed_loop.hpp"
#include "actors/sim/core/timeline.hpp"

#include <cerrno>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <fstream>
#include <mutex>
#include <ranges>
#include <stdexcept>
#include <system_error>

namespace troupe::lab::detail {

namespace {

/// The determinism check repeats the first seeds, every so many of the rest, and those that fail.
constexpr std::uint64_t repeated_first_seeds = 8;
constexpr std::uint64_t repeated_seed_interval = 32;

[[noreturn]] void throw_write_error(const std::string& path) {
  throw std::system_error{errno, std::generic_category(), "cannot write " + path};
}

void check_options(const definition& experiment, const run_options& options) {
  if (options.last_seed < options.first_seed)
    throw std::invalid_argument{fmt::format("the last seed, {}, is lower than the first, {}",
                                            options.last_seed, options.first_seed)};
  if (experiment.nodes.empty())
    throw std::invalid_argument{"the experiment has no nodes; call add_nodes"};
  for (const auto& name : options.switches)
    if (!experiment.switches.contains(name))
      throw std::invalid_argument{
        experiment.switches.empty()
          ? fmt::format("unknown switch '{}'; the experiment has none", name)
          : fmt::format("unknown switch '{}'; the switches are: {}", name,
                        fmt::join(std::views::keys(experiment.switches), ", "))};
  if (options.faults && options.script)
    throw std::invalid_argument{"choose either kinds of random faults or a fault script"};
  for (const auto& kind : options.faults.value_or(experiment.options.faults))
    require_fault_kind(experiment, kind);
  for (const auto& path : options.timelines) {
    if (!sim::timeline_format_of(path))
      throw std::invalid_argument{"the name of a timeline must end in .svg or .html: " + path};
    if (path == options.trace)
      throw std::invalid_argument{"the trace and a timeline have the same path: " + path};
  }
}

/// Creates the files that are missing. The others keep their contents until the runs have ended.
void check_writable(const run_options& options) {
  auto paths = options.timelines;
  if (!options.trace.empty())
    paths.push_back(options.trace);
  for (const auto& path : paths)
    if (!std::ofstream{path, std::ios::app})
      throw_write_error(path);
}

class campaign {
public:
  campaign(const definition& experiment, const run_options& options,
           const replay_printer& print_replay)
      : experiment_{experiment}, options_{options}, print_replay_{print_replay},
        kinds_{options.faults.value_or(experiment.options.faults)},
        reached_(experiment.sometimes.size()) {
    check_options(experiment, options);
    if (options.script)
      script_ = parse_script(experiment, *options.script);
    check_writable(options);
  }

  report run() {
    run_seeds();
    if (failed_)
      return {.name = experiment_.name,
              .runs = failed_->plan.seed - options_.first_seed + 1,
              .failure = examine(*failed_)};
    if (!options_.trace.empty() || !options_.timelines.empty())
      record(plan_of(options_.last_seed));
    judge_sometimes();
    return totals_;
  }

private:
  struct failed_run {
    run_plan plan;
    run_result result;
    /// If true, `result` has a violation.
    bool deterministic = true;
  };

  struct recorded_run {
    run_result result;
    sim::timeline timeline;
  };

  run_plan plan_of(std::uint64_t seed) const {
    return {.seed = seed,
            .faults = script_ ? *script_ : draw_faults(experiment_, kinds_, seed),
            .switches = options_.switches};
  }

  run_result run_untraced(const run_plan& plan) const {
    sim::trace none;
    return simulate(experiment_, plan, none);
  }

  void run_seeds() {
    const sim::seed_range seeds{options_.first_seed, options_.last_seed};
    cli::progress_bar bar;
    std::mutex mutex;
    sim::for_each_seed(seeds, options_.jobs, [&](std::uint64_t seed) {
      auto plan = plan_of(seed);
      auto result = run_untraced(plan);
      const bool repeat = result.violation || seed - seeds.first < repeated_first_seeds
                          || seed % repeated_seed_interval == 0;
      const bool deterministic = !repeat || same_result(result, run_untraced(plan));
      const std::lock_guard lock{mutex};
      if (result.violation || !deterministic) {
        if (!failed_ || seed < failed_->plan.seed)
          failed_ = {std::move(plan), std::move(result), deterministic};
        return false;
      }
      count(plan, result);
      bar.show(totals_.runs, seeds.size());
      return true;
    });
  }

  void count(const run_plan& plan, const run_result& result) {
    ++totals_.runs;
    totals_.faults += plan.faults.size();
    totals_.messages += result.messages;
    totals_.steps += result.steps;
    for (std::size_t i = 0; i < result.reached.size(); ++i)
      if (result.reached[i])
        reached_.at(i) = true;
  }

  /// Replaces the run by one with fewer faults in which the same property fails.
  void shrink(failed_run& failed) const {
    cli::progress_bar bar;
    const auto property = failed.result.violation->property;
    auto attempt = failed.plan;
    const auto fails = [&](const std::vector<fault>& faults) {
      bar.show(fmt::format("shrinking seed {}: {} faults", attempt.seed, faults.size()));
      attempt.faults = faults;
      const auto found = run_untraced(attempt).violation;
      return found && found->property == property;
    };
    failed.plan.faults = shrink_faults(experiment_, failed.plan.faults, fails);
    failed.result = run_untraced(failed.plan);
    failed.deterministic = failed.result.violation && failed.result.violation->property == property;
  }

  /// Traces a run and writes the files.
  recorded_run record(const run_plan& plan) const {
    std::ofstream file;
    if (!options_.trace.empty())
      file.open(options_.trace);
    sim::trace trace{file.is_open() ? &file : nullptr};
    recorded_run recorded{.result = simulate(experiment_, plan, trace)};
    if (!options_.trace.empty()) {
      file.close();
      if (!file)
        throw_write_error(options_.trace);
    }
    auto& timeline = recorded.timeline;
    timeline.title = fmt::format("{}, seed {}", experiment_.name, plan.seed);
    timeline.events = trace.last_events();
    timeline.lanes.resize(experiment_.size());
    for (node_id id = 1; id <= experiment_.size(); ++id)
      timeline.lanes.at(experiment_.machine_of(id) - 1) = experiment_.at(id).name;
    for (const auto& path : options_.timelines)
      sim::write_timeline(timeline, path);
    return recorded;
  }

  failure examine(failed_run failed) const {
    failure result{.seed = failed.plan.seed, .original_faults = failed.plan.faults.size()};
    if (options_.shrink && failed.deterministic)
      shrink(failed);
    const auto recorded = record(failed.plan);
    const bool deterministic = failed.deterministic && same_result(failed.result, recorded.result);
    // The simulation detects some causes itself, and then names them.
    const auto& first = failed.result.violation;
    const auto found = deterministic || (first && first->property == nondeterminism)
                         ? *first
                         : explain_nondeterminism(experiment_, failed.plan);
    result.property = found.property;
    result.explanation = found.explanation;
    result.at = found.at;
    if (deterministic) {
      result.events = events_before(recorded.timeline, found.at);
      result.states = states_at(recorded.timeline, found.at);
    }
    for (const auto& each : failed.plan.faults)
      result.faults.push_back(print_fault(experiment_, each));
    // A script that was shrunk again could lead to another run.
    result.replay = print_replay_({.first_seed = result.seed,
                                   .last_seed = result.seed,
                                   .switches = options_.switches,
                                   .script = fmt::to_string(fmt::join(result.faults, "; ")),
                                   .shrink = result.faults.empty()});
    return result;
  }

  void judge_sometimes() {
    std::vector<std::string> missed;
    for (std::size_t i = 0; i < reached_.size(); ++i)
      if (!reached_[i])
        missed.push_back(experiment_.sometimes[i].name);
    if (missed.empty() || script_ || totals_.runs == 1) {
      totals_.not_judged = std::move(missed);
      return;
    }
    std::string explanation =
      "No run reached this 'sometimes' property, so the other properties may hold only because\n"
      "the runs do too little. Try more seeds or other faults, or check the predicate.";
    for (const auto& name : missed | std::views::drop(1))
      explanation += fmt::format("\nNo run reached \"{}\" either.", name);
    totals_.failure = {.property = missed.front(),
                       .explanation = explanation,
                       .seed = options_.last_seed,
                       .replay = print_replay_(options_),
                       .unreached = true};
  }

  const definition& experiment_;
  const run_options& options_;
  const replay_printer& print_replay_;
  std::vector<std::string> kinds_;
  std::optional<std::vector<fault>> script_;
  report totals_{.name = experiment_.name};
  /// For each of `definition::sometimes`.
  std::vector<bool> reached_;
  /// The lowest seed that has failed so far.
  std::optional<failed_run> failed_;
};

} // namespace

report run_campaign(const definition& experiment, const run_options& options,
                    const replay_printer& print_replay) {
  return campaign{experiment, options, print_replay}.run();
}

} // namespace troupe::lab::detail

namespace troupe::lab {

report experiment::run(const run_options& options) const {
  return detail::run_campaign(*definition_, options, detail::replay_call);
}

} // namespace troupe::lab
