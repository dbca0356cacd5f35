#include "test/actors/mesh/mesh_fixture.hpp"

#include <set>

namespace troupe::test {
namespace {

using mesh_singletons = mesh_fixture;

TEST_F(mesh_singletons, a_clean_stop_hands_over_and_loses_no_request) {
  auto& a = join("a");
  const auto token = std::stoll(a.ask(a.host_singleton(), "token"));
  auto& b = join("b");
  const auto proxy = b.host_singleton();
  EXPECT_EQ(b.ask(proxy, "where"), "a");
  EXPECT_EQ(b.counts.started, 0);
  a.mesh = {};
  int requests = 3;
  while (b.ask(proxy, "where") == "a")
    ++requests;
  EXPECT_EQ(a.counts.running, 0);
  EXPECT_EQ(a.counts.handled + b.counts.handled, requests);
  EXPECT_GT(std::stoll(b.ask(proxy, "token")), token);
}

TEST_F(mesh_singletons, a_request_that_outlasts_the_stop_is_not_sent_again) {
  options.stop_timeout = 50ms;
  auto& a = join("a");
  a.ask(a.host_singleton(), "where");
  auto& b = join("b");
  const auto proxy = b.host_singleton();
  auto pending = b.begin(proxy, "hold");
  ASSERT_TRUE(eventually([&] { return a.counts.handled == 2; }));
  a.leave();
  EXPECT_THAT(error_of([&] { b.await(pending); }), fails_as(lock_lost, unknown, "stop_timeout"));
  EXPECT_EQ(b.ask(proxy, "where"), "b");
  EXPECT_EQ(b.counts.handled, 1);
}

TEST_F(mesh_singletons, stops_without_the_store_even_in_a_commit_and_resumes_with_it) {
  options.ttl = 10s;
  auto& a = join("a");
  const auto proxy = a.host_singleton();
  a.ask(proxy, "where");
  members->stop(0);
  EXPECT_THAT(a.failure(proxy, "write"), fails_as(lock_lost, unknown));
  EXPECT_TRUE(eventually([&] { return a.counts.running == 0; }));
  members->restart(0);
  EXPECT_EQ(a.ask(proxy, "write"), "1");
}

TEST_F(mesh_singletons, restarts_with_a_new_token_after_it_quits_or_its_keys_are_deleted) {
  auto& a = join("a");
  const auto proxy = a.host_singleton();
  std::set tokens{a.ask(proxy, "token")};
  a.failure(proxy, "quit");
  ASSERT_TRUE(eventually([&] { return a.counts.started == 2; }));
  tokens.insert(a.ask(proxy, "token"));
  store().erase(kv::prefix("mesh/"));
  ASSERT_TRUE(eventually([&] { return a.counts.started == 3; }));
  tokens.insert(a.ask(proxy, "token"));
  EXPECT_EQ(tokens.size(), 3U);
  EXPECT_EQ(a.counts.running, 1);
}

TEST_F(mesh_singletons, ignores_keys_that_were_copied_without_their_lease) {
  for (const auto* key : {"mesh/offers/one/7", "mesh/owners/one/0"})
    store().put(key, R"({"address":"gone","run":"7"})");
  auto& a = join("a");
  EXPECT_EQ(a.ask(a.host_singleton(), "where"), "a");
}

TEST_F(mesh_singletons, keeps_running_while_the_store_is_full) {
  members = cluster::launch({.members = 1, .configure = [](std::size_t, node_config& config) {
                               config.quota_bytes = 1 << 20;
                             }});
  auto& a = join("a");
  const auto proxy = a.host_singleton();
  a.ask(proxy, "where");
  EXPECT_EQ(error_of([&] {
              for (int i = 0; i < 1000; ++i)
                store().put(std::to_string(i), std::string(100'000, 'x'));
            }).code(),
            no_space);
  EXPECT_THAT(a.failure(proxy, "write"), fails_as(no_space, unknown));
  EXPECT_TRUE(eventually([&] { return a.counts.started == 2; }));
  EXPECT_EQ(a.ask(proxy, "where"), "a");
}

struct mesh_shards : mesh_fixture {
  /// Waits until each of `count` processes has an equal share of 60 shards, and returns their keys.
  std::vector<kv::entry> balanced_over(int count) {
    std::vector<kv::entry> owners;
    EXPECT_TRUE(eventually([&] {
      owners = keys("owners/");
      return owners.size() == 60 && std::ranges::all_of(owners, [&](const kv::entry& each) {
               return std::ranges::count(owners, each.lease, &kv::entry::lease) == 60 / count;
             });
    }));
    return owners;
  }
};

TEST_F(mesh_shards, a_join_or_a_leave_moves_only_its_share) {
  const auto moved = [](const auto& before, const auto& after) {
    return std::ranges::count_if(
      after, [&](const auto& key) { return std::ranges::count(before, key) == 0; });
  };
  auto& a = join("a");
  a.host_entities({.shards = 60});
  auto& b = join("b");
  const auto entities = b.host_entities({.shards = 60});
  const auto places = [&] {
    std::set<std::string> seen;
    for (int id = 0; id < 100; ++id)
      seen.insert(b.ask(entities[std::to_string(id)], "where"));
    return seen;
  };
  const auto two = balanced_over(2);
  EXPECT_THAT(places(), testing::ElementsAre("a", "b"));
  auto& c = join("c");
  c.host_entities({.shards = 60});
  places();
  const auto three = balanced_over(3);
  EXPECT_EQ(moved(two, three), 20);
  a.mesh = {};
  places();
  EXPECT_EQ(moved(three, balanced_over(2)), 20);
  EXPECT_THAT(places(), testing::ElementsAre("b", "c"));
  EXPECT_EQ(a.counts.running + b.counts.running + c.counts.running, 100);
  EXPECT_EQ(a.counts.handled + b.counts.handled + c.counts.handled, 400);
}

TEST_F(mesh_shards, an_idle_entity_stops_and_the_next_request_starts_it) {
  auto& a = join("a");
  const auto entities = a.host_entities({.shards = 1, .idle_timeout = 2ms});
  const auto token = a.ask(entities["x"], "token");
  a.self->send(entities["busy"], "hold");
  EXPECT_TRUE(eventually([&] {
    EXPECT_EQ(a.ask(entities[std::to_string(a.counts.handled % 3)], "token"), token);
    return a.counts.started > 50;
  }));
  EXPECT_TRUE(eventually([&] { return a.counts.running == 1; }));
  a.failure(entities["busy"], "quit");
}

TEST_F(mesh_shards, only_an_entity_that_may_have_left_a_write_changes_the_token) {
  auto& a = join("a");
  const auto entities = a.host_entities({.shards = 1});
  const auto token = a.ask(entities["other"], "token");
  EXPECT_EQ(a.ask(entities["x"], "write"), "1");
  EXPECT_EQ(a.ask(entities["x"], "write if"), "0");
  EXPECT_THAT(a.failure(entities["x"], "write otherwise"), fails_as(invalid_argument, unknown));
  EXPECT_EQ(store().get("state")->value, "a");
  a.failure(entities["y"], "crash");
  EXPECT_TRUE(logs(R"(the entity "y" of "many" has ended)"));
  EXPECT_EQ(a.ask(entities["x"], "token"), token);
  a.failure(entities["x"], "crash");
  EXPECT_TRUE(logs(R"(the entity "x" of "many" has ended)"));
  EXPECT_NE(a.ask(entities["other"], "token"), token);
}

TEST_F(mesh_shards, a_second_commit_in_one_handler_is_refused) {
  auto& a = join("a");
  const auto entity = a.host_entities({.shards = 1})["x"];
  // The first commit can finish before the second one begins.
  EXPECT_TRUE(
    eventually([&] { return a.failure(entity, "write twice").code() == invalid_argument; }));
}

struct throwing_state {
  throwing_state() {
    throw std::runtime_error{"no such file"};
  }
};

TEST_F(mesh_shards, a_state_that_cannot_be_constructed_fails_only_its_request) {
  auto& a = join("a");
  const auto broken = a.mesh.host_entities(
    "broken", {.shards = 1}, [](probe::stateful_pointer<throwing_state>, const ownership&) {
      return probe::behavior_type::make_empty_behavior();
    });
  EXPECT_THAT(a.failure(broken["x"], "x"), fails_as(other, not_executed));
  EXPECT_TRUE(logs("no such file"));
  EXPECT_EQ(a.ask(a.host_singleton(), "where"), "a");
}

TEST_F(mesh_shards, another_number_of_shards_waits_for_the_older_processes) {
  auto& a = join("a");
  a.ask(a.host_entities({.shards = 3})["x"], "where");
  auto& b = join("b");
  const auto entities = b.host_entities({.shards = 60});
  EXPECT_TRUE(logs("60 shards here and 3 at"));
  for (int id = 0; id < 20; ++id)
    EXPECT_EQ(b.ask(entities[std::to_string(id)], "where"), "a");
  EXPECT_EQ(keys("owners/").size(), 3U);
  a.leave();
  EXPECT_EQ(b.ask(entities["x"], "where"), "b");
  balanced_over(1);
}

} // namespace
} // namespace troupe::test
