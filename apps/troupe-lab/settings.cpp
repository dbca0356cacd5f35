#include "apps/troupe-lab/settings.hpp"

#include "actors/cli/flag_parser.hpp"
#include "actors/cli/value_text.hpp"
#include "actors/sim/core/timeline.hpp"
#include "storage/fs/text_file.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <ranges>
#include <sstream>
#include <thread>
#include <tuple>

namespace troupe::lab_cli {

namespace {

[[noreturn]] void refuse(const std::string& text) {
  throw cli::usage_error(text);
}

std::span<const cli::flag> run_flags() {
  static const auto faults =
    fmt::format("Kinds of faults to inject: 'all', 'none', or a comma-separated list of: {}.",
                fmt::join(sim::all_fault_kinds()
                            | std::views::transform([](auto kind) { return sim::name(kind); }),
                          ", "));
  static const cli::flag flags[] = {
    cli::value_flag("nodes", "N", "Number of members in the cluster, from 1 to 9.", "3"),
    cli::value_flag("seeds", "FIRST-LAST",
                    "Range of random seeds, or a single seed. Each seed is one reproducible run.",
                    "1-100"),
    cli::value_flag("jobs", "N", "Number of runs in parallel. 0 means one per CPU.", "0"),
    cli::value_flag(
      "seconds", "N",
      "Simulated seconds during which faults are injected, at least 3. The cluster must then "
      "recover.",
      "10"),
    cli::value_flag("faults", "KIND[,...]", faults, "all"),
    cli::switch_flag(
      "overload",
      "Instead of faults, offer up to ten times the capacity to members with limited CPU time and "
      "bandwidth. A quorum must keep serving, and throughput must return afterwards."),
    cli::value_flag(
      "script", "FILE",
      "Inject the faults listed in FILE instead of random ones. A failed run prints its faults in "
      "this format."),
    cli::value_flag("bug", "NAME",
                    "Plant a bug for the checkers to find. 'troupe-lab bugs' lists the names.",
                    "none"),
    cli::switch_flag("leader-lease-reads",
                     "Simulate members started with troupe --leader-lease-reads."),
    cli::value_flag(
      "witness", "auto|on|off",
      "Give the members a witness. With 'auto', 2 members always have one, and 1 or 3 "
      "members in a quarter of the runs. Not used with --overload.",
      "auto"),
    cli::value_flag("priorities", "N[,...]",
                    "Leader priority of each member, 'none', or 'auto' for random ones in a third "
                    "of the runs. Not used with --overload.",
                    "auto"),
    cli::switch_flag(
      "shrink", "Reduce the faults of the first failed run to a smaller set that still fails."),
    cli::switch_flag("keep-going", "Continue with the remaining seeds after a failed run."),
    cli::value_flag("trace", "FILE",
                    "Write every message and step of a run to FILE, one per line."),
    cli::value_flag("history", "FILE",
                    "Write the client requests and responses of a run to FILE, as JSON lines."),
    cli::repeatable_flag(
      "timeline", "FILE",
      "Draw a run. FILE.svg shows the events before the violation, or else around the first fault "
      "or election. FILE.html is a page that steps through the whole run. May be repeated."),
    cli::switch_flag("help", "Print this help and exit."),
  };
  return flags;
}

constexpr const char* introduction =
  R"(troupe-lab simulates whole clusters under random faults and checks Raft's invariants and the results
that clients see. A seed determines the faults and the order of messages, so every run can be replayed.

Examples:
  # 20 runs of 3 members under all kinds of faults
  troupe-lab run --seeds 1-20
  # 5 members, with power cuts, partitions and reordered messages only
  troupe-lab run --nodes 5 --seeds 1-10 --faults power_cut,cut,reorder
  # 2 members with a witness
  troupe-lab run --nodes 2 --seeds 1-10
  # Replay one seed and draw it
  troupe-lab run --seeds 17 --timeline run.svg
  # Plant a bug, find it and minimize the faults that expose it (exit status 1)
  troupe-lab run --bug skip_sync --shrink
  # List the bugs that can be planted
  troupe-lab bugs
  # Test your own etcd application against a real cluster with faults
  troupe-lab cluster --seed 7 -- go test -count=1 ./...

)";

constexpr const char* usage = R"(
--trace, --history and --timeline record the first failed run, or the last run if none fails. With
--shrink they record the shrunk run.

Usage: troupe-lab COMMAND [flags]

Commands:
  run      Simulates a cluster once for each seed.
  bugs     Lists the bugs that --bug can plant.
  cluster  Runs your own etcd application against a real cluster with faults. It has its own --help.

Exit status: 0 if all runs passed, 1 if a run failed or on a usage error, 2 if the simulation was
aborted.
)";

std::string help_text() {
  return introduction
         + cli::describe_flags("Flags of run (defaults in parentheses)", run_flags(), 110, 60)
         + usage;
}

std::set<sim::fault_kind> read_kinds(const std::string& text) {
  if (text == "all")
    return sim::all_fault_kinds();
  std::set<sim::fault_kind> result;
  if (text == "none")
    return result;
  std::istringstream parts{text};
  for (std::string part; std::getline(parts, part, ',');) {
    const auto kind = sim::parse_fault_kind(part);
    if (!sim::all_fault_kinds().contains(kind))
      refuse("--faults cannot draw " + part + "; use --overload or --script");
    result.insert(kind);
  }
  return result;
}

sim::fault_script read_script(const std::string& path) try {
  return sim::parse_faults(read_text_file(path));
} catch (const std::runtime_error& error) {
  refuse("--script: cannot read " + path + ": " + error.what());
}

std::vector<std::uint32_t> read_priorities(const std::string& text) {
  std::vector<std::uint32_t> result;
  std::istringstream parts{text == "none" ? "" : text};
  for (std::string part; std::getline(parts, part, ',');) {
    if (const auto priority = cli::parse_number<std::uint32_t>(part))
      result.push_back(*priority);
    else
      refuse("--priorities must be auto, none or a list such as 200,100,0, not '" + text + "'");
  }
  return result;
}

void read_run(const cli::flag_values& values, settings& to) {
  to.nodes = static_cast<unsigned>(cli::read_integer(values, "nodes", 1, 9));
  std::tie(to.first_seed, to.last_seed) = cli::read_range(values, "seeds");
  to.jobs = static_cast<unsigned>(cli::read_integer(values, "jobs", 0, 256));
  if (to.jobs == 0)
    to.jobs = std::max(std::thread::hardware_concurrency(), 1U);
  to.span = std::chrono::seconds{cli::read_integer(values, "seconds", 3, 100'000)};
  try {
    to.kinds = read_kinds(values.text("faults"));
    if (!values.text("script").empty())
      to.script = read_script(values.text("script"));
    if (values.text("bug") != "none")
      to.bug = sim::parse_planted_bug(values.text("bug"));
  } catch (const sim::fault_text_error& error) {
    refuse(error.what());
  } catch (const sim::unknown_bug& error) {
    refuse(error.what());
  }
  to.leader_lease_reads = values.given("leader-lease-reads");
  if (const auto& witness = values.text("witness"); witness == "on" || witness == "off")
    to.has_witness = witness == "on";
  else if (witness != "auto")
    refuse("--witness must be auto, on or off, not '" + witness + "'");
  if (values.text("priorities") != "auto")
    to.priorities = read_priorities(values.text("priorities"));
  to.overload = values.given("overload");
  to.shrink = values.given("shrink");
  to.keep_going = values.given("keep-going");
  to.trace = values.text("trace");
  to.history = values.text("history");
  to.timelines = values.list("timeline");
  for (const auto& path : to.timelines)
    if (!sim::timeline_format_of(path))
      refuse("--timeline must end in .svg or .html, not '" + path + "'");
}

} // namespace

settings read_settings(std::span<const std::string> arguments) {
  settings result;
  if (cli::asks_for_help(arguments)) {
    result.help_text = help_text();
    return result;
  }
  const auto& name = arguments[0];
  if (name != "run" && name != "bugs")
    cli::reject_command("troupe-lab", name, {"run", "bugs", "cluster", "help"});
  if (name == "bugs") {
    if (arguments.size() > 1)
      refuse("'troupe-lab bugs' takes no flags, not '" + arguments[1] + "'");
    result.wanted = command::bugs;
    return result;
  }
  const auto values = cli::parse_flags(arguments.subspan(1), run_flags(), "troupe-lab run");
  if (values.given("help")) {
    result.help_text = help_text();
    return result;
  }
  result.wanted = command::run;
  read_run(values, result);
  return result;
}

} // namespace troupe::lab_cli
