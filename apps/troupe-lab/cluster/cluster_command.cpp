#include "apps/troupe-lab/cluster/cluster_command.hpp"

#include "actors/cli/shell_word.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/text/count_text.hpp"
#include "actors/sim/chart/text.hpp"
#include "actors/sim/core/fault_shrinker.hpp"
#include "apps/troupe-lab/cluster/child_process.hpp"
#include "apps/troupe-lab/cluster/command_options.hpp"
#include "apps/troupe-lab/cluster/control_server.hpp"
#include "apps/troupe-lab/cluster/fault_tally.hpp"
#include "apps/troupe-lab/cluster/stand_in_server.hpp"

#include <csignal>
#include <fmt/ranges.h>

namespace troupe::lab_cluster {

namespace {

constexpr int timeout_status = 124;
constexpr int own_failure_status = 125;
constexpr std::size_t max_shrink_runs = 30;
constexpr const char* calm_twice =
  "warning: /calm was called again without /resume, so the tests after the first had no faults";
constexpr int confirming_runs = 5;

struct run_result {
  program_end end;
  fault_scheduler::summary faults;
  std::deque<std::string> last_output;
  std::deque<std::string> last_reports;
  sim::timeline timeline;
  /// How often its script has failed again, if that was tried.
  std::string reproduction;
};

void say(const std::string& text) {
  std::fputs(("troupe-lab: " + text + '\n').c_str(), stderr);
}

program_end run_program(const command_options& options, const variable_map& variables,
                        const cluster_set& faults, run_log& log) {
  const auto on_line = [&log](const std::string& line) {
    log.add(run_log::event_type::note, run_log::program_lane, line);
    log.add_output(sim::chart::printable(line));
  };
  const bool is_captured = options.is_search || !options.timeline.empty();
  child_process program{options.program, variables,
                        is_captured ? on_line : child_process::line_handler{}};
  const auto deadline = log.now() + options.timeout;
  while (!faults.has_failed()
         && (options.timeout.count() == 0 || log.now() - faults.outage() < deadline))
    if (auto end = program.poll())
      return std::move(*end);
  program.stop(SIGINT); // It may flush its output, or say where it waits.
  return {timeout_status, fmt::format("still running after {} s", options.timeout.count())};
}

/// Runs the program on a new cluster.
run_result run_once(const command_options& options, const fault_script& script) {
  run_log log{options.is_search};
  run_result result;
  {
    cluster_set faults{script, options.port, options.serves_v2, log};
    const stand_in_server stand_ins{faults};
    const control_server control(options.port == 0 ? 0 : options.port + member_count, faults);
    const auto endpoints = fmt::to_string(fmt::join(faults.endpoints(), ","));
    variable_map variables{{"ETCD_ENDPOINTS", endpoints},
                           {"ETCDCTL_ENDPOINTS", endpoints},
                           {"TROUPE_LAB_URL", control.url()}};
    if (options.program.empty())
      for (const auto& [name, value] : variables)
        fmt::print("export {}={}\n", name, value);
    std::fflush(stdout);
    const char* path = std::getenv("PATH");
    variables["PATH"] =
      stand_ins.program_directory() + ':' + (path != nullptr ? path : "/usr/bin:/bin");
    log.report("the cluster is ready");
    result.end = run_program(options, variables, faults, log);
    if (result.end.status != 0)
      log.add(run_log::event_type::violation, run_log::program_lane, result.end.text);
    result.faults = faults.finish();
  }
  if (result.end.is_interrupt && options.is_search)
    throw early_exit{result.end.status, result.end.text};
  if (result.end.status == 0 && !result.faults.was_connected)
    throw early_exit{own_failure_status,
                     "the program never connected to the cluster; it must use "
                     "$ETCD_ENDPOINTS or start `etcd` from the PATH, and go test needs -count=1"};
  result.last_output = log.last_output();
  result.last_reports = log.last_reports();
  result.timeline = {fmt::to_string(fmt::join(options.program, " ")),
                     {"program", "member 0", "member 1", "member 2"},
                     log.events()};
  return result;
}

fault_script faults_of(const command_options& options, std::uint64_t seed) {
  return options.script ? *options.script
                        : draw_faults(seed, options.kinds, options.span, options.longest);
}

/// Replaces `failed` with runs that end alike. Tries subsets only: other changes would each cost a
/// run in real time.
void shrink(const command_options& options, run_result& failed) try {
  const auto fails = [&](const fault_script& script) {
    auto run = run_once(options, script);
    say(fmt::format("shrinking: {} with {}", run.end.text,
                    script.empty() ? "no faults" : print_script(script)));
    if (run.end.status != failed.end.status)
      return false;
    failed = std::move(run);
    return true;
  };
  if (failed.faults.scripted.empty())
    return;
  say("shrinking the faults; Ctrl-C ends that, and prints the report");
  if (fails({}))
    return;
  sim::fault_shrinker<fault>::shrink(
    failed.faults.scripted,
    {.fails = [&](const fault_script& script) { return !script.empty() && fails(script); },
     .is_valid = [](const fault&) { return false; },
     .max_attempts = max_shrink_runs});
  const auto script = failed.faults.scripted;
  for (int run = 0, failures = 0; run < confirming_runs;) {
    failures += run_once(options, script).end.status == failed.end.status ? 1 : 0;
    failed.reproduction = fmt::format("They failed it again in {} of {} runs", failures, ++run);
    say("repeating: " + failed.reproduction);
  }
} catch (const std::runtime_error& error) {
  say(std::string{"stopped shrinking: "} + error.what());
}

std::string explain(const command_options& options, const run_result& failed) {
  if (failed.faults.outcomes.empty())
    return "\nThe program fails without any fault.\n";
  std::set<std::string> advice;
  const bool has_hit = std::ranges::any_of(failed.faults.outcomes, &fault_outcome::is_hit);
  for (const auto& each : failed.faults.outcomes)
    if (!each.advice.empty() && (each.is_hit || !has_hit))
      advice.insert(fmt::format("  {}: {}\n", fault{.kind = each.kind}.type().name, each.advice));
  auto text = advice.empty()
                ? "\nNo fault hit anything, so the program may fail without them.\n"
                : fmt::format("\nWhat a correct client does:\n{}", fmt::join(advice, ""));
  text += "\nRepeat these faults (the program's own timing is not replayed):\n  troupe-lab cluster";
  if (options.timeout.count() > 0)
    text += fmt::format(" --timeout {}", options.timeout.count());
  if (options.port != 0)
    text += fmt::format(" --port {}", options.port);
  if (options.serves_v2)
    text += " --enable-v2";
  const auto script = print_script(failed.faults.scripted);
  text += script.empty() ? " --faults none --" : " --script " + cli::shell_word(script) + " --";
  for (const auto& word : options.program)
    text += ' ' + cli::shell_word(word);
  return text + '\n' + (failed.reproduction.empty() ? "" : failed.reproduction + ".\n");
}

int run_one_seed(const command_options& options) {
  const auto run = run_once(options, faults_of(options, options.first_seed));
  fault_tally tally;
  tally.add(run.faults.outcomes);
  if (run.faults.was_calm_twice)
    say(calm_twice);
  if (run.end.is_interrupt || options.program.empty())
    say(run.end.text);
  else if (run.end.status != 0)
    say("the program failed: " + run.end.text + '\n' + explain(options, run));
  else if (options.script && run.faults.scripted != *options.script)
    say("warning: the program ended before the script's last fault");
  else if (tally.total() == 0)
    say("warning: no fault hit anything, so this run has shown nothing");
  if (run.end.status == 0 && tally.total() > 0)
    say("the program passed\n" + tally.text());
  if (!options.timeline.empty())
    sim::write_timeline(run.timeline, options.timeline);
  return run.end.status;
}

int search(const command_options& options) {
  fault_tally tally;
  std::size_t idle_seeds = 0;
  bool was_calm_twice = false;
  for (auto seed = options.first_seed;; ++seed) {
    auto run = run_once(options, faults_of(options, seed));
    const auto hits = tally.add(run.faults.outcomes);
    idle_seeds += hits == 0 ? 1 : 0;
    was_calm_twice = was_calm_twice || run.faults.was_calm_twice;
    say(fmt::format("seed {}: {} after {}, of which {} hit", seed, run.end.text,
                    count_text(run.faults.outcomes.size(), "fault"), hits));
    if (run.end.status != 0) {
      shrink(options, run);
      fmt::print(
        "FAILED with seed {}: {}\n\nLast output:\n  {}\n\nLast steps of the lab:\n  {}\n{}", seed,
        run.end.text, fmt::join(run.last_output, "\n  "), fmt::join(run.last_reports, "\n  "),
        explain(options, run));
      const auto path =
        options.timeline.empty() ? fmt::format("troupe-lab-{}.html", seed) : options.timeline;
      sim::write_timeline(run.timeline, path);
      fmt::print("\nTimeline: {}\n", path);
      return run.end.status;
    }
    if (seed == options.last_seed)
      break;
  }
  if (tally.total() == 0)
    throw early_exit{own_failure_status,
                     "no run met a fault that hit anything, so the search has shown nothing"};
  fmt::print("PASSED: seeds {}-{}, with {} that hit something\n{}\n", options.first_seed,
             options.last_seed, count_text(tally.total(), "fault"), tally.text());
  if (idle_seeds > 0)
    fmt::print("  {} hit nothing, and showed nothing\n", count_text(idle_seeds, "seed"));
  if (was_calm_twice)
    fmt::print("  {}\n", calm_twice);
  return 0;
}

} // namespace

int run_command(std::span<const std::string> arguments) try {
  const auto options = read_options(arguments);
  if (!options)
    return 0;
  prepare_for_children();
  log::configure({.least = log::level::error});
  return options->is_search ? search(*options) : run_one_seed(*options);
} catch (const early_exit& exit) {
  say(exit.what());
  return exit.status;
} catch (const std::exception& error) {
  say(error.what());
  return own_failure_status;
}

} // namespace troupe::lab_cluster
