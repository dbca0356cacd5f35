/// The threading rules of docs/develop/library.md, for nodes, relays, clusters and clients.

#include "actors/node/data/data_directory.hpp"
#include "actors/watch/remote_subscription.hpp"
#include "actors/watch/watcher/subscriber_set.hpp"
#include "test/actors/cluster/embedding_fixture.hpp"
#include "test/support/deadlines.hpp"

#include <caf/all.hpp>
#include <filesystem>
#include <fmt/format.h>
#include <fstream>
#include <troupe/client_actor.hpp>

namespace troupe::test {
namespace {

struct embedding : testing::Test {
  /// Returns callbacks that count events and record the end.
  watch::subscriber_callbacks counting() {
    return {.on_events = [this](const watch::watch_events& batch) { events += batch.size(); },
            .on_end = [this](const watch::cursor_end& reason) { end = reason.error; }};
  }

  error_log errors;
  gate entered, released, finished;
  std::atomic<std::size_t> events = 0;
  std::atomic<errc> end = errc::none;
};

TEST_F(embedding, lagging_follower_and_its_relay_deliver_the_writes_after_subscribe) {
  const auto members = cluster::launch(3);
  const auto leader = members->leader();
  const auto follower = (leader + 1) % 3;
  const auto front = relay::launch({.endpoints = {members->endpoints()[follower]}});
  ASSERT_TRUE(front->await_ready(test::patience()));
  members->partition({follower});
  const auto store = members->connect(leader, patient);
  put_surely(store, "earlier", "v");
  const auto direct =
    members->member(follower).subscribe(keys_from_k, 0, {[&](auto&) { entered.open(); }, {}});
  const auto relayed = front->subscribe(keys_from_k, 0, {[&](auto&) { finished.open(); }, {}});
  put_surely(store, "k", "v");
  members->heal();
  EXPECT_TRUE(entered.wait());
  EXPECT_TRUE(finished.wait());
}

TEST_F(embedding, relay_subscribes_without_an_upstream) {
  const auto members = cluster::launch(1);
  members->stop(0);
  const auto front = relay::launch({.endpoints = members->endpoints()});
  const auto kept = front->subscribe(keys_from_k, 0, counting());
  front->subscribe(keys_from_k, 0, {.on_events = [](auto&) { ADD_FAILURE(); }});
  members->restart(0);
  ASSERT_TRUE(front->await_ready(test::patience()));
  members->connect(patient).put("k", "v");
  EXPECT_TRUE(eventually([&] { return events == 1; }));
  front->shutdown(0ms);
  EXPECT_FALSE(front->subscribe(keys_from_k, 0, counting()));
}

TEST_F(embedding, blocked_subscriber_and_log_callbacks_do_not_stop_raft) {
  const auto members = cluster::launch(3);
  const auto leader = members->leader();
  const auto store = members->connect(patient);
  log_to_callback(log_level::debug, [&](auto&) { EXPECT_TRUE(released.wait()); });
  std::array<watch::subscription, 8> subscriptions;
  for (auto& each : subscriptions)
    each = members->member(leader).subscribe(keys_from_k, 0, {.on_events = [&](auto&) {
                                               ++events;
                                               EXPECT_TRUE(released.wait());
                                             }});
  put_surely(store, "k", "v");
  EXPECT_TRUE(eventually([&] { return events == subscriptions.size(); }));
  put_surely(members->connect(leader, patient), "k", "v");
  EXPECT_TRUE(eventually([&] {
    try {
      store.call(kv::move_leader{members->id((leader + 1) % 3)});
      return true;
    } catch (const kv::error&) {
      return false;
    }
  }));
  released.open();
  disable_log();
}

TEST_F(embedding, blocked_subscriber_has_a_bounded_backlog) {
  const auto members = cluster::launch(1);
  const auto store = members->connect(patient);
  auto calls = counting();
  calls.on_events = [&](const watch::watch_events& batch) {
    released.wait();
    events += batch.size();
  };
  const auto subscription = members->member(0).subscribe(keys_from_k, 0, calls);
  for (int i = 0; i < 20; ++i)
    store.put("k", std::string(200'000, 'v'));
  store.call(kv::compact{store.put("k", "v")});
  released.open();
  EXPECT_TRUE(eventually([&] { return end == errc::compacted; }));
  EXPECT_LT(events, 20U);
}

TEST_F(embedding, shared_value_counts_once_in_the_total_backlog) {
  const auto members = cluster::launch(1);
  const auto store = members->connect(patient);
  auto calls = counting();
  calls.on_events = [&](const watch::watch_events& batch) {
    released.wait();
    events += batch.size();
  };
  std::vector<watch::subscription> subscriptions(300);
  for (auto& each : subscriptions)
    each = members->member(0).subscribe(keys_from_k, 0, calls);
  auto changes = store.watch("k");
  for (const std::size_t size : {400'000U, 1U, 1U}) {
    store.put("k", std::string(size, 'v'));
    changes.next();
  }
  // A subscriber that was paused cannot resume after this.
  store.call(kv::compact{store.put("other", "v")});
  released.open();
  EXPECT_TRUE(eventually([&] { return events == 3 * subscriptions.size() || end != errc::none; }));
  EXPECT_EQ(end, errc::none);
}

// A wait of a second in each call would miss the deadline.
TEST_F(embedding, only_worker_of_a_system_starts_many_remote_subscriptions) {
  const auto members = cluster::launch({.members = 1, .configure = [](auto, node_config& config) {
                                          config.listen_subscription = {{"127.0.0.1", 0}};
                                        }});
  caf::actor_system_config config;
  watch::prepare_subscriptions(config);
  config.set("scheduler.max-threads", std::size_t{1});
  caf::actor_system system{config};
  const auto face =
    watch::connect(system, "127.0.0.1", members->member(0).subscription_addresses()[0].port);
  std::array<watch::subscription, 100> subscriptions;
  system.spawn(
    [&](caf::event_based_actor*, gate* done) {
      for (auto& each : subscriptions)
        each =
          watch::subscribe(system, face, {.key = "a"}, {.on_started = [&](auto&) { ++events; }});
      done->open();
    },
    &entered);
  EXPECT_TRUE(entered.wait());
  EXPECT_TRUE(eventually([&] { return events == subscriptions.size(); }));
}

TEST_F(embedding, subscriptions_share_threads_and_get_their_events_during_the_drain) {
  const auto threads = [] {
    return std::distance(std::filesystem::directory_iterator{"/proc/self/task"}, {});
  };
  const auto members = cluster::launch(1);
  const auto before = threads();
  std::vector<watch::subscription> subscriptions(500);
  for (auto& each : subscriptions)
    each = members->member(0).subscribe(keys_from_k, 0, counting());
  const auto without_callbacks = members->member(0).subscribe(keys_from_k, 0, {});
  members->connect(patient).put("k", "v");
  EXPECT_LT(threads(), before + 100);
  members->member(0).shutdown(60s);
  EXPECT_EQ(events, subscriptions.size());
  EXPECT_EQ(end, errc::none);
}

TEST_F(embedding, long_blocked_fleet_of_100000_subscriptions_catches_up) {
  const auto members = cluster::launch(1);
  std::vector<watch::subscription> subscriptions(100'000);
  const auto count = [&](const watch::watch_events& batch) {
    released.wait();
    events += batch.size();
  };
  for (auto& each : subscriptions)
    each = members->member(0).subscribe(keys_from_k, 0, {.on_events = count});
  const auto store = members->connect(patient);
  auto changes = store.watch("k");
  // Enough queued callbacks to exceed the node's total backlog.
  for (int i = 0; i < 7; ++i) {
    store.put("k", std::string(1000, 'v'));
    changes.next();
  }
  released.open();
  EXPECT_TRUE(eventually([&] { return events == 7 * subscriptions.size(); }));
}

TEST_F(embedding, stop_waits_for_a_callback_that_has_unsubscribed_and_calls_the_cluster) {
  const auto members = cluster::launch(1);
  auto& member = members->member(0);
  watch::subscription subscription;
  subscription =
    member.subscribe(keys_from_k, 0, {.on_events = [&](auto&) {
                       subscription = {};
                       entered.open();
                       EXPECT_TRUE(eventually([&] { return !members->is_running(0); }));
                       EXPECT_FALSE(member.await_ready(test::patience()));
                       member.shutdown(0ms);
                       finished.open();
                     }});
  members->connect(patient).put("k", "v");
  ASSERT_TRUE(entered.wait());
  members->stop(0);
  EXPECT_TRUE(finished.wait(0ms));
}

TEST_F(embedding, fatal_failure_ends_subscriptions_and_on_fatal_may_destroy_the_node) {
  const auto disk = std::make_shared<faulty_file_system>();
  std::unique_ptr<cluster> members;
  const auto on_fatal = [&](const std::string&) {
    released.wait();
    members.reset();
    throw std::runtime_error{"thrown by on_fatal"};
  };
  members = cluster::launch({.members = 1, .configure = [&](auto, node_config& config) {
                               config.files = disk;
                               config.on_fatal = on_fatal;
                             }});
  auto& member = members->member(0);
  const auto subscription = member.subscribe(keys_from_k, 0, counting());
  const auto store = members->connect(patient);
  disk->failing = true;
  EXPECT_THROW(store.put("k", "v"), kv::error);
  EXPECT_TRUE(eventually([&] { return end == errc::unhealthy; }));
  EXPECT_FALSE(member.subscribe(keys_from_k, 0, counting()));
  released.open();
  EXPECT_TRUE(errors.gets("thrown by on_fatal"));
}

TEST_F(embedding, new_source_ends_a_refusal_but_not_a_fatal_failure) {
  const auto subscribers = std::make_shared<watch::subscriber_set>();
  subscribers->refuse();
  EXPECT_FALSE(subscribers->add(keys_from_k, 0, {}));
  subscribers->attach({});
  EXPECT_TRUE(subscribers->add(keys_from_k, 0, {}));
  subscribers->fail();
  subscribers->attach({});
  EXPECT_FALSE(subscribers->add(keys_from_k, 0, {}));
}

TEST_F(embedding, rejoin_ends_subscriptions) {
  // Blocks the rejoin, whose failure would also end them.
  struct blocking_disk : faulty_file_system {
    void make_directory(const std::string& path) override {
      if (failing) {
        rejoining.open();
        unblocked.wait(120s);
      }
      faulty_file_system::make_directory(path);
    }

    gate rejoining, unblocked;
  };

  const auto disk = std::make_shared<blocking_disk>();
  std::filesystem::path data_dir;
  const auto members = cluster::launch({.members = 1, .configure = [&](auto, node_config& config) {
                                          config.files = disk;
                                          config.auto_rejoin = true;
                                          data_dir = config.data_dir;
                                        }});
  auto& member = members->member(0);
  const auto subscription = member.subscribe(keys_from_k, 0, counting());
  const auto store = members->connect(patient);
  std::ofstream{data_dir / data_directory::disowned_name} << "a test";
  disk->failing = true;
  EXPECT_THROW(store.put("k", "v"), kv::error);
  EXPECT_TRUE(disk->rejoining.wait());
  EXPECT_TRUE(eventually([&] { return end == errc::unhealthy; }));
  EXPECT_FALSE(member.subscribe(keys_from_k, 0, counting()));
  disk->unblocked.open();
}

TEST_F(embedding, failed_restart_closes_the_callbacks_without_the_lock_of_the_cluster) {
  const auto disk = std::make_shared<faulty_file_system>();
  std::unique_ptr<cluster> members;
  const auto destroy = [&](void*) {
    EXPECT_FALSE(members->is_running(0));
    finished.open();
  };
  const auto configure = [&](std::size_t, node_config& config) {
    config.files = disk;
    if (disk->failing)
      config.on_fatal = [capture = std::shared_ptr<void>{nullptr, destroy}](auto&) {};
  };
  members = cluster::launch({.members = 1, .configure = configure});
  members->stop(0);
  disk->failing = true;
  EXPECT_THROW(members->restart(0), launch_error);
  EXPECT_TRUE(finished.wait(0ms));
}

TEST_F(embedding, clients_spread_over_the_endpoints) {
  const auto members = cluster::launch(3);
  for (int i = 0; i < 60; ++i)
    put_surely(client::connect({.endpoints = members->endpoints()}), "k", "v");
  for (std::size_t i = 0; i < 3; ++i)
    EXPECT_GE(metric_of(members->member(i), R"(grpc_server_started_total{grpc_method="Put",)"
                                            R"(grpc_service="etcdserverpb.KV",grpc_type="unary"})"),
              10);
}

// Without a timeout, a destructor that waits for the cluster never returns.
TEST_F(embedding, no_destructor_waits_for_an_absent_cluster) {
  const auto members = cluster::launch(1);
  const auto front = relay::launch({.endpoints = members->endpoints()});
  const auto store = client::connect({.endpoints = members->endpoints(), .timeout = kv::forever});
  const std::array leases{store.grant(600s), store.grant(600s), store.grant(600s)};
  const auto lock = store.lock("lock", 600s);
  const auto leadership = store.campaign("election", "me", 600s);
  const auto changes = store.watch("k");
  const auto election = store.subscribe(kv::observe_election{"election"});
  const auto status = store.subscribe(kv::observe_cluster{});
  caf::actor_system_config config;
  caf::actor_system system{config};
  const caf::scoped_actor owner{system};
  owner->request(spawn_client(system, store), test::patience(), kv::grant{600s})
    .receive([](const kv::granted&) {}, [](const caf::error&) { ADD_FAILURE(); });
  members->stop(0);
}

TEST_F(embedding, writes_without_a_requester_outlive_their_actor_system) {
  const auto members = cluster::launch(1);
  members->stop(0);
  const auto store = members->connect({.timeout = kv::forever});
  {
    caf::actor_system_config config;
    caf::actor_system system{config};
    const auto handle = spawn_client(system, store);
    caf::anon_send(handle, kv::put{"anonymous", "v"});
    const caf::scoped_actor sender{system};
    sender->send(handle, kv::put{"exited", "v"});
  }
  members->restart(0);
  EXPECT_TRUE(eventually([&] { return store.get("anonymous") && store.get("exited"); }));
}

struct embedding_actor : embedding {
  /// Spawns an actor that makes `request` and has no handler for notifications.
  template <class Result, class Request>
  Result spawn_owner(const Request& request) {
    Result result;
    const auto body = [&](caf::event_based_actor* owner, const Request& wanted) -> caf::behavior {
      owner->request(handle, caf::infinite, wanted).then([&](const Result& response) {
        result = response;
        entered.open();
      });
      return {[](int) {}};
    };
    spawned = self->spawn<caf::monitored>(body, request);
    EXPECT_TRUE(entered.wait());
    return result;
  }

  kv::error exit_reason() {
    caf::error reason;
    self->receive([&](const caf::down_msg& down) { reason = down.reason; },
                  caf::after(60s) >> [] { ADD_FAILURE() << "the actor still runs"; });
    return kv::to_error(reason);
  }

  std::unique_ptr<cluster> members = cluster::launch(1);
  client store = members->connect(patient);
  caf::actor_system_config config;
  caf::actor_system system{config};
  client_actor handle = spawn_client(system, store);
  caf::scoped_actor self{system};
  caf::actor spawned;
};

TEST_F(embedding_actor, exits_if_it_ignores_a_lost_lease) {
  const auto lease = spawn_owner<kv::acquired>(kv::lock{"l", 600s}).lease;
  members->connect(patient).call(kv::release{lease});
  const auto name = fmt::format("lease {:016x}", lease.value);
  ASSERT_THAT(exit_reason().what(), testing::HasSubstr(name));
  EXPECT_TRUE(errors.gets(name));
}

TEST_F(embedding_actor, exits_if_it_ignores_the_end_of_a_subscription) {
  store.call(kv::compact{store.put("k", "v")});
  spawn_owner<kv::subscription_id>(kv::watch{"k", 1});
  EXPECT_EQ(exit_reason().code(), kv::error_code::compacted);
}

TEST_F(embedding_actor, exits_if_it_ignores_that_its_lease_ended_with_the_client_actor) {
  spawn_owner<kv::granted>(kv::grant{600s});
  self->send_exit(handle, caf::exit_reason::user_shutdown);
  EXPECT_THAT(exit_reason().what(), testing::HasSubstr("unexpected_message"));
}

} // namespace
} // namespace troupe::test
