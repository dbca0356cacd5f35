#include "apps/troupe-lab/campaign.hpp"

#include "actors/sim/core/seed_loop.hpp"
#include "actors/sim/core/timeline.hpp"

#include <algorithm>
#include <cerrno>
#include <fmt/format.h>
#include <fstream>
#include <mutex>
#include <system_error>

namespace troupe::lab_cli {

namespace {

constexpr std::size_t shown_lines = 25;

std::ofstream open(const std::string& path) {
  std::ofstream file{path};
  if (!file)
    throw std::runtime_error{path + " cannot be written"};
  return file;
}

void count(campaign& into, const sim::simulation_report& report) {
  ++into.runs;
  into.steps += report.steps;
  into.elections += report.elections;
  into.restarts += report.restarts;
  into.committed += report.committed;
  into.changes += report.configurations - std::min<std::uint64_t>(report.configurations, 1);
  into.calls += report.writes + report.reads;
  into.watch_events += report.watch_events;
  into.witness_writes += report.witness_writes;
  into.witness_restores += report.witness_restores;
  into.beyond_help += report.beyond_help ? 1 : 0;
}

} // namespace

sim::simulation_plan plan_of(const settings& chosen, std::uint64_t seed) {
  sim::simulation_plan plan{.nodes = chosen.nodes,
                            .seed = seed,
                            .span = chosen.span,
                            .faults = chosen.script,
                            .kinds = chosen.kinds,
                            .bug = chosen.bug,
                            .leader_lease_reads = chosen.leader_lease_reads,
                            .overload = chosen.overload};
  sim::draw_topology(plan);
  plan.has_witness = chosen.has_witness.value_or(plan.has_witness);
  plan.priorities = chosen.priorities.value_or(plan.priorities);
  return plan;
}

campaign run_all(const settings& chosen, const campaign_progress& progress) {
  campaign result;
  std::mutex mutex;
  const sim::seed_range seeds{chosen.first_seed, chosen.last_seed};
  sim::for_each_seed(seeds, chosen.jobs, [&](std::uint64_t seed) {
    auto report = sim::simulate(plan_of(chosen, seed));
    const bool passed = report.failure.empty();
    const std::lock_guard lock{mutex};
    count(result, report);
    if (!passed)
      result.findings.push_back({seed, std::move(report)});
    if (progress)
      progress(result, seeds.size());
    return passed || chosen.keep_going;
  });
  std::ranges::sort(result.findings, {}, &finding::seed);
  if (!chosen.keep_going && result.findings.size() > 1)
    result.findings.resize(1);
  result.shown_seed = result.findings.empty() ? chosen.last_seed : result.findings.front().seed;
  return result;
}

void check_writable(const settings& chosen) {
  const auto check = [](const char* flag, const std::string& path) {
    if (!path.empty() && !std::ofstream{path, std::ios::app})
      throw cli::usage_error{
        fmt::format("{}: cannot write {}: {}", flag, path, std::generic_category().message(errno))};
  };
  check("--trace", chosen.trace);
  check("--history", chosen.history);
  for (const auto& path : chosen.timelines)
    check("--timeline", path);
}

void write_files(const settings& chosen, std::uint64_t seed) {
  if (chosen.trace.empty() && chosen.history.empty() && chosen.timelines.empty())
    return;
  auto plan = plan_of(chosen, seed);
  plan.with_timeline = !chosen.timelines.empty();
  std::ofstream trace;
  if (!chosen.trace.empty()) {
    trace = open(chosen.trace);
    plan.trace = &trace;
  }
  auto report = sim::simulate(plan);
  if (!chosen.history.empty()) {
    auto file = open(chosen.history);
    for (const auto& each : report.history.operations)
      sim::write_line(file, each);
    for (const auto& each : report.history.leases)
      sim::write_line(file, each);
  }
  for (const auto& path : chosen.timelines)
    sim::write_timeline(report.timeline, path);
}

std::string summary(const settings& chosen, const campaign& done) {
  std::string text;
  for (const auto& [seed, report] : done.findings) {
    text += fmt::format("seed {}: {}\n", seed, report.failure);
    auto faults = sim::print(report.faults);
    text += faults.empty() ? "without any fault\n" : "faults:\n" + faults;
    text += "last steps:\n";
    const auto& lines = report.last_lines;
    auto first = lines.size() - std::min(lines.size(), shown_lines);
    for (auto line = lines.begin() + static_cast<std::ptrdiff_t>(first); line != lines.end();
         ++line)
      text += *line;
  }
  text += fmt::format("{} runs of {} nodes, {} of them failed: {} steps, {} elections, {} starts, "
                      "{} entries committed, {} of them changed the members, {} calls answered, "
                      "{} watch events\n",
                      done.runs, chosen.nodes, done.findings.size(), done.steps, done.elections,
                      done.restarts, done.committed, done.changes, done.calls, done.watch_events);
  if (done.witness_writes > 0)
    text += fmt::format("{} writes to the witness, {} restores of it\n", done.witness_writes,
                        done.witness_restores);
  if (done.beyond_help > 0)
    text += fmt::format("{} runs lost too much data to recover, and were checked for safety only\n",
                        done.beyond_help);
  return text;
}

} // namespace troupe::lab_cli
