#include <array>
#include <gmock/gmock.h>
#include <sstream>
#include <troupe/lab.hpp>

namespace troupe::lab::exhaustive_test {
namespace {

using namespace std::chrono_literals;
using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

constexpr auto any = search_bounds::any;

struct cell {
  int value = 0;
  auto operator<=>(const cell&) const = default;
  TROUPE_LAB_FIELDS(cell, value);
};

using peer = caf::typed_actor<caf::reacts_to<int>, caf::replies_to<cell>::with<cell>>;
using self_type = peer::stateful_pointer<cell>;
using me_type = node<peer>;
using start_function = std::function<void(self_type, me_type)>;
using receive_function = std::function<void(int& value, me_type, int received)>;

/// Two nodes, of which n1 runs `start`. No value may become 99. Each actor has its own `receive`.
experiment make_peers(start_function start, receive_function receive = {},
                      node_options options = {}) {
  experiment result{"peers"};
  const auto behavior = [=](self_type self, me_type me) -> peer::behavior_type {
    if (me.id() == 1)
      start(self, me);
    return {[=](int received) { receive(self->state.value, me, received); },
            [](cell request) { return request; }};
  };
  result.add_nodes("n", 2, behavior, options);
  result.always("never 99", [](const world& w) { return w.count(&cell::value, 99) == 0; });
  return result;
}

report explore(const experiment& tested, search_bounds bounds = {.crashes = 0}) {
  return tested.run({.exhaustive = bounds});
}

std::vector<std::string> steps_of(const report& result) {
  return result.failure ? result.failure->steps : std::vector<std::string>{};
}

std::string text_of(const report& result) {
  return (std::ostringstream{} << result).str();
}

void send_1_and_2(self_type /*self*/, me_type me) {
  me.send(2, 1);
  me.send(2, 2);
}

/// At each tick, n1 sends 1 or 2. A node stores what it receives, and returns one less down to 1.
experiment make_countdown() {
  auto result = make_peers(
    [](self_type, me_type me) { me.every("tick", 1s, [me] { me.send(2, me.random(1, 2)); }); },
    [](int& value, me_type me, int received) {
      value = received;
      if (received > 1)
        me.send(me.sender(), received - 1);
    });
  result.merge_equal_states<cell>();
  return result;
}

/// The same protocol without actors or any code of the lab.
struct countdown_model {
  unsigned timers, crashes, losses, duplicates, reorderings;
  /// -1: down.
  std::array<int, 2> values = {};
  std::array<std::vector<int>, 2> inboxes = {};
  auto operator<=>(const countdown_model&) const = default;
};

void enumerate(countdown_model from, std::set<countdown_model>& seen) {
  if (from.reorderings == any)
    std::ranges::sort(from.inboxes[1]);
  if (!seen.insert(from).second)
    return;
  const auto spend = [](unsigned& left) {
    return left == any || std::exchange(left, left - 1) > 0;
  };
  if (auto* down = std::ranges::find(from.values, -1); down != from.values.end()) {
    *down = 0;
    return enumerate(from, seen);
  }
  for (const int sent : {1, 2})
    if (auto next = from; spend(next.timers)) {
      next.inboxes[1].push_back(sent);
      enumerate(next, seen);
    }
  for (const int id : {0, 1}) {
    if (auto next = from; spend(next.crashes)) {
      next.values[id] = -1;
      enumerate(next, seen);
    }
    if (auto next = from; !from.inboxes[id].empty() && spend(next.losses)) {
      next.inboxes[id].erase(next.inboxes[id].begin());
      enumerate(next, seen);
    }
    for (int i = 0; i < std::ssize(from.inboxes[id]); ++i)
      for (const bool stays : {false, true}) {
        auto next = from;
        if ((i > 0 && !spend(next.reorderings)) || (stays && !spend(next.duplicates)))
          continue;
        next.values[id] = from.inboxes[id][i];
        if (next.values[id] == 2)
          next.inboxes[1 - id].push_back(1);
        if (!stays)
          next.inboxes[id].erase(next.inboxes[id].begin() + i);
        enumerate(next, seen);
      }
  }
}

TEST(lab_exhaustive, counts_the_states_of_an_independent_enumeration) {
  for (const auto& bounds : std::vector<search_bounds>{{3, 0},
                                                       {3, 2},
                                                       {3, 0, 2},
                                                       {3, 0, 0, 2},
                                                       {4, 0, 0, 0, 1},
                                                       {4, 1, 1, 1, 1},
                                                       {4, any, any, 1, any}}) {
    std::set<countdown_model> seen;
    enumerate({bounds.timers, bounds.crashes, bounds.losses, bounds.duplicates, bounds.reorderings},
              seen);
    const auto result = explore(make_countdown(), bounds);
    EXPECT_TRUE(result.passed()) << result;
    // The search also has a state before the start of each node.
    EXPECT_EQ(result.coverage->states, seen.size() + 2) << result;
  }
}

TEST(lab_exhaustive, finds_a_network_fault_only_within_its_bound) {
  const auto tested = make_peers(send_1_and_2, [](int& value, me_type, int received) {
    value = received == value + 1 ? received : 99;
  });
  EXPECT_TRUE(explore(tested).passed());
  EXPECT_THAT(steps_of(explore(tested, {.crashes = 0, .losses = 1})),
              ElementsAre("n1 starts", "n2 starts", "n1 -x n2 message(1)", "n1 -> n2 message(2)"));
  EXPECT_TRUE(explore(tested, {.crashes = 0, .losses = 1, .depth = 3}).passed());
  EXPECT_TRUE(explore(tested, {.crashes = 0, .losses = 1, .depth = 4}).failure);
  EXPECT_EQ(steps_of(explore(tested, {.crashes = 0, .duplicates = 1})).size(), 4U);
  for (const auto reorderings : {1U, any})
    EXPECT_EQ(explore(tested, {.reorderings = reorderings}).failure.value().replay,
              R"(run({.schedule = "n1 start; n2 start; n2 receive from=n1 index=1"}))");
}

TEST(lab_exhaustive, only_a_crash_loses_a_message_of_a_node_to_itself) {
  const auto tested = make_peers(
    [](self_type, me_type me) {
      me.send(1, 1);
      me.send(1, 2);
    },
    [](int& value, me_type me, int received) {
      value = received == 2 && !me.disk().load<int>("last") ? 99 : 0;
      me.disk().save("last", received);
      me.disk().sync();
    });
  EXPECT_TRUE(explore(tested, {.crashes = 0, .losses = 1}).passed());
  EXPECT_TRUE(explore(tested, {.crashes = 1}).passed());
  EXPECT_THAT(steps_of(explore(tested, {.crashes = 1, .losses = 1})),
              Contains("n1 -x n1 message(1)"));
}

TEST(lab_exhaustive, distinguishes_synced_and_unsynced_writes_and_spares_reliable_nodes) {
  const auto start = [](self_type self, me_type me) {
    self->state.value = me.disk().load<int>("value").value_or(0);
    me.every("save", 1s, [me] { me.disk().save("value", 99); });
    me.every("sync", 1s, [me] { me.disk().sync(); });
  };
  auto tested = make_peers(start);
  tested.merge_equal_states<cell>();
  EXPECT_THAT(steps_of(explore(tested, {})),
              ElementsAre("n1 starts", "n2 starts", "n1 timer: save", "n1 timer: sync",
                          "n1 crashes", "n1 starts"));
  EXPECT_TRUE(explore(make_peers(start, {}, {.reliable = true}), {}).passed());
}

TEST(lab_exhaustive, covers_state_in_captures_and_detects_a_wrong_merge) {
  auto tested = make_peers(
    send_1_and_2, [count = 0](int& value, me_type, int) mutable { value = ++count == 2 ? 99 : 0; });
  EXPECT_EQ(steps_of(explore(tested)).size(), 4U);
  tested.merge_equal_states<cell>();
  const auto merged = explore(tested);
  EXPECT_FALSE(merged.passed());
  EXPECT_THAT(merged.coverage->incomplete, HasSubstr("n2 behaves differently in equal states"));
}

TEST(lab_exhaustive, detects_a_wrong_merge_that_shows_only_after_several_steps) {
  auto tested = make_peers(
    [](self_type, me_type me) {
      for (int i = 0; i < 5; ++i)
        me.send(2, 1);
    },
    [count = 0](int& value, me_type, int) mutable { value = ++count == 5 ? 99 : 0; });
  tested.merge_equal_states<cell>();
  EXPECT_THAT(explore(tested).coverage->incomplete, HasSubstr("n2 behaves differently"));
}

TEST(lab_exhaustive, detects_a_wrong_merge_that_shows_only_as_a_delayed_message) {
  auto tested = make_peers(
    [](self_type, me_type me) {
      me.send(2, 1);
      me.send(2, 1);
    },
    [count = 0](int& value, me_type me, int received) mutable {
      value = received == 99 ? 99 : 0;
      if (++count == 2)
        caf::delayed_anon_send(me.link(2), 1s, 99);
    });
  tested.merge_equal_states<cell>();
  EXPECT_THAT(explore(tested).coverage->incomplete, HasSubstr("n2 behaves differently"));
}

struct partly_compared {
  int count = 0;
  bool operator<(const partly_compared& /*other*/) const {
    return false;
  }
  TROUPE_LAB_FIELDS(partly_compared, count);
};

TEST(lab_exhaustive, detects_a_listed_field_that_the_comparison_ignores) {
  using ticker = caf::typed_actor<caf::reacts_to<int>>;
  // Without the timer, the two states are not merged, but would share one copy.
  for (const bool ticks : {true, false}) {
    experiment tested{"ticker"};
    tested.add_nodes("n", 1,
                     [=](ticker::stateful_pointer<partly_compared> self,
                         node<ticker> me) -> ticker::behavior_type {
                       if (ticks || me.random(0, 1) == 0)
                         me.every("tick", 1s, [=] { self->state.count += ticks ? 1 : 0; });
                       else
                         self->state.count = 1;
                       return {[](int) {}};
                     });
    tested.merge_equal_states<partly_compared>();
    EXPECT_THAT(explore(tested).coverage->incomplete, HasSubstr("operator< (one is count=1)"));
  }
}

TEST(lab_exhaustive, judges_eventually_when_nothing_is_left_to_do) {
  auto tested =
    make_peers(send_1_and_2, [](int& value, me_type, int received) { value += received; });
  tested.eventually("adds up", [](const world& w) { return w.count(&cell::value, 3) == 1; });
  const auto passed = explore(tested);
  EXPECT_TRUE(passed.passed()) << passed;
  const auto lossy = explore(tested, {.crashes = 0, .losses = 1});
  EXPECT_THAT(text_of(lossy), HasSubstr("FAILED peers: \"adds up\" after 4 steps"));
  const auto* const schedule = "n1 start; n2 start; n2 lose from=n1; n2 receive from=n1";
  EXPECT_TRUE(tested.run({.schedule = schedule}).failure);
  EXPECT_TRUE(tested.run({.schedule = schedule, .safety_only = true}).passed());
}

TEST(lab_exhaustive, is_incomplete_if_it_cannot_judge_a_property) {
  const auto never = [](const world&) { return false; };
  const std::map<std::string, std::function<void(experiment&)>> properties{
    {"settles", [&](experiment& e) { e.eventually("settles", never); }},
    {"commits", [&](experiment& e) { e.sometimes("commits", never); }},
    {"final",
     [](experiment& e) { e.check_history("final", [](const history&) { return std::nullopt; }); }}};
  for (const auto& [name, add] : properties) {
    auto tested = make_countdown();
    add(tested);
    EXPECT_THAT(explore(tested).coverage->incomplete, HasSubstr(name));
    EXPECT_TRUE(tested.run({.exhaustive = search_bounds{}, .safety_only = true}).passed());
  }
}

TEST(lab_exhaustive, is_incomplete_if_a_node_reads_its_clock) {
  auto tested = make_peers([](self_type self, me_type me) {
    me.set_timer("check", 1s,
                 [=, start = me.now()] { self->state.value = me.now() - start >= 1s ? 99 : 0; });
  });
  tested.eventually("waits", [](const world& w) { return w.count(&cell::value, 0) == 1; });
  EXPECT_THAT(explore(tested).coverage->incomplete, HasSubstr("n1 reads its clock"));
}

TEST(lab_exhaustive, is_incomplete_if_a_property_reads_the_time) {
  auto tested = make_countdown();
  tested.always("is early", [](const world& w) { return w.now() < 3s; });
  EXPECT_THAT(explore(tested).coverage->incomplete, HasSubstr("a property reads the time"));
}

TEST(lab_exhaustive, does_not_merge_nodes_with_pending_requests) {
  auto tested = make_peers([](self_type self, me_type me) {
    const int hidden = me.random(97, 100);
    self->request(me.link(2), 1s, cell{})
      .then([](cell) {}, [=](const caf::error&) { self->state.value = hidden; });
  });
  tested.merge_equal_states<cell>();
  EXPECT_THAT(steps_of(explore(tested)),
              ElementsAre("n1 starts", "n2 starts", "n1 timer: (timeout)"));
  EXPECT_TRUE(explore(tested, {.timers = 0}).passed());
}

TEST(lab_exhaustive, does_not_fire_canceled_timers) {
  const auto tested = make_peers([](self_type, me_type me) {
    me.set_timer("canceled", 1s, [] {});
    me.cancel_timer("canceled");
  });
  EXPECT_EQ(explore(tested).coverage->states, 3U);
}

TEST(lab_exhaustive, checks_a_memory_on_every_path) {
  auto tested = make_peers([](self_type self, me_type me) {
    me.set_timer("next", 1s, [=] {
      self->state.value = me.random(1, 2);
      me.set_timer("next", 1s, [=] { self->state.value = 3; });
    });
  });
  tested.merge_equal_states<cell>();
  // The first path to the value 3 is the one through 1.
  tested.always("no 3 after 2", 0, [](int& last, const world& w) {
    const int value = w.states<cell>().front().state.value;
    return std::exchange(last, value) != 2 || value != 3;
  });
  EXPECT_EQ(steps_of(explore(tested)).size(), 4U);
}

TEST(lab_exhaustive, gives_a_mutable_property_the_states_of_one_run) {
  auto tested = make_countdown();
  tested.always("short", [calls = 0](const world&) mutable { return ++calls < 5; });
  EXPECT_EQ(steps_of(explore(tested)).size(), 6U);
}

TEST(lab_exhaustive, does_not_pass_a_mutable_property) {
  auto tested = make_countdown();
  tested.always("remembers", [calls = 0](const world&) mutable { return ++calls > 0; });
  const auto result = explore(tested);
  EXPECT_FALSE(result.passed());
  EXPECT_THAT(result.coverage->incomplete, HasSubstr("use always(name, memory, function)"));
}

TEST(lab_exhaustive, checks_linearizability) {
  using model = register_model;
  auto tested = make_peers([](self_type, me_type me) {
    me.set_timer("read", 1s, [me] { me.invoke<model>(model::read()).complete(0); });
    me.set_timer("write", 1s, [me] { me.invoke<model>(model::write(1)).complete(model::ok); });
  });
  tested.merge_equal_states<cell>();
  tested.linearizable<model>("register");
  EXPECT_THAT(steps_of(explore(tested)),
              ElementsAre("n1 starts", "n2 starts", "n1 timer: write", "n1 timer: read"));
}

TEST(lab_exhaustive, lists_what_it_does_not_cover) {
  auto tested = make_peers(
    [](self_type self, me_type me) {
      self->send(self, me.random(1, 1000));
      self->send(self, 0);
      me.generator().discard(1);
    },
    [](int&, me_type, int) {});
  tested.eventually("settles", [](const world&) { return false; });
  tested.sometimes("impossible", [](const world&) { return false; });
  tested.check_history("final", [](const history&) { return history_violation{}; });
  tested.add_fault({.name = "flood", .apply = [](const fault&, conditions&) {}});
  const auto result = tested.run({.exhaustive = search_bounds{}, .safety_only = true});
  EXPECT_TRUE(result.passed()) << result;
  EXPECT_THAT(text_of(result), HasSubstr("did NOT reach \"impossible\""));
  for (const char* gap :
       {"settles", "final", "flood", "generator", "random range", "within a node"})
    EXPECT_THAT(result.coverage->not_covered, Contains(HasSubstr(gap)));
}

TEST(lab_exhaustive, does_not_pass_when_a_limit_ends_it) {
  for (const auto& result :
       {explore(make_countdown(), {.states = 10}),
        make_countdown().run({.time = 1ms, .exhaustive = search_bounds{.timers = any}})}) {
    EXPECT_FALSE(result.passed());
    EXPECT_THAT(text_of(result), StartsWith("INCOMPLETE"));
  }
}

TEST(lab_exhaustive, reports_errors_in_nodes) {
  const auto throws =
    make_peers(send_1_and_2, [](int&, me_type, int) { throw std::runtime_error{"broken"}; });
  EXPECT_THAT(text_of(explore(throws)), HasSubstr("n2: unhandled exception: broken"));
  self_type actor = nullptr;
  const auto loops = make_peers(
    [&](self_type self, me_type) {
      actor = self;
      self->send(self, 0);
    },
    [&](int&, me_type, int) { actor->send(actor, 0); });
  EXPECT_THAT(text_of(explore(loops)), HasSubstr("without end"));
}

TEST(lab_exhaustive, has_no_verdict_if_a_replay_differs) {
  int calls = 0;
  const auto sends = make_peers([&](self_type, me_type me) { me.send(2, ++calls); });
  EXPECT_THAT(explore(sends).coverage->incomplete, HasSubstr("n1 is not deterministic"));
  auto fails_once = make_countdown();
  fails_once.always("flaky", [&](const world&) { return std::exchange(calls, 0) == 0; });
  const auto result = explore(fails_once);
  EXPECT_FALSE(result.failure);
  EXPECT_THAT(result.coverage->incomplete, HasSubstr("a replay did not confirm"));
}

} // namespace
} // namespace troupe::lab::exhaustive_test
