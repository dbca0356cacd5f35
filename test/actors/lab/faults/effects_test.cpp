#include "actors/lab/faults/draw.hpp"
#include "test/actors/lab/faults/sample_experiment.hpp"

#include <algorithm>
#include <gmock/gmock.h>
#include <memory>

namespace troupe::lab::test {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::Ge;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Le;
using testing::SizeIs;

/// Each node pings the others 100 times, every 10 ms from its start.
experiment pinging() {
  return probes([](probe_pointer /*self*/, probe_node me) {
    me.every("send", 10ms, [me, sent = std::make_shared<int>(0)] {
      me.broadcast(ping{++*sent});
      if (*sent == 100)
        me.cancel_timer("send");
    });
  });
}

traced_run run_script(std::string_view script, const experiment& e = pinging()) {
  auto run = run_once(e, detail::parse_script(e.definition(), script));
  EXPECT_EQ(run.explanation(), "");
  return run;
}

/// The arrival times of n1's pings at n2, in the order of sending.
std::vector<int> arrivals_at_n2(const traced_run& run) {
  std::vector<int> times;
  for (int number = 1; number <= 100; ++number)
    times.push_back(run.times_of("n1 -> n2 ping(number=" + std::to_string(number) + ")").at(0));
  return times;
}

TEST(lab_fault_effects, loss_hits_the_links_of_its_nodes) {
  const auto run = run_script("0 loss nodes=n1 amount=30");
  EXPECT_THAT(run.times_of("n1 -> n2"), SizeIs(AllOf(Ge(55), Le(85))));
  EXPECT_THAT(run.times_of("n2 -> n1"), SizeIs(AllOf(Ge(55), Le(85))));
  EXPECT_THAT(run.times_of("n2 -> n3"), SizeIs(100));
  EXPECT_THAT(run.trace, HasSubstr("fault: 30 % loss on n1"));
}

TEST(lab_fault_effects, duplication_without_nodes_hits_all_links) {
  EXPECT_THAT(run_script("0 duplication amount=100").times_of(" -> "), SizeIs(1200));
}

TEST(lab_fault_effects, delay_keeps_the_order) {
  const auto times = arrivals_at_n2(run_script("0 delay amount=200 lasts=500"));
  EXPECT_THAT(times.front(), AllOf(Ge(211), Le(215)));
  EXPECT_THAT(times.back(), Le(1010));
  EXPECT_TRUE(std::ranges::is_sorted(times));
}

TEST(lab_fault_effects, reordering_lets_messages_overtake) {
  EXPECT_FALSE(std::ranges::is_sorted(arrivals_at_n2(run_script("0 reordering amount=50"))));
}

TEST(lab_fault_effects, partition_cuts_both_directions_until_it_ends) {
  const auto run = run_script("0 partition nodes=n1,n2 lasts=505");
  EXPECT_THAT(run.times_of("n1 -> n2"), SizeIs(100));
  EXPECT_THAT(run.times_of("n1 -> n3"), SizeIs(50));
  EXPECT_THAT(run.times_of("n3 -> n2"), SizeIs(50));
}

TEST(lab_fault_effects, one_way_partition_cuts_what_its_nodes_send) {
  const auto run = run_script("0 one_way_partition nodes=n1");
  EXPECT_THAT(run.times_of("n1 -> "), IsEmpty());
  EXPECT_THAT(run.times_of(" -> n1"), SizeIs(200));
}

TEST(lab_fault_effects, crash_restarts_its_nodes_and_crash_stop_does_not) {
  const auto run = run_script("100 crash nodes=n1,n2 lasts=300; 200 crash_stop nodes=n2");
  EXPECT_THAT(run.times_of(": crashed"), ElementsAre(100, 100));
  EXPECT_THAT(run.times_of("n1: restarted"), ElementsAre(400));
  EXPECT_THAT(run.times_of("n2: restarted"), IsEmpty());
}

TEST(lab_fault_effects, pause_holds_messages_until_it_ends) {
  const auto handled = run_script("1 pause nodes=n2 lasts=1499").times_of("ping from 1");
  EXPECT_THAT(handled, SizeIs(200));
  EXPECT_EQ(std::ranges::count_if(handled, [](int at_ms) { return at_ms >= 1500; }), 100);
}

TEST(lab_fault_effects, clock_drift_scales_timers) {
  const auto e = probes([](probe_pointer /*self*/, probe_node me) {
    me.set_timer("once", 500ms, [me] { me.note("due"); });
  });
  const auto run =
    run_script("0 clock_drift nodes=n1 amount=50; 0 clock_drift nodes=n2 amount=200", e);
  EXPECT_THAT(run.times_of(": due"), ElementsAre(250, 500, 1000));
  EXPECT_THAT(run.trace, HasSubstr("clock at 0.5x on n1"));
}

TEST(lab_fault_effects, torn_write_crashes_only_a_node_that_writes) {
  const auto e = probes([](probe_pointer /*self*/, probe_node me) {
    if (me.id() == 1)
      me.set_timer("write", 100ms, [me] {
        me.disk().append("log", "record");
        me.disk().sync();
      });
  });
  const auto run = run_script("50 torn_write nodes=n1,n2 lasts=250", e);
  EXPECT_THAT(run.times_of(": crashed"), ElementsAre(100));
  EXPECT_THAT(run.times_of(": restarted"), ElementsAre(300));
}

TEST(lab_fault_effects, overlapping_faults_add_up) {
  const auto e = idle_nodes();
  const auto& definition = e.definition();
  conditions all{definition.size()};
  for (const auto& active : detail::parse_script(definition, R"(
         0 loss amount=50; 0 loss nodes=n1 amount=50
         0 delay amount=10; 0 delay amount=20
         0 clock_drift nodes=n1,n2 amount=400; 0 clock_drift nodes=n1 amount=50
         0 clock_drift nodes=n2 amount=400
         0 torn_write nodes=n1 amount=2; 0 torn_write nodes=n1 amount=9)"))
    definition.find_fault_kind(active.kind)->apply(active, all);
  EXPECT_EQ(all.link(1, 2).loss_percent, 75U);
  EXPECT_EQ(all.link(2, 3).loss_percent, 50U);
  EXPECT_EQ(all.link(2, 3).delay, 31ms);
  EXPECT_EQ(all.node(1).clock_rate, 2);
  EXPECT_EQ(all.node(2).clock_rate, 5);
  EXPECT_EQ(all.node(1).tear_after, 2U);
}

TEST(lab_fault_effects, hold_delivers_in_order_when_it_ends) {
  const auto run = run_script("101 hold nodes=n1 lasts=200");
  const auto arrivals = arrivals_at_n2(run);
  EXPECT_LT(arrivals[8], 100);
  EXPECT_EQ(arrivals[9], 301) << "it was in flight";
  EXPECT_EQ(arrivals[28], 301);
  EXPECT_LT(run.trace.find("n1 -> n2 ping(number=10)"), run.trace.find("n1 -> n2 ping(number=11)"));
  EXPECT_LT(run.times_of("n2 -> n1 ping(number=15)").at(0), 160);
}

TEST(lab_fault_effects, a_partition_loses_messages_in_flight_only_with_amount_1) {
  EXPECT_THAT(run_script("101 partition nodes=n1 lasts=8").times_of(" -x "), IsEmpty());
  EXPECT_THAT(run_script("101 partition nodes=n1 lasts=8 amount=1").times_of(" -x "), SizeIs(4));
}

TEST(lab_fault_effects, a_users_kind_may_be_called_hold) {
  auto e = pinging();
  e.add_fault(
    {.name = "hold", .apply = [](const fault&, conditions& all) { all.node(1).down = true; }});
  EXPECT_THAT(run_script("50 hold", e).times_of("n1: crashed"), ElementsAre(50));
}

TEST(lab_fault_effects, a_users_kind_drops_named_messages_of_the_nodes_it_targets) {
  auto e = probes([](probe_pointer self, probe_node me) {
    self->state.value = me.id() == 2 ? 7 : 0;
    me.set_timer("send", 100ms, [self, me] {
      me.broadcast(ping{1});
      self->request(me.link(3), 1s, query{1}).then([](int /*answer*/) {});
    });
  });
  e.add_fault({.name = "mute_seven",
               .apply =
                 [](const fault& active, conditions& all) {
                   for (const auto from : active.nodes)
                     for (node_id to = 1; to <= all.size(); ++to)
                       all.link(from, to).drop.insert("ping");
                 },
               .target =
                 [](const world& w) {
                   std::vector<node_id> sevens;
                   for (const auto& [id, state] : w.states<probe_state>())
                     if (state.value == 7)
                       sevens.push_back(id);
                   return sevens;
                 }});
  const auto run = run_script("50 mute_seven", e);
  EXPECT_THAT(run.times_of(" -x "), SizeIs(2));
  EXPECT_THAT(run.times_of("n2 -x "), SizeIs(2));
  EXPECT_THAT(run.times_of("n2 -> n3"), SizeIs(1));
  EXPECT_EQ(detail::draw_faults(e.definition(), {"mute_seven"}, 1).at(0).kind, "mute_seven");
}

} // namespace
} // namespace troupe::lab::test
