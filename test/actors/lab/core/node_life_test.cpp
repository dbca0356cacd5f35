#include "test/actors/lab/core/probe.hpp"

#include <caf/all.hpp>
#include <gmock/gmock.h>
#include <memory>
#include <stdexcept>

namespace troupe::lab::test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

experiment on_n1(std::function<void(probe_pointer, probe_node)> start) {
  return probes([start](probe_pointer self, probe_node me) {
    if (me.id() == 1)
      start(self, me);
  });
}

TEST(lab_timers, are_replaced_canceled_and_repeated_by_name) {
  const auto run = run_once(on_n1([](probe_pointer, probe_node me) {
    me.set_timer("a", 10ms, [=] { me.note("first"); });
    me.set_timer("a", 20ms, [=] { me.note("second"); });
    me.every("b", 100ms, [=] { me.note("tick"); });
    me.set_timer("c", 350ms, [=] { me.cancel_timer("b"); });
  }));
  EXPECT_THAT(run.times_of("first"), IsEmpty());
  EXPECT_THAT(run.times_of("second"), ElementsAre(20));
  EXPECT_THAT(run.times_of("tick"), ElementsAre(100, 200, 300));
}

TEST(lab_timers, follow_a_clock_whose_rate_changes_while_they_wait) {
  auto e = on_n1([](probe_pointer self, probe_node me) {
    me.set_timer("t", 400ms, [=, start = me.now()] {
      me.note("elapsed " + std::to_string((me.now() - start) / 1ms));
    });
    self->delayed_send(me.link(1), 600ms, ping{});
    self->request(me.link(2), 800ms, query{})
      .then([](int) {}, [=](caf::error&) { me.note("timed out"); });
  });
  e.add_fault(
    {.name = "slow", .apply = [](const fault&, conditions& c) { c.node(1).clock_rate = 0.5; }});
  const auto run = run_once(
    e, {{.kind = "crash", .nodes = {2}, .lasts = 1s}, {.at = 200ms, .kind = "slow", .lasts = 1s}});
  EXPECT_THAT(run.times_of("elapsed 400"), ElementsAre(600));
  EXPECT_THAT(run.times_of("ping from 1"),
              ElementsAre(testing::AllOf(testing::Gt(1000), testing::Lt(1006))));
  EXPECT_THAT(run.times_of("timed out"), ElementsAre(1300));
}

TEST(lab_pause, holds_timers_until_the_node_resumes) {
  const auto run = run_once(on_n1([](probe_pointer, probe_node me) {
                              me.set_timer("t", 100ms, [=] { me.note("fired"); });
                            }),
                            {{.at = 50ms, .kind = "pause", .nodes = {1}, .lasts = 500ms}});
  EXPECT_THAT(run.times_of("fired"), ElementsAre(550));
}

TEST(lab_crash, loses_the_state_and_timers_and_starts_the_behavior_again) {
  const auto run = run_once(on_n1([](probe_pointer self, probe_node me) {
                              me.note("starts with " + std::to_string(self->state.value++));
                              me.set_timer("t", 100ms, [=] { me.note("fired"); });
                              self->delayed_send(me.link(2), 100ms, ping{});
                            }),
                            {{.at = 50ms, .kind = "crash", .nodes = {1}, .lasts = 10ms}});
  EXPECT_THAT(run.times_of("starts with 0"), ElementsAre(0, 60));
  EXPECT_THAT(run.times_of("fired"), ElementsAre(160));
  EXPECT_THAT(run.times_of("ping from 1"), SizeIs(1));
}

TEST(lab_crash, ends_child_actors_even_if_they_await_a_response) {
  const auto token = std::make_shared<int>();
  const std::weak_ptr<int> observed = token;
  auto e = on_n1([observed](probe_pointer self, probe_node me) {
    self->spawn(
      [me](caf::event_based_actor* child, std::shared_ptr<int> held) {
        child->request(me.link(2), caf::infinite, query{})
          .await([held, keep = caf::actor{child}](int) {});
      },
      observed.lock());
  });
  e.sometimes("held", [observed](const world&) { return observed.use_count() > 1; });
  e.always("released",
           [observed](const world& w) { return w.now() < 50ms || observed.use_count() == 1; });
  const auto run =
    run_once(e, {{.kind = "crash", .nodes = {2}, .lasts = fault::forever},
                 {.at = 50ms, .kind = "crash", .nodes = {1}, .lasts = fault::forever}});
  EXPECT_EQ(run.property(), "");
  EXPECT_THAT(run.result.reached, ElementsAre(true));
}

TEST(lab_crash, does_not_start_a_child_that_was_spawned_just_before) {
  int children_started = 0;
  const auto e = on_n1([&](probe_pointer self, probe_node me) {
    self->spawn([&children_started] { ++children_started; });
    me.disk().save("value", 1);
    me.disk().sync();
  });
  const auto run = run_once(e, {{.kind = "torn_write", .nodes = {1}, .lasts = 1s}});
  EXPECT_THAT(run.times_of("crashed during a disk write"), ElementsAre(0));
  EXPECT_EQ(children_started, 1) << "only after the restart";
}

TEST(lab_child_actors, get_the_sender_of_their_own_message) {
  const auto run = run_once(on_n1([](probe_pointer self, probe_node me) {
    self->spawn([me](caf::event_based_actor* child) {
      child->request(me.link(3), 1s, query{}).then([me](int) {
        me.note("response from " + std::to_string(me.sender()));
      });
    });
  }));
  EXPECT_THAT(run.trace, HasSubstr("response from 3"));
}

TEST(lab_child_actors, run_their_own_timers_until_they_quit) {
  const auto run = run_once(on_n1([](probe_pointer self, probe_node me) {
    self->spawn([me](caf::stateful_actor<probe_state>* child) {
      me.every("t", 100ms, [=] {
        me.note("tick");
        if (++child->state.value == 3)
          child->quit();
      });
    });
  }));
  EXPECT_THAT(run.times_of("tick"), ElementsAre(100, 200, 300));
}

TEST(lab_timers, do_not_keep_an_actor_alive_that_has_quit) {
  const auto run = run_once(on_n1([](probe_pointer self, probe_node me) {
    me.set_timer("quit", 10ms, [=] {
      self->quit();
      me.every("t", 100ms, [=] { me.note("tick"); });
    });
  }));
  EXPECT_THAT(run.times_of("n1 state: ended"), ElementsAre(10));
  EXPECT_THAT(run.times_of("tick"), IsEmpty());
}

TEST(lab_errors, a_child_that_ends_with_an_error_fails_the_run) {
  const auto e = on_n1([](probe_pointer self, probe_node me) {
    self->spawn([me](caf::event_based_actor* child) {
      child->request(me.link(2), 10ms, query{}).then([](int) {});
    });
  });
  const auto run = run_once(e, {{.kind = "crash", .nodes = {2}, .lasts = 1s}});
  EXPECT_THAT(run.explanation(), HasSubstr("give every request an error handler"));
}

TEST(lab_errors, an_actor_with_a_thread_fails_the_run_even_if_it_never_ends) {
  const auto detached = run_once(on_n1([](probe_pointer self, probe_node) {
    self->spawn<caf::detached>([](caf::event_based_actor* child) -> caf::behavior {
      return {[keep = caf::actor{child}](int) {}};
    });
  }));
  EXPECT_THAT(detached.explanation(), HasSubstr("n1 spawned a detached or blocking actor"));
  const auto blocking = run_once(on_n1([](probe_pointer self, probe_node) {
    self->spawn([](caf::blocking_actor* child) { child->receive([](int) {}); });
  }));
  EXPECT_EQ(blocking.explanation(), detached.explanation());
}

TEST(lab_errors, a_blocking_request_fails_the_run) {
  const auto run = run_once(on_n1([](probe_pointer self, probe_node me) {
    const caf::scoped_actor caller{self->system()};
    caller->request(me.link(2), 10ms, query{}).receive([](int) {}, [](const caf::error&) {});
  }));
  EXPECT_THAT(run.explanation(), HasSubstr("would block the node"));
}

TEST(lab_errors, a_message_without_a_handler_fails_the_run) {
  const auto run = run_once(on_n1([](probe_pointer self, probe_node) {
    caf::anon_send(caf::actor_cast<caf::actor>(self), probe_state{7});
  }));
  EXPECT_EQ(run.explanation(), "n1: its interface has no handler for probe_state(value=7)");
}

TEST(lab_errors, an_exception_fails_the_run) {
  const auto run = run_once(on_n1([](probe_pointer, probe_node me) {
    me.set_timer("t", 5ms, [] { throw std::runtime_error{"two\nlines"}; });
  }));
  EXPECT_EQ(run.property(), "error in a node");
  EXPECT_EQ(run.explanation(), "n1: unhandled exception: two\nlines");
}

TEST(lab_errors, a_request_without_an_error_handler_fails_the_run) {
  const auto run = run_once(on_n1([](probe_pointer self, probe_node me) {
                              self->request(me.link(2), 10ms, query{}).then([](int) {});
                            }),
                            {{.kind = "crash", .nodes = {2}, .lasts = 1s}});
  EXPECT_THAT(run.explanation(), HasSubstr("give every request an error handler"));
}

TEST(lab_errors, an_endless_loop_of_timers_fails_the_run) {
  const auto run = run_once(on_n1([](probe_pointer, probe_node me) {
    me.every("t", 1ns, [=] {
      for (int i = 0; i < 100; ++i)
        me.send(2, ping{});
    });
  }));
  EXPECT_EQ(run.property(), "message storm");
}

TEST(lab_trace, keeps_a_note_on_one_line) {
  const auto run = run_once(on_n1([](probe_pointer, probe_node me) { me.note("a\nb\x1b"); }));
  EXPECT_THAT(run.trace, HasSubstr("n1: a\\x0ab\\x1b\n"));
}

TEST(lab_trace, depends_on_the_seed_alone) {
  const auto e = probes([](probe_pointer, probe_node me) {
    me.every("t", me.random(50ms, 90ms), [=] { me.broadcast(ping{me.random(1, 1000)}); });
  });
  const auto first = run_once(e, {}, 5);
  EXPECT_EQ(first.trace, run_once(e, {}, 5).trace);
  EXPECT_NE(first.trace, run_once(e, {}, 6).trace);
  sim::trace untraced;
  EXPECT_EQ(detail::simulate(e.definition(), {.seed = 5}, untraced).hash, first.result.hash);
}

} // namespace
} // namespace troupe::lab::test
