/// The threading rules of docs/develop/library.md, for each kind of subscription with callbacks.

#include "actors/watch/remote_subscription.hpp"
#include "test/actors/cluster/embedding_fixture.hpp"
#include "test/support/deadlines.hpp"

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <caf/event_based_actor.hpp>

namespace troupe::test {
namespace {

/// The parameter is "node", "relay" or "remote".
struct embedding_subscription : testing::TestWithParam<std::string> {
  struct host_config : caf::actor_system_config {
    host_config() {
      watch::prepare_subscriptions(*this);
      set("scheduler.policy", caf::atom("sharing"));
    }
  };

  embedding_subscription() {
    if (GetParam() == "relay") {
      front = relay::launch({.endpoints = members->endpoints()});
      EXPECT_TRUE(front->await_ready(test::patience()));
      store = client::connect({.endpoints = front->endpoints(), .timeout = 60s});
    } else if (GetParam() == "remote") {
      face =
        watch::connect(system, "127.0.0.1", members->member(0).subscription_addresses()[0].port);
    }
  }

  /// Subscribes from now on. `on_event` gets the revision of each event.
  watch::subscription
  subscribe(std::function<void(std::int64_t)> on_event, std::function<void()> on_end = [] {}) {
    if (face)
      return watch::subscribe(system, face, {.key = "k"},
                              {.on_changes =
                                 [on_event](const changes_v1& changes) {
                                   for (const auto& event : changes.events)
                                     on_event(event.kv.mod_revision);
                                 },
                               .on_lost = [on_end](const lost_v1&) { on_end(); }});
    const watch::subscriber_callbacks calls{
      .on_events =
        [on_event](const watch::watch_events& events) {
          for (std::size_t i = 0; i < events.size(); ++i)
            on_event(events[i].change.at.main);
        },
      .on_end = [on_end](const watch::cursor_end&) { on_end(); }};
    return front ? front->subscribe(keys_from_k, 0, calls)
                 : members->member(0).subscribe(keys_from_k, 0, calls);
  }

  /// Writes, and waits until a new subscription gets that as its first event.
  void put_and_receive() {
    gate received;
    std::int64_t first = 0;
    const auto subscription = subscribe([&](std::int64_t revision) {
      first = first == 0 ? revision : first;
      received.open();
    });
    const auto written = store.put("k", "v");
    ASSERT_TRUE(received.wait());
    ASSERT_EQ(first, written);
  }

  error_log errors;
  gate entered, released, finished;
  std::atomic<int> calls_made = 0;
  std::unique_ptr<cluster> members =
    cluster::launch({.members = 1, .configure = [](auto, node_config& config) {
                       config.threads.scheduler_workers = 1;
                       config.listen_subscription = {{"127.0.0.1", 0}};
                     }});
  client store = members->connect(patient);
  std::unique_ptr<relay> front;
  host_config system_config;
  caf::actor_system system{system_config};
  watch::subscription_face face;
};

INSTANTIATE_TEST_SUITE_P(of, embedding_subscription, testing::Values("node", "relay", "remote"),
                         [](const auto& kind) { return kind.param; });

TEST_P(embedding_subscription, starts_with_the_write_that_follows_subscribe) {
  for (int round = 0; round < 200; ++round)
    ASSERT_NO_FATAL_FAILURE(put_and_receive()) << "round " << round;
}

TEST_P(embedding_subscription, destructor_waits_for_the_callback_and_destroys_its_captures) {
  const auto captured = std::make_shared<int>();
  auto subscription = subscribe([this, captured](auto) {
    ++calls_made;
    entered.open();
    EXPECT_FALSE(released.wait(30ms));
    finished.open();
  });
  store.put("k", "v");
  ASSERT_TRUE(entered.wait());
  watch::subscription empty;
  subscription = std::move(empty);
  released.open();
  EXPECT_TRUE(finished.wait(0ms));
  EXPECT_EQ(captured.use_count(), 1);
  put_and_receive();
  EXPECT_EQ(calls_made, 1);
}

TEST_P(embedding_subscription, two_running_callbacks_destroy_each_other) {
  std::array<watch::subscription, 2> pair;
  const auto destroyed = std::make_shared<std::atomic<int>>();
  for (std::size_t i = 0; i < 2; ++i)
    pair[i] = subscribe([&, i, destroyed](auto) {
      if (++calls_made == 2)
        entered.open();
      released.wait();
      pair[1 - i] = {};
      ++*destroyed;
      EXPECT_TRUE(eventually([&] { return *destroyed == 2; }));
    });
  store.put("k", "v");
  EXPECT_TRUE(entered.wait());
  put_and_receive();
  released.open();
  EXPECT_TRUE(eventually([&] { return *destroyed == 2 && destroyed.use_count() == 1; }));
  EXPECT_EQ(calls_made, 2);
}

TEST_P(embedding_subscription, exception_reaches_the_log_and_the_last_callback) {
  const auto subscription = subscribe(
    [&](auto) {
      ++calls_made;
      throw std::runtime_error{"bad setting"};
    },
    [&] {
      ASSERT_TRUE(std::current_exception());
      EXPECT_THROW(std::rethrow_exception(std::current_exception()), std::runtime_error);
      finished.open();
      throw std::runtime_error{"bad ending"};
    });
  store.put("k", "v");
  ASSERT_TRUE(finished.wait());
  EXPECT_TRUE(errors.gets("bad setting"));
  EXPECT_TRUE(errors.gets("bad ending"));
  put_and_receive();
  EXPECT_EQ(calls_made, 1);
}

TEST_P(embedding_subscription, blocked_callback_delays_nothing_else_and_loses_no_event) {
  std::atomic<std::int64_t> last = 1;
  const auto subscription = subscribe([&](std::int64_t revision) {
    EXPECT_TRUE(released.wait());
    EXPECT_EQ(revision, ++last);
  });
  for (int i = 0; i < 20; ++i)
    store.put("k", std::string(200'000, 'v'));
  put_and_receive();
  released.open();
  const auto written = store.put("k", "v");
  EXPECT_TRUE(eventually([&] { return last == written; }));
}

TEST_P(embedding_subscription, starts_from_an_actor_and_from_a_callback) {
  watch::subscription outer, inner;
  const auto replace_itself = [&](auto) {
    outer = {};
    inner = subscribe([&](auto) { released.open(); });
    store.put("k", "from the callback");
    finished.open();
  };
  system.spawn(
    [&](caf::event_based_actor*, gate* done) {
      outer = subscribe(replace_itself);
      done->open();
    },
    &entered);
  ASSERT_TRUE(entered.wait());
  store.put("k", "v");
  EXPECT_TRUE(finished.wait());
  EXPECT_TRUE(released.wait());
}

TEST_P(embedding_subscription, outlives_the_source_that_its_callback_destroys) {
  const auto subscription = subscribe([&](auto) {
    released.wait();
    front.reset();
    members.reset();
    finished.open();
  });
  store.put("k", "v");
  released.open();
  EXPECT_TRUE(finished.wait());
}

} // namespace
} // namespace troupe::test
