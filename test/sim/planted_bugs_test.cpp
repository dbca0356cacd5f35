#include "actors/runtime/log/log.hpp"
#include "actors/sim/cluster/planted_bugs.hpp"
#include "actors/sim/core/timeline.hpp"
#include "actors/sim/scenario/simulation.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <optional>
#include <ostream>
#include <set>
#include <string>

namespace troupe::sim {

/// For the names of tests.
void PrintTo(const bug_entry& bug, std::ostream* to) {
  *to << bug.what;
}

namespace {

using namespace std::chrono_literals;

/// Returns the kinds of faults that expose a rare bug within few seeds.
std::set<fault_kind> faults_for(planted_bug bug) {
  using enum fault_kind;
  switch (bug) {
  case planted_bug::obey_old_leader:
    return {delay, reorder, transfer};
  case planted_bug::cut_by_old_append:
    return {duplicate, reorder};
  case planted_bug::reuse_read_id:
    return {delay, duplicate, reorder};
  case planted_bug::read_without_round:
  case planted_bug::lease_without_round:
    return {strand};
  case planted_bug::count_removed:
    return {remove, add_voter, delay};
  case planted_bug::half_of_joint:
    return {regroup, add_learner, slow_disk};
  case planted_bug::late_configuration:
    return {remove, slow_disk, cut};
  case planted_bug::old_snapshot:
    return {kill, cut};
  case planted_bug::swallow_sync_error:
    return {disk_error, torn_write, power_cut};
  case planted_bug::ignore_health:
    return {stall_apply};
  case planted_bug::skip_barrier:
    return {drop};
  case planted_bug::recreate_record:
    return {strand, witness_delete};
  default:
    return all_fault_kinds();
  }
}

/// Runs with the bug until one fails with this `ending`. @returns its seed; 0: none of these did.
std::uint64_t first_found(const bug_entry& bug, std::uint64_t last, std::string& failure,
                          std::string_view ending = {}) {
  for (std::uint64_t seed = 1; seed <= last; ++seed) {
    simulation_plan plan{
      .nodes = bug.nodes, .seed = seed, .span = 5s, .kinds = faults_for(bug.bug), .bug = bug.bug};
    if (bug.bug == planted_bug::ignore_health) {
      // The leader's backlog must reach its memory limit, and stay there for the liveness bound.
      plan.span = 12s;
      plan.log_tail_bytes = 600;
    }
    if (bug.section == 'J')
      plan.span = 20s;
    draw_topology(plan);
    failure = simulate(plan).failure;
    if (!failure.empty() && failure.ends_with(ending))
      return seed;
  }
  return 0;
}

constexpr std::uint64_t most_seeds = 2'000;

class planted : public ::testing::TestWithParam<bug_entry> {
protected:
  planted() {
    log::configure({.least = log::level::fatal});
    keep_memory();
  }
};

/// The checkers bite: whoever changes them so that a bug passes hears of it here.
TEST_P(planted, is_found) {
  std::string failure;
  auto seed = first_found(GetParam(), most_seeds, failure);
  std::cout << "figure: planted bug " << GetParam().section << " " << GetParam().name
            << " is found by seed " << seed << "\n"
            << failure << "\n";
  RecordProperty("seed", static_cast<int>(seed));
  EXPECT_NE(seed, 0u) << "not found within " << most_seeds << " seeds";
}

INSTANTIATE_TEST_SUITE_P(bugs, planted, ::testing::ValuesIn(planted_bugs()),
                         [](const auto& info) { return std::string{info.param.name}; });

TEST(planted_bugs, of_overload_each_violate_their_own_property) {
  log::configure({.least = log::level::fatal});
  const auto script = parse_faults("2500 transfer node=1\n"
                                   "3000 open_load lasts=10000 amount=200\n"
                                   "3000 slow_cpu node=2 lasts=10000 amount=50\n"
                                   "3000 slow_cpu node=3 lasts=10000 amount=50");
  const auto failure_with = [&](planted_bug bug) {
    return simulate({.faults = script, .bug = bug}).failure;
  };
  EXPECT_EQ(failure_with(planted_bug::none), "");
  EXPECT_THAT(failure_with(planted_bug::pace_by_leader),
              ::testing::StartsWith("only 1 of 3 members"));
  EXPECT_THAT(failure_with(planted_bug::stay_throttled),
              ::testing::HasSubstr("after the load has fallen"));
}

TEST(planted_bugs, of_leader_changes_each_violate_their_own_property) {
  log::configure({.least = log::level::fatal});
  const auto failure_with = [](planted_bug bug) {
    std::string failure;
    first_found({.bug = bug}, most_seeds, failure);
    return failure;
  };
  using ::testing::EndsWith;
  using ::testing::HasSubstr;
  // In some seeds the repeat is refused instead, after the first attempt was applied.
  std::string repeated;
  first_found({.bug = planted_bug::repeat_at_election}, most_seeds, repeated, "is applied twice");
  EXPECT_THAT(repeated, EndsWith("is applied twice"));
  EXPECT_THAT(failure_with(planted_bug::give_up_at_election), HasSubstr("fails: "));
  EXPECT_THAT(failure_with(planted_bug::skip_barrier), HasSubstr("stays open"));
}

TEST(planted_bugs, stand_for_every_section) {
  EXPECT_GE(planted_bugs().size(), 20u);
  std::set<char> sections;
  for (const auto& each : planted_bugs())
    sections.insert(each.section);
  EXPECT_EQ(sections, (std::set<char>{'A', 'B', 'C', 'D', 'E', 'F', 'G', 'H', 'I', 'J', 'K', 'L'}));
}

TEST(planted_bugs, are_found_by_their_names) {
  for (const auto& each : planted_bugs())
    EXPECT_EQ(parse_planted_bug(each.name), each.bug);
  EXPECT_THROW(parse_planted_bug("none such"), unknown_bug);
}

/// What is left of a script by shrinking still shows the bug.
TEST(planted_bugs, shrink_to_the_faults_they_need) {
  log::configure({.least = log::level::fatal});
  simulation_plan plan{.nodes = 3, .span = 8s, .bug = planted_bug::forget_boot};
  std::optional<simulation_report> failed;
  for (plan.seed = 1; !failed; ++plan.seed) {
    ASSERT_LE(plan.seed, 100u);
    auto report = simulate(plan);
    if (!report.failure.empty() && report.faults.size() > 2)
      failed = std::move(report);
  }
  --plan.seed;
  auto few = shrink(plan, failed->faults, nullptr);
  EXPECT_LT(few.size(), failed->faults.size());
  plan.faults = few;
  plan.with_timeline = true;
  auto report = simulate(plan);
  EXPECT_NE(report.failure, "");
  EXPECT_EQ(report.last_lines.back().substr(13), "violated: " + report.failure + "\n");
  auto drawing = draw_timeline(report.timeline, timeline_format::svg);
  for (const char* part : {"<svg", ">n3</text>", "committed before", "</svg>"})
    EXPECT_NE(drawing.find(part), drawing.npos) << part;
}

} // namespace
} // namespace troupe::sim
