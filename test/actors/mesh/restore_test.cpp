// Owners and lock holders whose lease outlives a restore of the store.

#include "actors/node/data/restored_directory.hpp"
#include "storage/engine/rocksdb_engine.hpp"
#include "storage/fs/posix_file_system.hpp"
#include "storage/fs/temporary_directory.hpp"
#include "storage/mvcc/store.hpp"
#include "test/actors/mesh/mesh_fixture.hpp"
#include "test/storage/backup_file.hpp"

#include <fstream>
#include <future>

namespace troupe::test {
namespace {

namespace fs = std::filesystem;

struct restored_store : mesh_fixture {
  restored_store() {
    members = cluster::launch(
      {.members = 1, .configure = [this](std::size_t, node_config& own) { config = own; }});
  }

  void save() {
    members->stop(0);
    fs::copy(config.data_dir, scratch.path() + "/copy", fs::copy_options::recursive);
    {
      storage::rocksdb_engine engine{fs::path{config.data_dir} / "state", {}};
      std::ofstream{scratch.path() + "/backup", std::ios::binary}
        << backup::take_backup(mvcc::store{engine}.pin(), 500);
    }
    members->restart(0);
  }

  void restore(backup::restore_rules rules) {
    members->stop(0);
    fs::remove_all(config.data_dir);
    storage::posix_file_system files;
    restore_backup(
      {.backup = scratch.path() + "/backup",
       .data_dir = config.data_dir,
       .name = config.name,
       .initial_cluster = {{config.name,
                            {"http://127.0.0.1:" + std::to_string(config.listen_peer.at(0).port)}}},
       .rules = rules},
      files);
    members->restart(0);
  }

  /// Keeps the cluster's ID, as etcd's restore does.
  void restore_copy() {
    members->stop(0);
    fs::remove_all(config.data_dir);
    fs::copy(scratch.path() + "/copy", config.data_dir, fs::copy_options::recursive);
    members->restart(0);
  }

  void advance() const {
    for (int i = 0; i < 30; ++i)
      put_surely(store(), "later", "x");
  }

  node_config config;
  const temporary_directory scratch{fs::temp_directory_path(), "troupe-restore"};
};

TEST_F(restored_store, an_owner_restarts_with_a_higher_token_and_its_guard_fails) {
  kv::condition guard;
  auto& a = join("a");
  const auto guards = a.mesh.host_singleton(
    "guards", [&](probe::pointer, const ownership& owner) -> probe::behavior_type {
      return {[&, owner](const std::string&) {
        guard = owner.guard();
        return std::string{};
      }};
    });
  a.ask(guards, "");
  const auto proxy = a.host_singleton();
  a.ask(proxy, "token");
  save();
  advance();
  a.failure(proxy, "quit");
  const auto token = std::stoll(a.ask(proxy, "token"));
  restore({.bump_revision = 1000, .mark_compacted = true});
  EXPECT_THAT(error_of([&] { store().call(kv::txn{}.when(guard).then(kv::put{"stale"})); }),
              fails_as(lock_lost, not_executed, "restored"));
  ASSERT_TRUE(eventually([&] { return a.counts.started == 3; }));
  EXPECT_GT(std::stoll(a.ask(proxy, "token")), token);
  EXPECT_EQ(a.ask(proxy, "write"), "1");
  EXPECT_TRUE(logs("the store was restored"));
}

TEST_F(restored_store, an_entity_restarts_also_if_the_cluster_keeps_its_id) {
  auto& a = join("a");
  const auto entity = a.host_entities({.shards = 1})["x"];
  a.ask(entity, "where");
  save();
  a.host_singleton();
  advance();
  a.ask(a.mesh.singleton<probe>("one"), "where");
  restore_copy();
  EXPECT_TRUE(logs("the store was restored"));
  EXPECT_EQ(a.ask(entity, "write"), "1");
  EXPECT_TRUE(eventually([&] { return a.counts.started == 4; }));
}

TEST_F(restored_store, an_entity_restarts_once_a_commit_shows_a_lower_revision) {
  auto& a = join("a");
  const auto entity = a.host_entities({.shards = 1})["x"];
  a.ask(entity, "where");
  save();
  advance();
  a.ask(entity, "write");
  restore_copy();
  a.begin(entity, "write").receive([](const std::string&) {}, [](const caf::error&) {});
  EXPECT_TRUE(logs("the store was restored"));
  EXPECT_EQ(a.ask(entity, "write"), "1");
  EXPECT_EQ(a.counts.started, 2);
}

TEST_F(restored_store, a_restart_of_the_store_restarts_no_actor) {
  auto& a = join("a");
  const auto proxy = a.host_singleton();
  const auto token = a.ask(proxy, "token");
  save();
  a.publish("later");
  a.resolve("later");
  EXPECT_EQ(a.ask(proxy, "write"), "1");
  EXPECT_EQ(a.ask(proxy, "token"), token);
}

TEST_F(restored_store, a_compaction_and_a_later_restart_of_the_store_restart_no_actor) {
  auto& a = join("a");
  const auto proxy = a.host_singleton();
  const auto token = a.ask(proxy, "token");
  advance();
  const auto revision = store().call(kv::put{"later"}).revision;
  std::this_thread::sleep_for(4s); // The history that a compaction keeps.
  store().call(kv::compact{revision});
  save();
  a.publish("later");
  a.resolve("later");
  EXPECT_EQ(a.ask(proxy, "token"), token);
}

TEST_F(restored_store, no_lock_or_claim_holds_in_the_restored_cluster) {
  const auto holder = store();
  holder.call(kv::enqueue{"jobs", "one"});
  const auto lock = holder.lock("lock", 9s);
  const auto leader = holder.campaign("election", "a", 9s);
  const auto permit = holder.acquire(kv::semaphore{"permits", 1, 9s});
  auto item = holder.acquire(kv::claim{"jobs", 600s});
  save();
  advance();
  restore({.bump_revision = 1000, .mark_compacted = true});
  EXPECT_EQ(error_of([&] { item.acknowledge(); }).code(), lock_lost);
  for (const auto* held : {&lock, &leader, &permit}) {
    EXPECT_THAT(
      error_of([&] { store().call(kv::txn{}.when(held->guard()).then(kv::put{"stale"})); }),
      fails_as(lock_lost, not_executed));
    EXPECT_TRUE(eventually([&] { return !held->alive(); }));
  }
  EXPECT_GT(store().lock("lock").fencing_token(), 1000);
  EXPECT_FALSE(store().get("stale"));
}

TEST_F(restored_store, a_holder_notices_a_lower_revision) {
  auto blocker = store().lock("lock");
  auto waiter = std::async(std::launch::async, [&] { return store().lock("lock", 9s); });
  ASSERT_TRUE(eventually([&] { return store().call(kv::range{kv::prefix("lock/")}).count == 2; }));
  save();
  advance();
  blocker.release();
  const auto lock = waiter.get();
  restore_copy();
  EXPECT_TRUE(eventually([&] { return !lock.alive(); }));
}

} // namespace
} // namespace troupe::test
