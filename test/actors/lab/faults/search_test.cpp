#include "actors/lab/faults/search.hpp"
#include "test/actors/lab/faults/sample_experiment.hpp"

#include <algorithm>
#include <gmock/gmock.h>

namespace troupe::lab::test {
namespace {

using node_action = std::function<void(probe_pointer, probe_node)>;

/// Nodes n1, n2 and a reliable `client`, which call `start` and store the number of a ping.
experiment quiet_nodes(experiment_options options, node_action start) {
  const auto behavior = [start](probe_pointer self, probe_node me) -> probe::behavior_type {
    start(self, me);
    return {[=](const ping& x) { self->state.value = x.number; }, [](const query&) { return 0; }};
  };
  experiment result{"test", std::move(options)};
  result.add_nodes("n", 2, behavior);
  result.add_nodes("client", 1, behavior, {.reliable = true});
  return result;
}

experiment busy_nodes(experiment_options options = {}) {
  options.fault_period = 500ms;
  options.recovery_period = 10ms;
  return quiet_nodes(options, [](probe_pointer, probe_node me) {
    me.every("send", me.random(20ms, 60ms), [me] {
      me.note("sends");
      me.broadcast(ping{me.random(1, 9)});
    });
  });
}

/// n2 takes one step, at 3,333 ms.
experiment one_step(std::vector<std::string> kinds, node_action step) {
  return quiet_nodes({.faults = std::move(kinds)}, [step](probe_pointer self, probe_node me) {
    if (me.id() == 2)
      me.set_timer("step", 3333ms, [=] { step(self, me); });
  });
}

detail::run_result searched(const experiment& e, std::uint64_t seed,
                            const run_options& options = {}) {
  sim::trace none;
  return detail::search_seed(e.definition(), options, seed, none);
}

bool hits_the_step(const experiment& e, const run_options& options = {}) {
  for (std::uint64_t seed = 1; seed <= options.last_seed; ++seed)
    for (const auto& each : searched(e, seed, options).faults)
      if (each.at == 3334ms && each.nodes == std::vector<node_id>{2})
        return true;
  return false;
}

TEST(lab_search, injects_a_fault_right_after_each_kind_of_notable_step) {
  const auto hits = [](void (*step)(probe_node)) {
    return hits_the_step(one_step({"crash"}, [step](probe_pointer, probe_node me) { step(me); }),
                         {.last_seed = 200});
  };
  EXPECT_TRUE(hits([](probe_node me) { me.note("now"); }));
  EXPECT_TRUE(hits([](probe_node me) { me.disk().save("x", 1); }));
  EXPECT_TRUE(hits([](probe_node me) { me.broadcast(ping{}); }));
  EXPECT_TRUE(hits([](probe_node me) { me.send(1, ping{}); }));
  EXPECT_FALSE(hits([](probe_node) {}));
}

TEST(lab_search, aims_a_fault_by_a_predicate) {
  for (const std::string kind : {"pause", "loss", "own"}) {
    auto e = one_step({}, [](probe_pointer self, probe_node) { self->state.value = 7; });
    e.add_fault({.name = "own", .apply = [](const fault&, conditions&) {}});
    e.aim<probe_state>(kind, [](const probe_state& s) { return s.value == 7; });
    EXPECT_TRUE(hits_the_step(e, {.last_seed = 20})) << kind;
    EXPECT_FALSE(hits_the_step(e, {.last_seed = 20, .faults = std::vector<std::string>{"delay"}}));
  }
}

TEST(lab_search, rejects_a_bad_aim) {
  auto e = busy_nodes();
  EXPECT_THROW(e.aim<probe_state>("rain", &probe_state::value), std::invalid_argument);
  e.aim("crash", [](const world&, node_id) -> bool { throw std::runtime_error{"oops"}; });
  EXPECT_THAT([&] { e.run(); }, testing::ThrowsMessage<std::invalid_argument>(
                                  testing::ContainsRegex("'crash' .* seed [0-9]+: oops")));
}

TEST(lab_search, the_printed_script_replays_the_run) {
  const auto e = busy_nodes();
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    std::ostringstream text;
    sim::trace trace{&text};
    const auto script = script_text(e, detail::search_seed(e.definition(), {}, seed, trace).faults);
    ASSERT_EQ(run_once(e, detail::parse_script(e.definition(), script), seed).trace, text.str());
  }
}

TEST(lab_search, keeps_to_the_limit_the_kinds_and_the_period_and_spares_reliable_nodes) {
  for (const unsigned limit : {0U, 1U, 8U, experiment_options::default_max_faults}) {
    const auto e = busy_nodes({.faults = {"crash", "clock_drift"}, .max_faults = limit});
    std::size_t most = 0;
    for (std::uint64_t seed = 1; seed <= 30; ++seed) {
      const auto faults = searched(e, seed).faults;
      most = std::max(most, faults.size());
      EXPECT_LE(std::ranges::count(faults, "clock_drift", &fault::kind), 8);
      for (const auto& each : faults) {
        EXPECT_THAT(each.kind, testing::AnyOf("crash", "clock_drift"));
        EXPECT_LE(each.at + each.lasts, 500ms);
        EXPECT_EQ(std::ranges::count(each.nodes, 3), 0);
      }
    }
    EXPECT_TRUE(limit == experiment_options::default_max_faults ? most > 8 : most == limit) << most;
  }
}

/// n1 counts to 25, at the end of the fault period. n2 must have that number soon after.
experiment counting(std::vector<std::string> kinds) {
  auto e = quiet_nodes({.faults = std::move(kinds), .recovery_period = 20ms},
                       [](probe_pointer self, probe_node me) {
                         if (me.id() == 1)
                           me.every("send", 200ms, [=] { me.send(2, ping{++self->state.value}); });
                       });
  e.eventually("in sync", [](const world& w) { return w.count(&probe_state::value, 25) == 2; });
  return e;
}

TEST(lab_search, overlapping_delays_end_with_the_fault_period) {
  auto e = counting({"delay"});
  auto result = e.run({.last_seed = 200});
  EXPECT_TRUE(result.passed()) << result;
  e.add_fault({.name = "slow",
               .apply = [](const fault&, conditions& all) { all.link(1, 2).delay += 1500ms; }});
  result =
    e.run({.last_seed = 100, .faults = std::vector<std::string>{"slow", "reordering", "hold"}});
  EXPECT_TRUE(result.passed()) << result;
  EXPECT_FALSE(
    e.run({.script = "2000 delay lasts=1 amount=2000; 2000 delay lasts=1 amount=2000"}).passed())
    << "a script is not changed";
}

TEST(lab_search, shrinking_does_not_push_a_delay_into_the_recovery_period) {
  auto e = counting({});
  e.always("n2 lags by less than 13", [](const world& w) {
    const auto nodes = w.states<probe_state>();
    return nodes[0].state.value - nodes[1].state.value < 13;
  });
  // The roundest amount that fails is 3000.
  const auto result = e.run({.script = "2200 delay lasts=1 amount=2700"});
  const auto shrunk =
    detail::parse_script(e.definition(), result.failure.value().faults.at(0)).at(0);
  EXPECT_LE(shrunk.at + shrunk.lasts + shrunk.amount * 1ms, 5s);
}

} // namespace
} // namespace troupe::lab::test
