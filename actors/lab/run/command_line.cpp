#include "actors/cli/flag_parser.hpp"
#include "actors/lab/core/definition.hpp"
#include "actors/lab/exhaustive/bounds.hpp"
#include "actors/lab/network/serve.hpp"
#include "actors/lab/run/campaign.hpp"
#include "actors/lab/run/replay.hpp"
#include "actors/runtime/text/go_duration.hpp"
#include "storage/fs/text_file.hpp"

#include <algorithm>
#include <filesystem>
#include <fmt/format.h>
#include <iostream>
#include <limits>
#include <sstream>
#include <tuple>

namespace troupe::lab::detail {

namespace {

using cli::flag_values;
using cli::usage_error;

constexpr int exit_failed = 1;
constexpr int exit_error = 2;
constexpr int exit_incomplete = 3;

/// The flags of an experiment, in the groups that --help shows.
struct flag_groups {
  std::vector<cli::flag> switches, simulation, process;
  /// The three groups and --help.
  std::vector<cli::flag> all;
};

flag_groups flags_of(const definition& experiment) {
  flag_groups flags;
  flags.simulation = {
    cli::value_flag("seeds", "FIRST-LAST", "Seeds to run, one run each. Default: 1-1000."),
    cli::value_flag("seed", "N", "Run only this seed."),
    cli::value_flag("jobs", "N", "Number of runs in parallel. Default: one per CPU."),
    cli::value_flag("faults", "KIND,...|none", "Draw faults of these kinds only."),
    cli::value_flag("script", "TEXT", "Inject these faults instead of random ones."),
    cli::value_flag("script-file", "FILE", "Read the text of --script from FILE."),
    cli::switch_flag("no-shrink", "Report a failed run with all of its faults."),
    cli::value_flag("trace", "FILE",
                    "Write every event of the failed or else the last run to FILE."),
    cli::repeatable_flag(
      "timeline", "FILE",
      "Draw that run as an image (FILE.svg) or an interactive page (FILE.html). Repeatable."),
  };
  static const auto bounds =
    "Limits of --exhaustive, each a number or 'any'. Defaults: " + print_bounds({}, ", ") + ".";
  // Programs could use these names before they were built in, so their switches take precedence.
  for (const cli::flag& limit :
       {cli::value_flag("time", "DURATION",
                        "Search for this long, such as 60s or 5m, or until --seeds ends."),
        cli::value_flag("step-timeout", "DURATION",
                        "Report a handler that takes longer as a hang. 0: never. Default: 10s."),
        cli::switch_flag(
          "exhaustive",
          "Instead of seeds, try every order of messages, timers and faults within --bounds."),
        cli::value_flag("bounds", "NAME=N,...", bounds),
        cli::switch_flag("safety-only",
                         "With --exhaustive, judge only 'always' and 'linearizable' properties."),
        cli::value_flag("schedule", "TEXT", "Replay the steps that --exhaustive has reported.")})
    if (!experiment.switches.contains(std::string{limit.name}))
      flags.simulation.push_back(limit);
  static const auto peers =
    fmt::format("Addresses of all nodes in id order. Default: 127.0.0.1, with "
                "ports from {}.",
                first_default_port);
  flags.process = {
    cli::value_flag("serve", "NODE", "Run this node (name or id) as a real process."),
    cli::value_flag("peers", "HOST:PORT,...", peers),
    cli::switch_flag(
      "allow-unauthenticated",
      "Listen beyond loopback, although the port has no authentication or encryption."),
    cli::value_flag("data-dir", "DIR", "The node's disk. Default: EXPERIMENT-NODE.lab."),
    cli::value_flag("endpoints", "HOST:PORT,...",
                    "Client addresses of the Troupe cluster, if the experiment has one."),
  };
  flags.all = flags.simulation;
  flags.all.insert(flags.all.end(), flags.process.begin(), flags.process.end());
  flags.all.push_back(cli::switch_flag("help", ""));
  for (const auto& [name, help] : experiment.switches) {
    if (std::ranges::count(flags.all, name, &cli::flag::name) != 0)
      throw usage_error{"the switch '" + name
                        + "' clashes with a built-in flag; give add_switch another name"};
    flags.switches.push_back(cli::switch_flag(name, help));
  }
  flags.all.insert(flags.all.end(), flags.switches.begin(), flags.switches.end());
  return flags;
}

void print_flags(std::ostream& out, const std::string& title, std::span<const cli::flag> flags) {
  out << cli::describe_flags(title, flags, 100, 65) << '\n';
}

void print_properties(std::ostream& out, std::string_view kind, const auto& properties) {
  for (const auto& each : properties)
    out << fmt::format("  {:<12}{}\n", kind, each.name);
}

void print_help(std::ostream& out, const definition& experiment, const flag_groups& flags,
                const std::string& command) {
  const auto& options = experiment.options;
  out << fmt::format(R"(Simulates {0} under random faults and checks its properties.
A seed determines a run, so a failure comes with a command that replays it.

Usage: {1} [flags]

Examples:
  # Run 1000 seeds, and draw the first failure
  {1} --timeline run.html
  # Search for a minute, with crashes and partitions only
  {1} --time 60s --faults crash,partition
  # Run one seed with a fault of your choice, and write its trace
  {1} --seed 7 --script '100 crash nodes={2} lasts=500' --trace run.txt
  # Try every run in which up to two timers fire and one message is lost
  {1} --exhaustive --bounds timers=2,losses=1,crashes=0
  # Run one node as a real process; start the others in the same way
  {1} --serve {2}

)",
                     experiment.name, command,
                     experiment.nodes.empty() ? "NODE" : experiment.nodes.front().name);
  if (!experiment.switches.empty())
    print_flags(out, "Switches of this experiment", flags.switches);
  print_flags(out, "Simulation", flags.simulation);
  print_flags(out, "Real processes", flags.process);
  out << "Nodes:\n";
  for (node_id id = 1; id <= experiment.size(); ++id) {
    const auto& node = experiment.at(id);
    out << fmt::format("  {:<4}{}{}{}\n", id, node.name, node.type ? "" : " (Troupe member)",
                       node.reliable ? " (reliable)" : "");
  }
  out << "\nProperties:\n";
  print_properties(out, "always", experiment.always);
  print_properties(out, "sometimes", experiment.sometimes);
  print_properties(out, "eventually", experiment.eventually);
  print_properties(out, "history", experiment.history_checks);
  out << "\nKinds of faults (* is drawn by default):\n";
  for (const auto& kind : experiment.fault_kinds) {
    const bool drawn = std::ranges::find(options.faults, kind.name) != options.faults.end();
    out << fmt::format("  {} {:<18} {}\n", drawn ? '*' : ' ', kind.name, kind.description);
  }
  out << fmt::format(R"(
A run has up to {} faults in its first {} ms, and then {} ms to recover.
Newlines or ';' separate the faults of a script:
  MILLISECONDS KIND [nodes=NAME,...] [lasts=MILLISECONDS|forever] [amount=N]

Exit status: 0 if all runs passed, 1 if a property or the served node failed, 2 on a usage or I/O
error, 3 if an exhaustive search is incomplete.
)",
                     experiment.options.max_faults, options.fault_period.count(),
                     options.recovery_period.count());
}

/// Empty if the flag is not given.
std::string flag_text(const flag_values& values, const std::string& flag) {
  if (!values.given(flag))
    return {};
  const auto& text = values.text(flag);
  // An empty script has no faults. Any other empty value is likely an unset shell variable.
  if (text.empty() && flag != "script")
    throw usage_error{"--" + flag + " needs a value"};
  return text;
}

std::vector<std::string> flag_list(const flag_values& values, const std::string& flag) {
  std::vector<std::string> result;
  if (!values.given(flag))
    return result;
  std::istringstream items{flag_text(values, flag) + ","};
  for (std::string item; std::getline(items, item, ',');) {
    if (item.empty())
      throw usage_error{"--" + flag + " must be a comma-separated list without empty items"};
    result.push_back(item);
  }
  return result;
}

void reject_flags(const flag_values& values, std::span<const cli::flag> group,
                  const std::string& reason) {
  for (const auto& flag : group)
    if (values.given(flag.name))
      throw usage_error{"--" + std::string{flag.name} + " " + reason};
}

void reject_both(const flag_values& values, const std::string& one, const std::string& other) {
  if (values.given(one) && values.given(other))
    throw usage_error{"--" + one + " cannot be used with --" + other};
}

std::set<std::string> read_switches(const definition& experiment, const flag_values& values) {
  std::set<std::string> result;
  for (const auto& [name, help] : experiment.switches)
    if (values.given(name))
      result.insert(name);
  return result;
}

std::string read_script_file(const std::string& path) try {
  return read_text_file(path);
} catch (const std::runtime_error& error) {
  throw usage_error{"cannot read " + path + ": " + error.what()};
}

std::chrono::milliseconds flag_duration(const flag_values& values, const std::string& flag,
                                        duration least) {
  const auto parsed = parse_duration(values.text(flag));
  if (!parsed || *parsed < least)
    throw usage_error{"--" + flag + " must be a positive duration with a unit, such as 60s or 5m"};
  return std::chrono::ceil<std::chrono::milliseconds>(*parsed);
}

run_options read_run_options(const definition& experiment, const flag_values& values) {
  reject_both(values, "seed", "seeds");
  reject_both(values, "script", "script-file");
  reject_both(values, "faults", "script");
  reject_both(values, "faults", "script-file");
  run_options result{.switches = read_switches(experiment, values),
                     .shrink = !values.given("no-shrink"),
                     .trace = flag_text(values, "trace")};
  const auto given = [&](const std::string& flag) {
    return values.given(flag) && !result.switches.contains(flag);
  };
  for (const auto* mode : {"exhaustive", "schedule"})
    for (const auto* other : {"seed", "seeds", "faults", "script", "script-file"})
      if (given(mode))
        reject_both(values, mode, other);
  if (given("exhaustive"))
    result.exhaustive =
      given("bounds") ? parse_bounds(flag_list(values, "bounds")) : search_bounds{};
  else if (given("bounds"))
    throw usage_error{"--bounds needs --exhaustive"};
  if (given("schedule"))
    result.schedule = flag_text(values, "schedule");
  result.safety_only = given("safety-only");
  if (result.safety_only && !result.exhaustive && !result.schedule)
    throw usage_error{"--safety-only needs --exhaustive or --schedule"};
  if (given("time")) {
    result.time = flag_duration(values, "time", duration{1});
    result.last_seed = std::numeric_limits<std::uint64_t>::max();
  }
  if (given("step-timeout"))
    result.step_timeout = flag_duration(values, "step-timeout", duration{0});
  if (values.given("seeds"))
    std::tie(result.first_seed, result.last_seed) = cli::read_range(values, "seeds");
  if (values.given("seed"))
    result.first_seed = result.last_seed =
      cli::read_integer(values, "seed", 0, std::numeric_limits<std::uint64_t>::max());
  if (values.given("jobs"))
    result.jobs = static_cast<unsigned>(cli::read_integer(values, "jobs", 0, 256));
  if (flag_text(values, "faults") == "none")
    result.faults.emplace();
  else if (values.given("faults"))
    result.faults = flag_list(values, "faults");
  if (values.given("script"))
    result.script = flag_text(values, "script");
  if (values.given("script-file"))
    result.script = read_script_file(flag_text(values, "script-file"));
  result.timelines = values.list("timeline");
  return result;
}

int simulate_seeds(const definition& experiment, const flag_values& values,
                   const std::string& program) {
  const auto options = read_run_options(experiment, values);
  const auto result = run_campaign(experiment, options, [&](const run_options& replayed) {
    return replay_command(program, replayed);
  });
  std::cout << result;
  if (result.failure && !result.failure->unreached && options.timelines.empty())
    std::cout << "Add --timeline run.html to step through the run, or run.svg for an image.\n";
  if (result.failure)
    return exit_failed;
  return result.passed() ? 0 : exit_incomplete;
}

int serve_node(const definition& experiment, const flag_values& values,
               const std::string& command) {
  const serve_options options{.node = flag_text(values, "serve"),
                              .peers = flag_list(values, "peers"),
                              .data_dir = flag_text(values, "data-dir"),
                              .endpoints = flag_list(values, "endpoints"),
                              .switches = read_switches(experiment, values),
                              .allow_unauthenticated = values.given("allow-unauthenticated")};
  try {
    serve(experiment, options, std::cout);
    return 0;
  } catch (const std::runtime_error& error) {
    std::cerr << command << ": " << error.what() << '\n';
    return exit_failed;
  }
}

int run_command(const definition& experiment, const std::string& program,
                const std::string& command, std::vector<std::string> arguments) {
  const auto flags = flags_of(experiment);
  if (arguments == std::vector<std::string>{"-h"})
    arguments = {"--help"};
  const auto values = cli::parse_flags(arguments, flags.all, command);
  if (values.given("help")) {
    print_help(std::cout, experiment, flags, command);
    return 0;
  }
  if (values.given("serve")) {
    reject_flags(values, flags.simulation, "cannot be used with --serve");
    return serve_node(experiment, values, command);
  }
  reject_flags(values, flags.process, "needs --serve");
  return simulate_seeds(experiment, values, program);
}

} // namespace

} // namespace troupe::lab::detail

namespace troupe::lab {

int experiment::main(int argc, char** argv) const {
  const std::string program = argc > 0 ? argv[0] : definition_->name;
  const auto command = std::filesystem::path{program}.filename().string();
  try {
    const int status =
      detail::run_command(*definition_, program, command, {argv + std::min(argc, 1), argv + argc});
    if (!std::cout.flush())
      throw std::runtime_error{"cannot write to standard output"};
    return status;
  } catch (const std::exception& error) {
    std::cerr << command << ": " << error.what() << '\n';
    return detail::exit_error;
  }
}

} // namespace troupe::lab
