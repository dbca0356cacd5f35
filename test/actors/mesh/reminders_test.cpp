#include "test/actors/mesh/mesh_fixture.hpp"

#include <fmt/format.h>

namespace troupe::test {
namespace {

using sleeper = probe::extend<caf::reacts_to<reminder>>;

/// Takes "NAME DELAY_MS", or "cancel" for the last one. Stores each reminder that it handles under
/// woken/, except that the name "fails" first throws, and "large" first makes its commit fail.
/// The name "stuck" blocks its thread.
sleeper::behavior_type run_sleeper(sleeper::stateful_pointer<reminder> self, const ownership& owner,
                                   probe_counts* counts) {
  return {
    [=](const std::string& command) {
      auto promise = self->make_response_promise<std::string>();
      kv::txn txn;
      if (const auto blank = command.find(' '); blank != std::string::npos) {
        self->state = {command.substr(0, blank),
                       owner.now() + std::chrono::milliseconds{std::stoll(command.substr(blank))}};
        txn.then(owner.remind(self->state.name, self->state.due));
      } else {
        txn.then(owner.cancel_reminder(self->state.name, self->state.due));
      }
      owner.commit(self, txn, [=](const kv::txn_result&) mutable { promise.deliver(command); });
      return promise;
    },
    [=](const reminder& due) {
      EXPECT_GE(owner.now(), due.due);
      if (due.name.starts_with("stuck"))
        counts->wait_for_release();
      const bool is_first = ++counts->handled == 1;
      if (due.name == "poison" || (due.name == "fails" && is_first))
        throw std::runtime_error{"not now"};
      const std::string value(due.name == "large" && is_first ? 3 << 20 : 0, 'x');
      owner.commit(self, kv::txn{}.then(kv::put{"woken/" + owner.id() + ":" + due.name, value}),
                   [](const kv::txn_result&) {});
    }};
}

struct mesh_reminders : mesh_fixture {
  static sharded<sleeper> host(mesh_process& process,
                               const shard_options& options = {.shards = 4}) {
    return process.mesh.host_entities("many", options, run_sleeper, &process.counts);
  }

  bool wakes(std::int64_t count, std::size_t left = 0) {
    return eventually([&, reader = store()] {
      return reader.call(kv::range{.keys = kv::prefix("woken/"), .count_only = true}).count == count
             && keys("reminders/").size() == left;
    });
  }
};

TEST_F(mesh_reminders, start_an_entity_that_was_stopped_as_idle_and_fire_once) {
  auto& a = join("a");
  const auto entities = host(a, {.shards = 4, .idle_timeout = 2ms});
  for (const auto* id : {"x", "with/slash", "/"})
    a.ask(entities[id], "wake 200");
  a.ask(a.mesh.host_singleton("many/0", run_sleeper, &a.counts), "wake 0");
  EXPECT_TRUE(wakes(4));
  EXPECT_TRUE(store().get("woken/with/slash:wake") && store().get("woken/:wake"));
  EXPECT_EQ(a.counts.handled, 4);
}

TEST_F(mesh_reminders, outlast_their_processes_and_a_new_number_of_shards) {
  auto& a = join("a");
  const auto entities = host(a);
  for (int id = 0; id < 60; ++id)
    a.ask(entities[std::to_string(id)], "wake 500");
  processes.clear();
  host(join("b"), {.shards = 7});
  host(join("c"), {.shards = 7});
  EXPECT_TRUE(wakes(60));
}

TEST_F(mesh_reminders, repeat_until_the_handler_and_its_commit_have_succeeded) {
  int woken = 0;
  for (const auto* command : {"fails 0", "large 0"}) {
    auto& a = join("a");
    a.ask(host(a)["x"], command);
    EXPECT_TRUE(wakes(++woken));
    EXPECT_EQ(a.counts.handled, 2);
    processes.clear();
  }
}

TEST_F(mesh_reminders, that_keep_failing_delay_no_other) {
  options.window = 2;
  auto& a = join("a");
  const auto entities = host(a);
  for (int id = 0; id < 5; ++id)
    a.ask(entities[std::to_string(id)], "poison 0");
  a.ask(entities["x"], "wake 50");
  EXPECT_TRUE(wakes(1, 5));
  EXPECT_TRUE(logs("not now"));
}

TEST_F(mesh_reminders, of_a_stuck_entity_do_not_block_the_others) {
  options.window = 2;
  options.timeout = 600s;
  options.stop_timeout = 50ms;
  for (int i = 0; i < 3; ++i)
    store().put(fmt::format("mesh/reminders/4:many/000000000000001/x/stuck{}", i), "");
  auto& a = join("a");
  a.ask(host(a)["y"], "wake 0");
  EXPECT_TRUE(wakes(1, 3));
}

using waiter = caf::typed_actor<caf::reacts_to<reminder>>;

struct mesh_backlog : mesh_reminders {
  /// Stores reminders that are due.
  void store_due(int entities, int each, const std::string& name = "r") const {
    const auto writer = store();
    for (int id = 0; id < entities; ++id) {
      kv::txn all;
      for (int number = 0; number < each; ++number)
        all.then(
          kv::put{fmt::format("mesh/reminders/4:many/000000000000001/{}/{}{}", id, name, number)});
      writer.call(all);
    }
  }

  /// Hosts entities that take `delay` for a reminder without blocking, and answer by a promise.
  static void host_slow(mesh_process& process, std::chrono::milliseconds delay) {
    using sink = caf::typed_actor<caf::reacts_to<int>>;
    // Without an argument, CAF's spawn dereferences a null pointer, which UBSan reports.
    const auto silent = process.system.spawn(
      [](int) { return sink::behavior_type{[](int) { return caf::delegated<void>{}; }}; }, 0);
    const auto behavior = [=, counts = &process.counts](waiter::pointer self,
                                                        const ownership& owner) {
      return waiter::behavior_type{[=](const reminder& due) {
        ++counts->handled;
        auto done = self->make_response_promise<void>();
        const auto put = kv::put{"woken/" + owner.id() + ":" + due.name};
        const auto finish = [=](const caf::error&) mutable {
          owner.commit(self, kv::txn{}.then(put),
                       [=](const kv::txn_result&) mutable { done.deliver(caf::error{}); });
        };
        self->request(silent, delay, 0).await([] {}, finish);
        return done;
      }};
    };
    process.mesh.host_entities("many", {.shards = 8}, behavior);
  }
};

TEST_F(mesh_backlog, at_one_entity_outlasts_the_timeout_and_repeats_nothing) {
  options.timeout = 300ms;
  store_due(1, 100);
  auto& a = join("a");
  host_slow(a, 50ms);
  EXPECT_TRUE(wakes(100));
  EXPECT_EQ(a.counts.handled, 100);
}

TEST_F(mesh_backlog, of_10000_over_100_slow_entities_drains_with_few_repeats) {
  options.timeout = 2s;
  store_due(100, 100);
  auto& a = join("a");
  host_slow(a, 100ms);
  ASSERT_TRUE(eventually([&] { return a.counts.handled > 0; }));
  auto& b = join("b");
  host_slow(b, 100ms);
  for (std::size_t left = 9000; left > 0; left -= 1000)
    ASSERT_TRUE(eventually(
      [&] { return a.counts.handled + b.counts.handled > 10'000 - static_cast<int>(left); }));
  EXPECT_TRUE(wakes(10'000));
  EXPECT_LT(a.counts.handled + b.counts.handled, 10'500);
}

TEST_F(mesh_backlog, a_new_sender_repeats_few_of_those_that_the_former_one_has_sent) {
  auto& a = join("a");
  host_slow(a, 100ms);
  ASSERT_TRUE(a.becomes_ready());
  auto& b = join("b");
  host_slow(b, 100ms);
  ASSERT_TRUE(eventually([&] { return b.status().services.at(0).shards == 4; }));
  store_due(30, 10);
  ASSERT_TRUE(eventually([&] { return b.counts.handled > 0; }));
  a.leave();
  EXPECT_TRUE(wakes(300));
  EXPECT_LT(a.counts.handled + b.counts.handled, 315);
}

TEST_F(mesh_backlog, a_reminder_is_done_while_a_later_one_still_runs) {
  store_due(1, 1, "first");
  store_due(1, 1, "stuck");
  auto& a = join("a");
  host(a);
  EXPECT_TRUE(wakes(1, 1));
  EXPECT_TRUE(eventually([&] { return a.status().overdue_reminders == 1; }));
}

TEST_F(mesh_backlog, a_failing_reminder_backs_off_and_knows_its_attempt) {
  store_due(1, 1);
  auto& a = join("a");
  a.mesh.host_entities("many", {}, [](waiter::pointer self, const ownership& owner) {
    return waiter::behavior_type{[=](const reminder& due) {
      auto done = self->make_response_promise<void>();
      const auto now = std::to_string(owner.now().time_since_epoch().count());
      const auto result = due.attempt < 3 ? caf::sec::runtime_error : caf::error{};
      owner.commit(self, kv::txn{}.then(kv::put{fmt::format("woken/{}", due.attempt), now}),
                   [=](const kv::txn_result&) mutable { done.deliver(result); });
      return done;
    }};
  });
  ASSERT_TRUE(wakes(3));
  const auto time_of = [&](const char* key) { return std::stoll(store().get(key).value().value); };
  EXPECT_GE(time_of("woken/3") - time_of("woken/2"), 2000);
  EXPECT_TRUE(eventually([&] { return a.status().overdue_reminders == 0; }));
}

TEST_F(mesh_backlog, a_failing_reminder_that_is_canceled_is_forgotten) {
  store().put("mesh/reminders/4:many/000000000000001/x/poison", "");
  auto& a = join("a");
  host(a);
  ASSERT_TRUE(logs("not now"));
  EXPECT_EQ(a.status().overdue_reminders, 1U);
  store().call(kv::erase{kv::prefix("mesh/reminders/")});
  EXPECT_TRUE(eventually([&] { return a.status().overdue_reminders == 0; }));
}

TEST_F(mesh_reminders, can_be_canceled) {
  auto& a = join("a");
  const auto entity = host(a)["x"];
  a.ask(entity, "never 3600000");
  EXPECT_EQ(keys("reminders/").size(), 1U);
  a.ask(entity, "cancel");
  EXPECT_TRUE(keys("reminders/").empty());
}

TEST_F(mesh_reminders, of_a_backlog_all_fire_and_later_ones_stay) {
  const auto writer = store();
  for (int batch = 0; batch < 6; ++batch) {
    kv::txn due;
    kv::txn later;
    for (int id = batch * 100; id < (batch + 1) * 100; ++id) {
      due.then(kv::put{fmt::format("mesh/reminders/4:many/000000000000001/{}/wake", id)});
      later.then(kv::put{fmt::format("mesh/reminders/4:many/009000000000000/{}/wake", id)});
    }
    writer.call(due);
    writer.call(later);
  }
  writer.put("mesh/reminders/4:many/0000", "not a reminder");
  auto& a = join("a");
  host(a);
  ASSERT_TRUE(eventually([&] { return a.counts.handled == 600; }));
  EXPECT_TRUE(wakes(600, 601));
  EXPECT_EQ(a.counts.handled, 600);
}

TEST_F(mesh_reminders, need_a_handler_and_a_valid_name_and_time) {
  auto& a = join("a");
  EXPECT_THAT(a.failure(host(a)["x"], "a/b 0").what(), testing::HasSubstr("no slash"));
  EXPECT_THAT(a.failure(a.mesh.entities<probe>("many")["y"], "early -3000000000000").what(),
              testing::HasSubstr("before 1970"));
  const auto deaf = a.mesh.host_singleton(
    "deaf", [](probe::pointer, const ownership& owner) -> probe::behavior_type {
      return {[=](const std::string& name) { return owner.remind(name, 1s).key; }};
    });
  EXPECT_THAT(a.failure(deaf, "wake").what(), testing::HasSubstr("reacts_to<troupe::reminder>"));
}

} // namespace
} // namespace troupe::test
