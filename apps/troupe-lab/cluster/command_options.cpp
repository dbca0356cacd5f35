#include "apps/troupe-lab/cluster/command_options.hpp"

#include "actors/cli/flag_parser.hpp"
#include "actors/sim/core/script_text.hpp"
#include "actors/sim/core/timeline.hpp"
#include "storage/fs/text_file.hpp"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fmt/format.h>
#include <tuple>
#include <unistd.h>

namespace troupe::lab_cluster {

namespace {

constexpr cli::flag cluster_flags[] = {
  cli::value_flag("seed", "N", "Random seed of the faults, or the first seed of --seeds.", "1"),
  cli::value_flag("seeds", "N|FIRST-LAST",
                  "Search: run the program once per seed, on a new cluster, until it fails. Then "
                  "shrink the faults and explain them."),
  cli::value_flag("faults", "KIND[,...]",
                  "Kinds of faults to draw: 'all', 'none', or a list of: compacted_watch, "
                  "silent_connection, unknown_outcome, lost_lease, new_leader, stale_member, "
                  "no_quorum, full_store, compaction, one_lost_lease. 'all,-KIND' leaves one out.",
                  "all"),
  cli::value_flag("seconds", "N",
                  "Draw faults for N seconds from the first connection, plus the time that leases "
                  "take to expire and members to recover.",
                  "60"),
  cli::value_flag("longest", "SECONDS",
                  "Limit for the duration of a random fault. Some last from 20 to 60 s, and one of "
                  "a lease lasts until that has expired.",
                  "65"),
  cli::value_flag("script", "TEXT|@FILE",
                  "Inject these faults instead of random ones, as in '500 lost_lease; 2000 "
                  "stale_member lasts=3000 member=1'. Times are in ms from the first connection."),
  cli::value_flag(
    "timeout", "SECONDS",
    "Stop a program that runs for longer, not counting the time of faults. 0 means no limit.", "0"),
  cli::value_flag("port", "N",
                  "First of four ports: three members, then the HTTP calls. 0 picks free ones.",
                  "0"),
  cli::value_flag("timeline", "FILE",
                  "Draw the run as FILE.html or FILE.svg. A search draws only a failed run, by "
                  "default as troupe-lab-SEED.html."),
  cli::switch_flag("enable-v2", "Serve etcd's v2 API too."),
  cli::switch_flag("help", "Print this help and exit."),
};

constexpr const char* cluster_help =
  R"(troupe-lab cluster tests any etcd application under faults. It starts three members on loopback, runs a
program against them, and returns the program's exit status. Without a program it serves until interrupted.

Examples:
  # Run a test suite under the faults of one seed
  troupe-lab cluster --seed 7 -- go test -count=1 ./...
  # Search 10 seeds for a failure
  troupe-lab cluster --seeds 10 --timeout 120 -- python3 registry.py
  # Serve on the ports 2379 to 2381, with only the faults that HTTP calls ask for
  troupe-lab cluster --port 2379 --faults none

{}
Usage: troupe-lab cluster [flags] [-- PROGRAM [ARGUMENT...]]

The program finds the members' URLs in ETCD_ENDPOINTS and ETCDCTL_ENDPOINTS. It may instead start `etcd` from the
PATH with flags of its own: each gets a cluster with the same faults. POST
$TROUPE_LAB_URL/faults/KIND causes one fault, and returns when it has ended. POST $TROUPE_LAB_URL/calm
stops the random faults before a test's final checks, and /resume starts them again for the next test.

Exit status: the program's; 124 after --timeout, 125 on a usage error, if the cluster failed or if the program
never connected, 126 or 127 if it cannot be run, 128 plus the number of an interrupting signal.
)";

std::vector<fault_kind> kinds_of(const std::string& text) {
  std::vector<fault_kind> result;
  if (text.starts_with('-') || text == "all" || text.starts_with("all,"))
    for (const auto& type : fault_types)
      result.push_back(parse_kind(type.name));
  for (const auto name : sim::split_at(text, ","))
    if (name.starts_with('-'))
      std::erase(result, parse_kind(name.substr(1)));
    else if (text != "none" && !(name == "all" && text.starts_with("all")))
      result.push_back(parse_kind(name));
  return result;
}

fault_script script_of(const std::string& text) try {
  return parse_script(text.starts_with('@') ? read_text_file(text.substr(1)) : text);
} catch (const std::invalid_argument& error) {
  throw cli::usage_error{std::string{"--script: "} + error.what()};
} catch (const std::runtime_error& error) {
  throw cli::usage_error{
    fmt::format("--script: cannot read {:?}: {}", text.substr(1), error.what())};
}

cli::flag_values values_of(std::span<const std::string> arguments) try {
  return cli::parse_flags(arguments, cluster_flags, "troupe-lab cluster");
} catch (const cli::unexpected_argument& error) {
  throw cli::usage_error{error.flag_name ? error.what() : "put ' -- ' before the program"};
}

} // namespace

std::optional<command_options> read_options(std::span<const std::string> arguments) {
  const auto dashes = std::ranges::find(arguments, "--");
  const auto values = values_of({arguments.begin(), dashes});
  if (values.given("help")) {
    fmt::print(cluster_help,
               cli::describe_flags("Flags (defaults in parentheses)", cluster_flags, 110, 60));
    return std::nullopt;
  }
  command_options result{
    .first_seed = cli::read_integer(values, "seed", 0, INT64_MAX),
    .is_search = values.given("seeds"),
    .kinds = kinds_of(values.text("faults")),
    .span = std::chrono::seconds{cli::read_integer(values, "seconds", 1, 86'400)},
    .longest = std::chrono::seconds{cli::read_integer(values, "longest", 1, 86'400)},
    .timeout = std::chrono::seconds{cli::read_integer(values, "timeout", 0, 1'000'000)},
    .port = static_cast<std::uint16_t>(cli::read_integer(values, "port", 0, 65'535 - member_count)),
    .timeline = values.text("timeline"),
    .serves_v2 = values.given("enable-v2")};
  if (dashes != arguments.end())
    result.program.assign(dashes + 1, arguments.end());
  if (result.program.empty() && (result.is_search || dashes != arguments.end()))
    throw cli::usage_error{"name the program to run after ' -- '"};
  result.last_seed = result.first_seed;
  const bool is_range = values.text("seeds").contains('-');
  if (is_range && values.given("seed"))
    throw cli::usage_error{"--seeds FIRST-LAST replaces --seed"};
  if (is_range)
    std::tie(result.first_seed, result.last_seed) = cli::read_range(values, "seeds");
  else if (result.is_search)
    result.last_seed += cli::read_integer(values, "seeds", 1, 1'000'000) - 1;
  if (values.given("script")
      && (values.given("faults") || values.given("seconds") || values.given("longest")))
    throw cli::usage_error{"--script replaces --faults, --seconds and --longest"};
  if (values.given("script"))
    result.script = script_of(values.text("script"));
  if (values.given("timeline") && !sim::timeline_format_of(result.timeline))
    throw cli::usage_error{"--timeline must end in .svg or .html"};
  const auto folder = std::filesystem::path{result.timeline}.parent_path() / "";
  if (!folder.empty() && ::access(folder.c_str(), W_OK) != 0)
    throw std::system_error{errno, std::generic_category(),
                            fmt::format("--timeline: cannot write in {:?}", folder.string())};
  return result;
}

} // namespace troupe::lab_cluster
