#include "test/actors/lab/core/probe.hpp"

#include <gmock/gmock.h>
#include <stdexcept>

namespace troupe::lab::test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

/// Each node's value is the number of whole seconds since its start.
experiment counting() {
  return probes(
    [](probe_pointer self, probe_node me) { me.every("count", 1s, [=] { ++self->state.value; }); });
}

experiment::predicate all_at(int value) {
  return [value](const world& w) { return w.count(&probe_state::value, value) == 3; };
}

TEST(lab_always, fails_at_the_first_step_that_breaks_it) {
  auto e = counting();
  e.always("below 2", [](const world& w) { return *w.values(&probe_state::value).rbegin() < 2; });
  const auto run = run_once(e);
  EXPECT_THAT(run.times_of("violated: below 2"), ElementsAre(2000));
  EXPECT_THAT(run.times_of("value=2"), ElementsAre(2000));
}

TEST(lab_always, waits_for_starting_nodes_and_sees_a_crash) {
  auto e = counting();
  e.always("all run", [](const world& w) { return w.states<probe_state>().size() == 3; });
  EXPECT_EQ(run_once(e).property(), "");
  const auto run = run_once(e, {{.at = 70ms, .kind = "crash", .nodes = {3}, .lasts = 1s}});
  EXPECT_THAT(run.times_of("violated"), ElementsAre(70));
}

TEST(lab_always, gives_each_run_a_fresh_copy_of_the_checker) {
  auto e = counting();
  e.always("time advances", [last = duration{0}](const world& w) mutable {
    return std::exchange(last, w.now()) <= w.now();
  });
  EXPECT_EQ(run_once(e).property(), "");
  EXPECT_EQ(run_once(e).property(), "");
}

TEST(lab_sometimes, reports_which_conditions_were_reached) {
  auto e = counting();
  e.sometimes("1", all_at(1));
  e.sometimes("9", all_at(9));
  EXPECT_THAT(run_once(e).result.reached, ElementsAre(true, false));
}

TEST(lab_eventually, counts_only_the_second_half_of_the_recovery_period) {
  auto late = counting();
  late.eventually("3", all_at(3));
  EXPECT_EQ(run_once(late).property(), "");
  auto early = counting();
  early.eventually("1", all_at(1));
  EXPECT_THAT(run_once(early).times_of("violated: 1"), ElementsAre(4000));
}

TEST(lab_faults, end_with_the_fault_period_and_overlap) {
  const auto run =
    run_once(counting(), {{.at = 100ms, .kind = "crash", .nodes = {1}, .lasts = 500ms},
                          {.at = 200ms, .kind = "crash", .nodes = {1}, .lasts = 60s}});
  EXPECT_THAT(run.times_of("n1: crashed"), ElementsAre(100));
  EXPECT_THAT(run.times_of("n1: restarted"), ElementsAre(2000));
}

TEST(lab_checkers, fail_for_a_state_type_that_no_node_has) {
  auto e = counting();
  e.always("wrong type", [](const world& w) { return w.states<ping>().empty(); });
  EXPECT_THAT(run_once(e).explanation(),
              HasSubstr("\"wrong type\" threw an exception: no node has the state type"));
}

TEST(lab_history, holds_completed_and_unknown_operations_but_no_canceled_ones) {
  struct model {
    using input = int;
    using output = int;
  };

  auto e = probes([](probe_pointer, probe_node me) {
    if (me.id() != 2)
      return;
    const auto done = me.invoke<model>(1);
    me.invoke<model>(2).cancel();
    me.invoke<model>(3);
    me.set_timer("t", 30ms, [done] { done.complete(10); });
  });
  std::vector<std::string> texts;
  e.check_history("history", [&](const history& recorded) {
    for (const auto& each : recorded)
      texts.push_back(each.text);
    return history_violation{"because", 0};
  });
  const auto run = run_once(e);
  EXPECT_THAT(texts, ElementsAre("1 -> 10", "3"));
  EXPECT_EQ(run.explanation(), "because");
  EXPECT_EQ(run.result.violation->at / 1ms, 30);
}

TEST(lab_experiment, rejects_bad_definitions) {
  auto e = counting();
  EXPECT_THROW(e.add_switch("Two Words", ""), std::invalid_argument);
  EXPECT_THROW(e.add_fault({.name = "crash", .apply = [](const fault&, conditions&) {}}),
               std::invalid_argument);
  EXPECT_THROW(e.add_fault({.name = "no_effect"}), std::invalid_argument);
  EXPECT_THROW((experiment{"long", {.fault_period = 1h}}), std::invalid_argument);
}

} // namespace
} // namespace troupe::lab::test
