#include "apps/troupe-lab/cluster/cluster_command.hpp"

#include "actors/cli/shell_word.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/text/count_text.hpp"
#include "actors/sim/chart/text.hpp"
#include "actors/sim/core/fault_shrinker.hpp"
#include "apps/troupe-lab/cluster/child_process.hpp"
#include "apps/troupe-lab/cluster/command_options.hpp"
#include "apps/troupe-lab/cluster/control_server.hpp"

#include <csignal>
#include <fmt/ranges.h>

namespace troupe::lab_cluster {

namespace {

constexpr int timeout_status = 124;
constexpr int own_failure_status = 125;
constexpr std::size_t max_shrink_runs = 30;
constexpr const char* never_connected = "the program never connected to the cluster; it must use "
                                        "$ETCD_ENDPOINTS, and go test needs -count=1";

struct run_result {
  program_end end;
  fault_scheduler::summary faults;
  std::deque<std::string> last_lines;
  sim::timeline timeline;
};

void say(const std::string& text) {
  std::fputs(("troupe-lab: " + text + '\n').c_str(), stderr);
}

program_end run_program(const command_options& options, const variable_map& variables,
                        const fault_scheduler& faults, run_log& log) {
  const auto on_line = [&log](const std::string& line) {
    log.add(run_log::event_type::note, run_log::program_lane, line);
    log.add_line(sim::chart::printable(line));
  };
  const bool is_captured = options.is_search || !options.timeline.empty();
  child_process program{options.program, variables,
                        is_captured ? on_line : child_process::line_handler{}};
  const auto deadline = log.now() + options.timeout;
  while (!faults.has_failed() && (options.timeout.count() == 0 || log.now() < deadline))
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
    fault_scheduler faults{script, options.port, log};
    const control_server control(options.port == 0 ? 0 : options.port + member_count, faults);
    const auto endpoints = fmt::to_string(fmt::join(faults.endpoints(), ","));
    const variable_map variables{{"ETCD_ENDPOINTS", endpoints},
                                 {"ETCDCTL_ENDPOINTS", endpoints},
                                 {"TROUPE_LAB_URL", control.url()}};
    if (options.program.empty())
      for (const auto& [name, value] : variables)
        fmt::print("export {}={}\n", name, value);
    std::fflush(stdout);
    log.report("the cluster is ready");
    result.end = run_program(options, variables, faults, log);
    if (result.end.status != 0)
      log.add(run_log::event_type::violation, run_log::program_lane, result.end.text);
    result.faults = faults.finish();
  }
  if (result.end.is_interrupt && options.is_search)
    throw early_exit{result.end.status, result.end.text};
  if (result.end.status == 0 && !result.faults.was_connected && options.is_search)
    throw early_exit{own_failure_status, never_connected};
  result.last_lines = log.last_lines();
  result.timeline = {fmt::to_string(fmt::join(options.program, " ")),
                     {"program", "member 0", "member 1", "member 2"},
                     log.events()};
  return result;
}

fault_script faults_of(const command_options& options, std::uint64_t seed) {
  return options.script ? *options.script : draw_faults(seed, options.kinds, options.span);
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
  if (!fails({}))
    sim::fault_shrinker<fault>::shrink(
      failed.faults.scripted,
      {.fails = [&](const fault_script& script) { return !script.empty() && fails(script); },
       .is_valid = [](const fault&) { return false; },
       .max_attempts = max_shrink_runs});
} catch (const std::runtime_error& error) {
  say(std::string{"stopped shrinking: "} + error.what());
}

std::string explain(const command_options& options, const run_result& failed) {
  const auto& kinds = failed.faults.kinds;
  if (kinds.empty())
    return "\nThe program fails without any fault.\n";
  std::string text = "\nWhat a correct client does:\n";
  for (const auto kind : std::set(kinds.begin(), kinds.end())) {
    const auto& type = fault{.kind = kind}.type();
    text += fmt::format("  {}: {}\n", type.name, type.advice);
  }
  text += "\nRepeat these faults (the program's own timing is not replayed):\n  troupe-lab cluster";
  if (options.timeout.count() > 0)
    text += fmt::format(" --timeout {}", options.timeout.count());
  if (options.port != 0)
    text += fmt::format(" --port {}", options.port);
  const auto script = print_script(failed.faults.scripted);
  text += script.empty() ? " --faults none --" : " --script " + cli::shell_word(script) + " --";
  for (const auto& word : options.program)
    text += ' ' + cli::shell_word(word);
  return text + '\n';
}

int run_one_seed(const command_options& options) {
  const auto run = run_once(options, faults_of(options, options.first_seed));
  if (run.end.is_interrupt || options.program.empty())
    say(run.end.text);
  else if (run.end.status != 0)
    say("the program failed: " + run.end.text + '\n' + explain(options, run));
  else if (!run.faults.was_connected)
    say(std::string{"warning: "} + never_connected);
  else if (options.script && run.faults.scripted != *options.script)
    say("warning: the program ended before the script's last fault");
  else if (run.faults.kinds.empty())
    say("warning: the program ended before any fault");
  if (!options.timeline.empty())
    sim::write_timeline(run.timeline, options.timeline);
  return run.end.status;
}

int search(const command_options& options) {
  std::size_t faults = 0;
  for (auto seed = options.first_seed;; ++seed) {
    auto run = run_once(options, faults_of(options, seed));
    faults += run.faults.kinds.size();
    say(fmt::format("seed {}: {} after {}", seed, run.end.text,
                    count_text(run.faults.kinds.size(), "fault")));
    if (run.end.status != 0) {
      shrink(options, run);
      fmt::print("FAILED with seed {}: {}\n\nLast output:\n  {}\n{}", seed, run.end.text,
                 fmt::join(run.last_lines, "\n  "), explain(options, run));
      const auto path =
        options.timeline.empty() ? fmt::format("troupe-lab-{}.html", seed) : options.timeline;
      sim::write_timeline(run.timeline, path);
      fmt::print("\nTimeline: {}\n", path);
      return run.end.status;
    }
    if (seed == options.last_seed)
      break;
  }
  if (faults == 0)
    throw early_exit{own_failure_status, "no run met a fault, so the search has shown nothing"};
  fmt::print("PASSED: seeds {}-{}, with {}\n", options.first_seed, options.last_seed,
             count_text(faults, "fault"));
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
