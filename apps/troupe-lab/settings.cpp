#include "apps/troupe-lab/settings.hpp"

#include "actors/lab/run/flag_parser.hpp"
#include "actors/runtime/text/nearest.hpp"
#include "actors/sim/core/timeline.hpp"

#include <algorithm>
#include <boost/program_options.hpp>
#include <fstream>
#include <iterator>
#include <sstream>
#include <thread>

namespace troupe::lab_cli {

namespace {

namespace po = boost::program_options;

[[noreturn]] void refuse(const std::string& text) {
  throw lab::usage_error(text);
}

std::string kind_list() {
  std::string all;
  for (auto kind : sim::all_fault_kinds())
    all += (all.empty() ? "" : ", ") + std::string{sim::name(kind)};
  return all;
}

po::options_description describe_run() {
  po::options_description result{"Flags of run (defaults in parentheses)", 110, 60};
  auto text = [](const char* argument, const char* preset) {
    return po::value<std::string>()->value_name(argument)->default_value(preset);
  };
  auto path = [] { return po::value<std::string>()->value_name("FILE")->default_value("", ""); };
  auto faults =
    "Kinds of faults to inject: 'all', 'none', or a comma-separated list of: " + kind_list() + ".";
  auto add = result.add_options();
  add("nodes", text("N", "3"), "Number of members in the cluster, from 1 to 9.");
  add("seeds", text("FIRST-LAST", "1-100"),
      "Range of random seeds, or a single seed. Each seed is one reproducible run.");
  add("jobs", text("N", "0"), "Number of runs in parallel. 0 means one per CPU.");
  add("seconds", text("N", "10"),
      "Simulated seconds during which faults are injected, at least 3. The cluster must then "
      "recover.");
  add("faults", text("KIND[,...]", "all"), faults.c_str());
  add("script", path(),
      "Inject the faults listed in FILE instead of random ones. A failed run prints its faults in "
      "this format.");
  add("bug", text("NAME", "none"),
      "Plant a bug for the checkers to find. 'troupe-lab bugs' lists the names.");
  add("leader-lease-reads", po::bool_switch(),
      "Simulate members started with troupe --leader-lease-reads.");
  add("shrink", po::bool_switch(),
      "Reduce the faults of the first failed run to a smaller set that still fails.");
  add("keep-going", po::bool_switch(), "Continue with the remaining seeds after a failed run.");
  add("trace", path(), "Write every message and step of a run to FILE, one per line.");
  add("history", path(),
      "Write the client requests and responses of a run to FILE, as JSON lines.");
  add("timeline", po::value<std::vector<std::string>>()->value_name("FILE"),
      "Draw a run. FILE.svg shows the events before the violation, or else around the first fault "
      "or election. FILE.html is a page that steps through the whole run. May be repeated.");
  add("help", po::bool_switch(), "Print this help and exit.");
  return result;
}

constexpr const char* introduction =
  R"(troupe-lab simulates whole clusters under random faults and checks Raft's invariants and the results
that clients see. A seed determines the faults and the order of messages, so every run can be replayed.

Examples:
  # 20 runs of 3 members under all kinds of faults
  troupe-lab run --seeds 1-20
  # 5 members, with power cuts, partitions and reordered messages only
  troupe-lab run --nodes 5 --seeds 1-10 --faults power_cut,cut,reorder
  # Replay one seed and draw it
  troupe-lab run --seeds 17 --timeline run.svg
  # Plant a bug, find it and minimize the faults that expose it (exit status 1)
  troupe-lab run --bug skip_sync --shrink
  # List the bugs that can be planted
  troupe-lab bugs

)";

constexpr const char* usage = R"(
--trace, --history and --timeline record the first failed run, or the last run if none fails. With
--shrink they record the shrunk run.

Usage: troupe-lab COMMAND [flags]

Commands:
  run     Simulates a cluster once for each seed.
  bugs    Lists the bugs that --bug can plant.

Exit status: 0 if all runs passed, 1 if a run failed or on a usage error, 2 if the simulation was
aborted.
)";

std::string help_text() {
  std::ostringstream result;
  result << introduction << describe_run() << usage;
  return result.str();
}

std::set<sim::fault_kind> read_kinds(const std::string& text) {
  if (text == "all")
    return sim::all_fault_kinds();
  std::set<sim::fault_kind> result;
  if (text == "none")
    return result;
  std::istringstream parts{text};
  for (std::string part; std::getline(parts, part, ',');)
    result.insert(sim::parse_fault_kind(part));
  return result;
}

sim::fault_script read_script(const std::string& path) {
  std::ifstream file{path};
  if (!file)
    refuse("--script: cannot read " + path);
  const std::string text{std::istreambuf_iterator<char>{file}, {}};
  return sim::parse_faults(text);
}

void read_run(const po::variables_map& values, settings& to) {
  auto text = [&](const char* name) { return values[name].as<std::string>(); };
  to.nodes = static_cast<unsigned>(lab::detail::read_number(values, "nodes", 1, 9));
  const auto seeds = lab::detail::read_seeds(values, "seeds");
  to.first_seed = seeds.first;
  to.last_seed = seeds.last;
  to.jobs = static_cast<unsigned>(lab::detail::read_number(values, "jobs", 0, 256));
  if (to.jobs == 0)
    to.jobs = std::max(std::thread::hardware_concurrency(), 1U);
  to.span = std::chrono::seconds{lab::detail::read_number(values, "seconds", 3, 100'000)};
  try {
    to.kinds = read_kinds(text("faults"));
    if (!text("script").empty())
      to.script = read_script(text("script"));
    if (text("bug") != "none")
      to.bug = sim::parse_planted_bug(text("bug"));
  } catch (const sim::fault_text_error& error) {
    refuse(error.what());
  } catch (const sim::unknown_bug& error) {
    refuse(error.what());
  }
  to.leader_lease_reads = values["leader-lease-reads"].as<bool>();
  to.shrink = values["shrink"].as<bool>();
  to.keep_going = values["keep-going"].as<bool>();
  to.trace = text("trace");
  to.history = text("history");
  if (values.contains("timeline"))
    to.timelines = values["timeline"].as<std::vector<std::string>>();
  for (const auto& path : to.timelines)
    if (!sim::timeline_format_of(path))
      refuse("--timeline must end in .svg or .html, not '" + path + "'");
}

} // namespace

settings read_settings(std::span<const std::string> arguments) {
  settings result;
  if (arguments.empty() || arguments[0] == "--help" || arguments[0] == "-h"
      || arguments[0] == "help") {
    result.help_text = help_text();
    return result;
  }
  const auto& name = arguments[0];
  if (name.starts_with("-"))
    refuse("the command must come before its flags, as in 'troupe-lab run " + name + " ...'");
  if (name != "run" && name != "bugs") {
    const std::vector<std::string_view> names{"run", "bugs", "help"};
    const auto close = options::nearest(name, names);
    refuse("unknown command '" + name + "'"
           + (close.empty() ? "; 'troupe-lab --help' lists them"
                            : "; did you mean '" + std::string{close} + "'?"));
  }
  if (name == "bugs") {
    if (arguments.size() > 1)
      refuse("'troupe-lab bugs' takes no flags, not '" + arguments[1] + "'");
    result.wanted = command::bugs;
    return result;
  }
  const auto values =
    lab::detail::parse_flags(arguments.subspan(1), describe_run(), "troupe-lab run");
  if (values["help"].as<bool>()) {
    result.help_text = help_text();
    return result;
  }
  result.wanted = command::run;
  read_run(values, result);
  return result;
}

} // namespace troupe::lab_cli
