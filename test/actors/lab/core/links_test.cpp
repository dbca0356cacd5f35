#include "test/actors/lab/core/probe.hpp"
#include "test/actors/mesh/sample_values.hpp"

#include <caf/all.hpp>
#include <gmock/gmock.h>
#include <memory>

namespace troupe::lab::test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

experiment asking(int number) {
  return probes([number](probe_pointer self, probe_node me) {
    if (me.id() == 1)
      self->request(me.link(2), 100ms, query{number})
        .then(
          [=](int answer) {
            me.note("got " + std::to_string(answer) + " from " + std::to_string(me.sender()));
          },
          [=](const caf::error& error) { me.note("failed: " + self->system().render(error)); });
  });
}

TEST(lab_links, deliver_only_the_inspected_fields_and_name_the_sender) {
  const auto run = run_once(probes([](probe_pointer, probe_node me) {
    if (me.id() == 3)
      me.broadcast(ping{.number = 7, .unlisted = 100});
  }));
  EXPECT_THAT(run.trace, HasSubstr("n3 -> n1 ping(number=7)"));
  EXPECT_THAT(run.times_of("state: value=7"), SizeIs(2));
  EXPECT_THAT(run.times_of("ping from 3"), SizeIs(2));
  EXPECT_EQ(run.result.messages, 2U);
}

TEST(lab_links, carry_every_value_unchanged) {
  using troupe::test::sample;
  using echo = caf::typed_actor<caf::replies_to<sample>::with<sample>>;
  experiment e{"echo"};
  e.add_nodes("n", 2, [](echo::stateful_pointer<int> self, node<echo> me) -> echo::behavior_type {
    for (std::uint64_t seed = 0; seed < 100 && me.id() == 1; ++seed)
      self->request(me.link(2), 1s, troupe::test::sample_of(seed)).then([=](const sample& x) {
        me.note(x == troupe::test::sample_of(seed) ? "intact" : "changed");
      });
    return {[](const sample& x) { return x; }};
  });
  EXPECT_THAT(run_once(e).times_of("intact"), SizeIs(100));
}

TEST(lab_links, carry_a_request_and_its_response) {
  const auto run = run_once(asking(21));
  EXPECT_THAT(run.trace, HasSubstr("n1 -> n2 query(21)"));
  EXPECT_THAT(run.trace, HasSubstr("n2 -> n1 response(42)"));
  EXPECT_THAT(run.times_of("got 42 from 2"), ElementsAre(testing::Ge(2)));
}

TEST(lab_links, return_a_delegated_response_the_way_it_came) {
  const auto run = run_once(asking(-4));
  EXPECT_THAT(run.trace, HasSubstr("n3 -> n2 response(-8)"));
  EXPECT_THAT(run.trace, HasSubstr("got -8 from 2"));
}

TEST(lab_links, let_a_request_time_out_when_its_response_is_lost) {
  auto e = asking(1);
  e.add_fault(
    {.name = "mute", .apply = [](const fault&, conditions& c) { c.link(2, 1).cut = true; }});
  const auto run = run_once(e, {{.kind = "mute", .lasts = 1s}});
  EXPECT_THAT(run.trace, HasSubstr("n2 -x n1 response(2) (partition)"));
  EXPECT_THAT(run.times_of("request_timeout"), ElementsAre(100));
}

TEST(lab_links, handle_one_response_to_a_duplicated_request) {
  auto e = asking(1);
  e.add_fault({.name = "twice",
               .apply = [](const fault&, conditions& c) { c.link(1, 2).duplicate_percent = 100; }});
  const auto run = run_once(e, {{.kind = "twice", .lasts = 1s}});
  EXPECT_THAT(run.times_of("n2 -> n1 response"), SizeIs(2));
  EXPECT_THAT(run.times_of("got 2"), SizeIs(1));
}

TEST(lab_links, do_not_report_a_crashed_receiver) {
  const auto run = run_once(asking(1), {{.at = 1ms, .kind = "crash", .nodes = {2}, .lasts = 1s}});
  EXPECT_THAT(run.trace, HasSubstr("(receiver is down)"));
  EXPECT_THAT(run.times_of("failed"), ElementsAre(100));
}

TEST(lab_links, do_not_give_a_response_to_the_restarted_requester) {
  auto e = asking(1);
  const auto run = run_once(e, {{.kind = "pause", .nodes = {2}, .lasts = 50ms},
                                {.at = 20ms, .kind = "crash", .nodes = {1}, .lasts = 1ms}});
  EXPECT_THAT(run.times_of("n2 -> n1 response"), SizeIs(2));
  EXPECT_THAT(run.times_of("got 2"), SizeIs(1));
}

/// n1 runs `leak` with the address of n2's actor and with n2's link to n3.
traced_run with_leaked_handles(std::function<void(probe_pointer, probe, probe)> leak,
                               std::vector<fault> faults = {}) {
  auto handles = std::make_shared<std::pair<caf::actor_addr, caf::actor_addr>>();
  // Weak handles must not outlive the actor system either.
  return run_once(probes([=](probe_pointer self, probe_node me) {
                    if (me.id() == 2)
                      *handles = {self->address(), me.link(3).address()};
                    if (me.id() == 1)
                      me.set_timer("leak", 10ms, [=] {
                        const auto [actor, link] = std::exchange(*handles, {});
                        leak(self, caf::actor_cast<probe>(actor), caf::actor_cast<probe>(link));
                      });
                  }),
                  std::move(faults));
}

TEST(lab_bypass, fails_a_direct_send) {
  const auto run = with_leaked_handles([](auto self, probe n2, probe) { self->send(n2, ping{}); });
  EXPECT_EQ(run.property(), "a send bypassed the simulated network");
  EXPECT_THAT(run.explanation(), HasSubstr("n1 sent a message straight to an actor of n2"));
}

TEST(lab_bypass, fails_an_anonymous_send_to_a_paused_node_with_waiting_messages) {
  const auto run = with_leaked_handles([](auto, probe n2, probe) { caf::anon_send(n2, ping{}); },
                                       {{.at = 5ms, .kind = "pause", .nodes = {2}, .lasts = 1s}});
  EXPECT_EQ(run.property(), "a send bypassed the simulated network");
}

TEST(lab_bypass, fails_a_delayed_direct_send) {
  const auto run =
    with_leaked_handles([](auto self, probe n2, probe) { self->delayed_send(n2, 30ms, ping{}); });
  EXPECT_THAT(run.times_of("violated: a send bypassed"), ElementsAre(40));
}

TEST(lab_bypass, fails_a_send_over_the_link_of_another_node) {
  const auto run =
    with_leaked_handles([](auto self, probe, probe link) { self->send(link, ping{}); });
  EXPECT_THAT(run.explanation(), HasSubstr("n1 used a link of n2"));
}

TEST(lab_links, reject_an_unknown_node) {
  const auto run = run_once(probes([](probe_pointer, probe_node me) { me.send(4, ping{}); }));
  EXPECT_THAT(run.explanation(), HasSubstr("there is no node 4; ids are 1 to 3"));
  EXPECT_THAT(run.times_of("ping"), IsEmpty());
}

TEST(lab_links, explain_a_reply_to_no_sender) {
  const auto run =
    run_once(probes([](probe_pointer, probe_node me) { me.send(me.sender(), ping{}); }));
  EXPECT_THAT(run.explanation(), HasSubstr("sender() is 0"));
}

TEST(lab_links, reject_a_broadcast_to_an_interface_that_no_node_has) {
  const auto run = run_once(probes([](probe_pointer, probe_node me) {
    me.broadcast<caf::typed_actor<caf::reacts_to<ping>>>(ping{});
  }));
  EXPECT_THAT(run.explanation(), HasSubstr("no node has the interface"));
}

} // namespace
} // namespace troupe::lab::test
