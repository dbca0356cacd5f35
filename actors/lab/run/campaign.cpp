#include "actors/lab/run/campaign.hpp"

#include "actors/cli/progress_bar.hpp"
#include "actors/lab/core/simulation.hpp"
#include "actors/lab/exhaustive/schedule.hpp"
#include "actors/lab/exhaustive/state_search.hpp"
#include "actors/lab/faults/script.hpp"
#include "actors/lab/faults/search.hpp"
#include "actors/lab/faults/shrink.hpp"
#include "actors/lab/run/crash_reporter.hpp"
#include "actors/lab/run/determinism.hpp"
#include "actors/lab/run/failure_context.hpp"
#include "actors/lab/run/printable_text.hpp"
#include "actors/lab/run/replay.hpp"
#include "actors/sim/core/seed_loop.hpp"
#include "actors/sim/core/timeline.hpp"

#include <algorithm>
#include <cerrno>
#include <filesystem>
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

/// Dropping an early fault shifts the steps that the later ones were aimed at. So if a script stays
/// longer than this, the seed is searched again with ever lower limits.
constexpr std::size_t short_script = 3;
constexpr std::uint64_t search_variants = 300;
/// A run with fewer steps is cheap enough to search for a single fault.
constexpr std::uint64_t cheap_run_steps = 50;

using activity = crash_reporter::activity;

[[noreturn]] void throw_write_error(const std::string& path) {
  throw std::system_error{errno, std::generic_category(), "cannot write " + path};
}

void check_options(const definition& experiment, const run_options& options) {
  if (options.last_seed < options.first_seed)
    throw std::invalid_argument{fmt::format("the last seed, {}, is lower than the first, {}",
                                            options.last_seed, options.first_seed)};
  if (options.time.count() < 0 || options.step_timeout.count() < 0)
    throw std::invalid_argument{"time and step_timeout must not be negative"};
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

/// Calls `run` with a trace, and writes the files that the options name.
sim::timeline record_run(const definition& experiment, const run_options& options,
                         std::string title, const std::function<void(sim::trace&)>& run) {
  std::ofstream file;
  if (!options.trace.empty())
    file.open(options.trace);
  sim::trace trace{file.is_open() ? &file : nullptr};
  run(trace);
  if (!options.trace.empty()) {
    file.close();
    if (!file)
      throw_write_error(options.trace);
  }
  sim::timeline timeline{std::move(title), std::vector<std::string>(experiment.size()),
                         trace.last_events()};
  for (node_id id = 1; id <= experiment.size(); ++id)
    timeline.lanes.at(experiment.machine_of(id) - 1) = experiment.at(id).name;
  for (const auto& path : options.timelines)
    sim::write_timeline(timeline, path);
  return timeline;
}

/// A write to a pipe may block, which is not a hang.
activity recording_activity(const run_options& options) {
  return options.trace.empty() || std::filesystem::is_regular_file(options.trace)
           ? activity::running
           : activity::writing_files;
}

/// Runs `options.schedule`, or the schedule with which an exhaustive search ends.
report run_without_seeds(const definition& experiment, const run_options& options,
                         const replay_printer& print_replay) {
  check_options(experiment, options);
  if (experiment.store)
    throw std::invalid_argument{"an experiment with add_troupe has too many states for an "
                                "exhaustive search; run seeds, or model the store as a node"};
  if (options.faults || options.script || (options.exhaustive && options.schedule))
    throw std::invalid_argument{
      "choose one of an exhaustive search, a schedule, kinds of random faults and a fault script"};
  check_writable(options);
  crash_reporter crashes{printable_text(experiment.name),
                         [&](std::uint64_t) { return print_replay(options); }, 1,
                         options.step_timeout};
  std::optional<crash_reporter::scope> watched{std::in_place, crashes, 0, activity::running};
  const auto searched = options.exhaustive ? search_states(experiment, options)
                                           : search_result{.schedule = *options.schedule};
  report replayed;
  watched.emplace(crashes, 0, recording_activity(options));
  const auto timeline =
    record_run(experiment, options, experiment.name + ", one step per ms", [&](sim::trace& trace) {
      try {
        replayed = run_schedule(experiment, options, searched.schedule, trace);
      } catch (const std::invalid_argument&) {
        if (options.schedule)
          throw;
      }
      watched.reset();
    });
  auto result = options.exhaustive ? searched.totals : replayed;
  result.failure = replayed.failure;
  if (result.failure) {
    result.failure->states = states_at(timeline, result.failure->at);
    result.failure->replay = print_replay({.switches = options.switches,
                                           .step_timeout = options.step_timeout,
                                           .schedule = searched.schedule,
                                           .safety_only = options.safety_only});
  } else if (searched.is_counterexample
             || (replayed.runs == 0 && result.coverage->incomplete.empty())) {
    result.coverage->incomplete =
      "a replay did not confirm the search; a node or property is not deterministic, or "
      "merge_equal_states has merged nodes that differ";
  }
  return result;
}

class campaign {
public:
  campaign(const definition& experiment, const run_options& options,
           const replay_printer& print_replay)
      : experiment_{experiment}, options_{options}, print_replay_{print_replay},
        jobs_{options.jobs != 0 ? options.jobs : std::max(std::thread::hardware_concurrency(), 1U)},
        crashes_{printable_text(experiment.name),
                 [this](std::uint64_t seed) { return replay_of(seed, seed); }, jobs_,
                 options.step_timeout} {
    for (const auto& each : experiment.sometimes)
      totals_.reached.push_back({each.name});
    check_options(experiment, options);
    if (options.script)
      script_ = parse_script(experiment, *options.script);
    check_writable(options);
  }

  report run() {
    trace_single_seed();
    run_seeds();
    if (failed_)
      return {.name = experiment_.name,
              .runs = failed_->plan.seed - options_.first_seed + 1,
              .failure = examine(*failed_)};
    if (!options_.trace.empty() || !options_.timelines.empty())
      record(last_plan_);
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

  std::string replay_of(std::uint64_t first_seed, std::uint64_t last_seed) const {
    auto replayed = options_;
    replayed.first_seed = first_seed;
    replayed.last_seed = last_seed;
    return print_replay_(replayed);
  }

  run_result run_seed(std::uint64_t seed, sim::trace trace = {}) const {
    return script_ ? simulate(experiment_, {seed, *script_, options_.switches}, trace)
                   : search_seed(experiment_, options_, seed, trace);
  }

  /// Writes an unbuffered trace first, which remains if the run crashes or hangs.
  void trace_single_seed() {
    if (options_.first_seed != options_.last_seed
        || !std::filesystem::is_regular_file(options_.trace))
      return;
    const crash_reporter::scope watched{crashes_, options_.first_seed, activity::running};
    std::ofstream file{options_.trace};
    run_seed(options_.first_seed, sim::trace{&(file << std::unitbuf), false});
  }

  run_result run_untraced(const run_plan& plan) const {
    sim::trace none;
    return simulate(experiment_, plan, none);
  }

  void run_seeds() {
    const sim::seed_range seeds{options_.first_seed, options_.last_seed};
    cli::progress_bar bar;
    std::mutex mutex;
    const auto limit_s = std::chrono::duration<double>{options_.time}.count();
    sim::for_each_seed(seeds, jobs_, [&](std::uint64_t seed) {
      std::optional<crash_reporter::scope> watched{std::in_place, crashes_, seed,
                                                   activity::running};
      auto result = run_seed(seed);
      run_plan plan{seed, script_.value_or(result.faults), options_.switches};
      const bool repeat = result.violation || seed - seeds.first < repeated_first_seeds
                          || seed % repeated_seed_interval == 0;
      const bool deterministic = !repeat || same_result(result, run_untraced(plan));
      watched.reset();
      const std::lock_guard lock{mutex};
      if (result.violation || !deterministic) {
        if (!failed_ || seed < failed_->plan.seed)
          failed_ = {std::move(plan), std::move(result), deterministic};
        return false;
      }
      count(plan, result);
      if (seed >= last_plan_.seed)
        last_plan_ = std::move(plan);
      if (limit_s == 0)
        bar.show(totals_.runs, seeds.size());
      else
        bar.show(fmt::format("{:.0f} of {} s, {} runs", bar.seconds(), limit_s, totals_.runs));
      return limit_s == 0 || bar.seconds() < limit_s;
    });
  }

  void count(const run_plan& plan, const run_result& result) {
    ++totals_.runs;
    totals_.faults += plan.faults.size();
    totals_.messages += result.messages;
    totals_.steps += result.steps;
    for (std::size_t i = 0; i < result.reached.size(); ++i)
      if (result.reached[i])
        ++totals_.reached.at(i).runs;
  }

  /// Replaces the run by one with fewer faults in which the same property fails.
  void shrink(failed_run& failed) {
    cli::progress_bar bar;
    const auto seed = failed.plan.seed;
    const auto property = failed.result.violation->property;
    const auto attempt = [&](std::size_t faults, const auto& run) {
      bar.show(fmt::format("shrinking seed {}: {} faults", seed, faults));
      const crash_reporter::scope watched{crashes_, seed, activity::shrinking};
      return run();
    };
    const auto run_script = [&](const std::vector<fault>& faults) {
      return attempt(faults.size(),
                     [&] { return run_untraced({seed, faults, options_.switches}); });
    };
    // A delay that reaches into the recovery period could fail a correct protocol.
    const auto fails = [&](const run_result& result) {
      return result.violation && result.violation->property == property
             && (!result.has_late_delays || failed.result.has_late_delays);
    };
    const auto shrunk = [&](const std::vector<fault>& faults) {
      return shrink_faults(experiment_, faults,
                           [&](const auto& fewer) { return fails(run_script(fewer)); });
    };
    auto& faults = failed.plan.faults;
    const auto goal = failed.result.steps < cheap_run_steps ? 1 : short_script;
    auto other = std::exchange(faults, shrunk(faults));
    if (!script_ && faults.size() > goal) {
      for (std::uint64_t n = 1; n <= search_variants && other.size() > goal; ++n) {
        sim::trace none;
        auto result = attempt(faults.size(), [&] {
          return search_seed(experiment_, options_, seed, none, {n, other.size() - 1});
        });
        if (fails(result))
          other = std::move(result.faults);
      }
      if (other != failed.result.faults)
        faults = std::ranges::min(faults, shrunk(other), {}, std::ranges::size);
    }
    failed.result = run_script(faults);
    failed.deterministic = failed.result.violation && failed.result.violation->property == property;
  }

  /// Traces a run and writes the files.
  recorded_run record(const run_plan& plan) {
    std::optional<crash_reporter::scope> watched{std::in_place, crashes_, plan.seed,
                                                 recording_activity(options_)};
    recorded_run recorded;
    recorded.timeline =
      record_run(experiment_, options_, fmt::format("{}, seed {}", experiment_.name, plan.seed),
                 [&](sim::trace& trace) {
                   recorded.result = simulate(experiment_, plan, trace);
                   watched.reset();
                 });
    return recorded;
  }

  failure examine(failed_run failed) {
    failure result{.seed = failed.plan.seed, .original_faults = failed.plan.faults.size()};
    if (options_.shrink && failed.deterministic)
      shrink(failed);
    const auto recorded = record(failed.plan);
    const bool deterministic = failed.deterministic && same_result(failed.result, recorded.result);
    const crash_reporter::scope watched{crashes_, result.seed, activity::running};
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
                                   .shrink = result.faults.empty(),
                                   .step_timeout = options_.step_timeout});
    return result;
  }

  void judge_sometimes() {
    std::vector<std::string> missed;
    for (const auto& [property, runs] : totals_.reached)
      if (runs == 0)
        missed.push_back(property);
    // The verdict must not depend on the speed of the machine.
    const bool is_cut_short = last_plan_.seed < options_.last_seed;
    if (missed.empty() || script_ || totals_.runs == 1 || is_cut_short) {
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
                       .seed = last_plan_.seed,
                       .replay = replay_of(options_.first_seed, last_plan_.seed),
                       .unreached = true};
  }

  const definition& experiment_;
  const run_options& options_;
  const replay_printer& print_replay_;
  const unsigned jobs_;
  crash_reporter crashes_;
  std::optional<std::vector<fault>> script_;
  report totals_{.name = experiment_.name};
  /// Of the highest seed that has passed.
  run_plan last_plan_{.seed = 0};
  /// The lowest seed that has failed so far.
  std::optional<failed_run> failed_;
};

} // namespace

report run_campaign(const definition& experiment, const run_options& options,
                    const replay_printer& print_replay) {
  if (options.exhaustive || options.schedule)
    return run_without_seeds(experiment, options, print_replay);
  return campaign{experiment, options, print_replay}.run();
}

} // namespace troupe::lab::detail

namespace troupe::lab {

report experiment::run(const run_options& options) const {
  return detail::run_campaign(*definition_, options, detail::replay_call);
}

} // namespace troupe::lab
