#include "actors/runtime/log/log.hpp"
#include "actors/sim/scenario/simulation.hpp"

#include <algorithm>
#include <gmock/gmock.h>

namespace troupe::sim {
namespace {

using namespace std::chrono_literals;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Pair;

class run_timeline : public ::testing::Test {
protected:
  using type = trace_event::type;

  run_timeline() {
    log::configure({.least = log::level::fatal});
  }

  void run_script(std::string_view script) {
    report_ = simulate({.span = 4s, .faults = parse_faults(script), .with_timeline = true});
    ASSERT_EQ(report_.failure, "");
  }

  /// Runs the first seed that finds the bug.
  void run_bug(planted_bug bug) {
    simulation_plan plan{.bug = bug};
    for (plan.seed = 1; (report_ = simulate(plan)).failure.empty(); ++plan.seed)
      ASSERT_LT(plan.seed, 200U);
    EXPECT_TRUE(report_.timeline.events.empty());
    plan.with_timeline = true;
    report_ = simulate(plan);
  }

  std::vector<trace_event> shown(type kind) const {
    std::vector<trace_event> events;
    std::ranges::copy_if(
      report_.timeline.events, std::back_inserter(events),
      [=](const auto& event) { return event.kind == kind && !event.background; });
    return events;
  }

  template <class Field>
  std::vector<Field> shown(type kind, Field trace_event::* field) const {
    std::vector<Field> values;
    for (const auto& event : shown(kind))
      values.push_back(event.*field);
    return values;
  }

private:
  simulation_report report_;
};

TEST_F(run_timeline, shows_the_election_and_little_of_the_routine_traffic) {
  run_script("");
  EXPECT_THAT(shown(type::state, &trace_event::text), Contains(HasSubstr("role=leader, term=")));
  EXPECT_THAT(shown(type::delivered, &trace_event::text), Contains(HasSubstr("request_vote")));
  EXPECT_LT(shown(type::delivered).size(), 40U);
  EXPECT_LT(shown(type::state).size(), 20U);
  EXPECT_THAT(shown(type::healed, &trace_event::at), ElementsAre(4s));
  EXPECT_TRUE(shown(type::violation).empty());
}

TEST_F(run_timeline, shows_crashes_and_pauses) {
  run_script("1000 power_cut node=2 lasts=500\n2000 pause node=3 lasts=9000");
  EXPECT_EQ(shown(type::crashed).at(0).at, 1s);
  EXPECT_EQ(shown(type::crashed).at(0).from, 2U);
  EXPECT_EQ(shown(type::restarted).at(0).at, 1500ms);
  EXPECT_THAT(shown(type::paused, &trace_event::from), ElementsAre(3));
  EXPECT_THAT(shown(type::resumed, &trace_event::at), ElementsAre(4s));
  EXPECT_THAT(shown(type::fault, &trace_event::at), ElementsAre(1500ms, 4s));
}

TEST_F(run_timeline, shows_the_links_that_a_fault_cuts_and_why_messages_are_lost) {
  run_script("1000 cut node=1 lasts=1000\n2500 strand lasts=600 amount=100");
  const auto faults = shown(type::fault);
  ASSERT_EQ(faults.size(), 2U);
  EXPECT_EQ(faults[0].text, "cut from n1 to all");
  EXPECT_THAT(faults[0].cut, ElementsAre(Pair(1, 2), Pair(1, 3)));
  EXPECT_EQ(faults[1].cut.size(), 4U);
  EXPECT_EQ(faults[1].at, 3200ms);
  EXPECT_THAT(shown(type::lost, &trace_event::detail), Contains("link cut"));
}

TEST_F(run_timeline, names_the_node_of_a_violation) {
  run_bug(planted_bug::ack_before_durable);
  const auto violation = shown(type::violation).at(0);
  EXPECT_THAT(violation.text, testing::StartsWith("n" + std::to_string(violation.from) + " "));
}

TEST_F(run_timeline, shows_the_routine_events_that_lead_to_a_violation) {
  run_bug(planted_bug::commit_with_minority);
  const auto violation = shown(type::violation).at(0);
  EXPECT_LT(violation.at - shown(type::state).back().at, 1ms);
  EXPECT_EQ(shown(type::state).back().from, violation.from);
  EXPECT_LT(violation.at - shown(type::delivered).back().at, 50ms);
}

TEST_F(run_timeline, places_a_stale_read_at_the_calls_that_show_it) {
  run_bug(planted_bug::read_before_apply);
  const auto violation = shown(type::violation).at(0);
  EXPECT_EQ(violation.text, "not linearizable");
  EXPECT_THAT(shown(type::operation, &trace_event::at), Contains(violation.at));
}

} // namespace
} // namespace troupe::sim
