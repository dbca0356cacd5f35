#include "actors/cli/progress_bar.hpp"
#include "actors/runtime/log/log.hpp"
#include "apps/troupe-lab/campaign.hpp"
#include "apps/troupe-lab/cluster/cluster_command.hpp"
#include "apps/troupe-lab/cluster/stand_in.hpp"
#include "storage/fs/standard_streams.hpp"

#include <cstdio>
#include <exception>

namespace {

using namespace troupe;
using namespace troupe::lab_cli;

void list_bugs() {
  for (const auto& each : sim::planted_bugs())
    std::printf("%c  %-22s %s\n", each.section, std::string{each.name}.c_str(),
                std::string{each.what}.c_str());
}

sim::fault_script shrink(const settings& chosen, const finding& found) {
  cli::progress_bar bar;
  return sim::shrink(plan_of(chosen, found.seed), found.report.faults, [&](std::size_t faults) {
    bar.show("shrinking: a run with " + std::to_string(faults) + " faults");
  });
}

int run(settings chosen) {
  check_writable(chosen);
  campaign done;
  {
    cli::progress_bar bar;
    done = run_all(
      chosen, [&](const campaign& so_far, std::uint64_t total) { bar.show(so_far.runs, total); });
  }
  std::fputs(summary(chosen, done).c_str(), stdout);
  if (chosen.shrink && !done.findings.empty()) {
    chosen.script = shrink(chosen, done.findings.front());
    std::printf("seed %llu still fails with these faults alone:\n%s",
                static_cast<unsigned long long>(done.shown_seed),
                sim::print(*chosen.script).c_str());
  }
  write_files(chosen, done.shown_seed);
  return done.findings.empty() ? 0 : 1;
}

} // namespace

/// Exit status: see the help.
int main(int argc, char** argv) {
  troupe::reserve_standard_streams();
  try {
    const std::vector<std::string> arguments(argv + 1, argv + argc);
    if (!arguments.empty() && arguments[0] == "cluster")
      return lab_cluster::run_command(std::span{arguments}.subspan(1));
    if (arguments.size() > 1 && arguments[0] == lab_cluster::stand_in_command)
      return lab_cluster::run_stand_in(arguments[1], std::span{arguments}.subspan(2));
    auto chosen = read_settings(arguments);
    if (chosen.wanted == lab_cli::command::help) {
      std::fputs(chosen.help_text.c_str(), stdout);
      return 0;
    }
    if (chosen.wanted == lab_cli::command::bugs) {
      list_bugs();
      return 0;
    }
    // What nodes tell their operators is no part of the result.
    log::configure({.least = log::level::fatal});
    sim::keep_memory();
    return run(std::move(chosen));
  } catch (const cli::usage_error& error) {
    std::fprintf(stderr, "troupe-lab: %s\n", error.what());
    return 1;
  } catch (const std::exception& error) {
    std::fprintf(stderr, "troupe-lab: %s\n", error.what());
    return 2;
  }
}
