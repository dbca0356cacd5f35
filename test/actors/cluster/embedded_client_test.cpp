/// `node::connect` on real nodes.

#include "actors/node/data/quarantine.hpp"
#include "storage/fs/temporary_directory.hpp"
#include "test/actors/cluster/cluster_fixture.hpp"
#include "test/support/deadlines.hpp"

#include <atomic>
#include <cstdlib>
#include <filesystem>
#include <future>

namespace troupe::test {
namespace {

namespace pb = clients::pb;

struct embedded_client : testing::Test {
  embedded_client() {
    config.data_dir = directory / "data";
    config.listen_client = config.listen_peer = {{"127.0.0.1", 0}};
    config.files = disk;
    config.bcrypt_cost = 4;
    config.memory_budget_bytes = 16 << 20;
  }

  ~embedded_client() override {
    member.reset();
  }

  void launch() {
    member = node::launch(config);
    ASSERT_TRUE(member->await_ready(test::patience()));
  }

  double started_puts() const {
    return metric_of(*member, R"(grpc_server_started_total{grpc_method="Put",)"
                              R"(grpc_service="etcdserverpb.KV",grpc_type="unary"})");
  }

  /// Starts a put that has reached the node and waits for the disk.
  std::future<std::int64_t> stalled_put(const client& store) const {
    disk->stalled = true;
    auto result = std::async(std::launch::async, [store] { return store.put("key", "value"); });
    EXPECT_TRUE(eventually([&] { return started_puts() == 1; }));
    // The node takes the calls of one client in order.
    store.call(kv::get{.key = "key", .serializable = true});
    return result;
  }

  temporary_directory temporary{std::filesystem::temp_directory_path(), "troupe-embedded-"};
  std::filesystem::path directory = temporary.path();
  std::shared_ptr<faulty_file_system> disk = std::make_shared<faulty_file_system>();
  node_config config;
  std::unique_ptr<node> member;
};

TEST_F(embedded_client, serves_many_clients_and_threads_and_counts_their_calls) {
  launch();
  const auto shared = member->connect(patient);
  std::vector<std::future<void>> writers;
  writers.reserve(8);
  for (int i = 0; i < 8; ++i)
    writers.push_back(std::async(std::launch::async, [&, i] {
      const auto store = i % 2 == 0 ? shared : member->connect(patient);
      for (int round = 0; round < 10; ++round) {
        const auto key = std::to_string(i) + "/" + std::to_string(round);
        const auto revision = store.put(key, key);
        EXPECT_EQ(store.get(key)->mod_revision, revision);
      }
    }));
  for (auto& each : writers)
    each.get();
  EXPECT_EQ(shared.call(kv::range{.keys = kv::prefix("")}).count, 80);
  EXPECT_EQ(started_puts(), 80);
}

TEST_F(embedded_client, rejects_large_requests_as_the_client_port_does) {
  config.max_request_bytes = 1000;
  launch();
  const auto port = std::to_string(member->client_addresses().front().port);
  const auto remote = client::connect({{"127.0.0.1:" + port}, 60s});
  for (const std::size_t size : {2'000, 600'000}) {
    const auto local = error_of([&] { member->connect().put("key", std::string(size, 'x')); });
    const auto expected = error_of([&] { remote.put("key", std::string(size, 'x')); });
    EXPECT_STREQ(local.what(), expected.what());
    EXPECT_EQ(local.code(), expected.code());
    EXPECT_EQ(local.outcome(), kv::outcome::not_executed);
  }
}

TEST_F(embedded_client, paused_watch_stays_within_the_budget_and_misses_nothing) {
  launch();
  const auto store = member->connect(patient);
  auto watch = store.watch("key");
  const auto limit = metric_of(*member, "troupe_client_unsent_limit_bytes");
  const std::string value(100'000, 'x');
  constexpr int puts = 120;
  ASSERT_GT(static_cast<double>(puts * value.size()), 3 * limit);
  std::int64_t last = 0;
  for (int i = 0; i < puts; ++i)
    last = store.put("key", value);
  EXPECT_TRUE(eventually([&] { return metric_of(*member, "troupe_client_unsent_bytes") > 0; }));
  EXPECT_LE(metric_of(*member, "troupe_client_unsent_bytes"), limit);
  for (auto next = last - puts + 1; next <= last;)
    for (const auto changes = watch.next(60s).value(); const auto& event : changes.events)
      ASSERT_EQ(event.current.mod_revision, next++);
  watch.cancel();
  EXPECT_TRUE(eventually([&] {
    return metric_of(*member, "troupe_client_unsent_bytes") == 0
           && metric_of(*member, "etcd_debugging_mvcc_watch_stream_total") == 0;
  }));
}

TEST_F(embedded_client, is_trusted_unless_it_names_a_user) {
  launch();
  const raw_client admin{*member};
  for (const std::string name : {"root", "reader"}) {
    pb::AuthUserAddRequest user;
    user.set_name(name);
    user.set_password("password");
    pb::AuthRoleAddRequest role;
    role.set_name(name);
    pb::AuthUserGrantRoleRequest grant;
    grant.set_user(name);
    grant.set_role(name);
    ASSERT_TRUE(admin.call(user).ok() && admin.call(role).ok() && admin.call(grant).ok());
  }
  pb::AuthRoleGrantPermissionRequest permission;
  permission.set_name("reader");
  permission.mutable_perm()->set_key("public");
  ASSERT_TRUE(admin.call(permission).ok());
  const client_options as_reader{.timeout = 60s, .user = "reader", .password = "password"};
  const auto early = member->connect(as_reader);
  early.put("private", "while auth is off");
  ASSERT_TRUE(eventually([&] { return admin.call(pb::AuthEnableRequest{}).ok(); }));

  const auto trusted = member->connect(patient);
  auto watch = trusted.watch("private");
  const auto lease = trusted.grant(60s);
  trusted.put("public", "value", lease.id());
  trusted.put("private", "value");
  EXPECT_EQ(watch.next(60s).value().events.at(0).current.value, "value");

  for (const auto& reader : {member->connect(as_reader), early}) {
    EXPECT_EQ(reader.get("public")->value, "value");
    EXPECT_EQ(error_of([&] { reader.get("private"); }).code(), kv::error_code::permission_denied);
    EXPECT_EQ(error_of([&] { reader.put("public", ""); }).code(),
              kv::error_code::permission_denied);
    EXPECT_EQ(error_of([&] { reader.watch("private").next(60s); }).code(),
              kv::error_code::permission_denied);
  }
  const auto impostor = member->connect({.timeout = 60s, .user = "root", .password = "wrong"});
  EXPECT_EQ(error_of([&] { impostor.get("public"); }).code(), kv::error_code::unauthenticated);
}

TEST_F(embedded_client, shutdown_lets_an_open_write_finish) {
  launch();
  const auto store = member->connect(patient);
  const auto watch = store.watch("key");
  const auto port = node_internals::port_of(*member);
  auto put = stalled_put(store);
  auto shutdown = std::async(std::launch::async, [&] { member->shutdown(10min); });
  EXPECT_TRUE(eventually([&] { return port->look_up().current == nullptr; }));
  disk->stalled = false;
  EXPECT_EQ(put.get(), 2);
  shutdown.get();
}

TEST_F(embedded_client, shutdown_without_drain_leaves_an_open_write_unknown) {
  launch();
  auto put = stalled_put(member->connect(patient));
  auto shutdown = std::async(std::launch::async, [&] { member->shutdown(0ms); });
  put.wait();
  disk->stalled = false;
  shutdown.get();
  const auto error = error_of([&] { put.get(); });
  EXPECT_EQ(error.code(), kv::error_code::unavailable);
  EXPECT_EQ(error.outcome(), kv::outcome::unknown);
}

TEST_F(embedded_client, fails_for_good_once_its_node_is_gone) {
  launch();
  const auto store = member->connect({.timeout = 1h});
  auto watch = store.watch("key");
  const auto lease = store.grant(3s);
  member->shutdown(0ms);
  const auto late = member->connect({.timeout = 1h});
  member.reset();
  for (const auto& each : {store, late}) {
    const auto error = error_of([&] { each.put("key", "value"); });
    EXPECT_EQ(error.code(), kv::error_code::unavailable);
    EXPECT_EQ(error.outcome(), kv::outcome::not_executed);
  }
  EXPECT_EQ(error_of([&] { watch.next(60s); }).code(), kv::error_code::unavailable);
  EXPECT_TRUE(lease.wait_until_lost(60s));
}

TEST_F(embedded_client, acknowledged_writes_survive_a_node_that_ends_under_busy_clients) {
  std::atomic<std::int64_t> acknowledged = 0;
  for (int round = 0; round < 5; ++round) {
    launch();
    const auto store = member->connect(patient);
    const auto start = store.put("key", "value");
    EXPECT_GT(start, acknowledged.load());
    std::vector<std::future<void>> writers;
    writers.reserve(4);
    for (int i = 0; i < 4; ++i)
      writers.push_back(
        std::async(std::launch::async, [&, own = i == 0 ? store : member->connect(patient)] {
          const auto error = error_of([&] {
            for (;;) {
              const auto watch = own.watch("key");
              acknowledged = own.put("key", "value");
            }
          });
          EXPECT_EQ(error.code(), kv::error_code::unavailable) << error.what();
        }));
    EXPECT_TRUE(eventually([&] { return acknowledged > start + 10; }));
    member.reset();
    for (auto& each : writers)
      each.get();
  }
}

TEST_F(embedded_client, is_refused_by_a_quarantined_member) {
  launch();
  const auto data_dir = config.data_dir.string();
  ASSERT_TRUE(eventually([&] { return noted_members(*disk, data_dir).has_value(); }));
  member.reset();
  quarantine{*disk, data_dir}.begin("a test", {}, noted_members(*disk, data_dir).value());
  member = node::launch(config);
  const auto error = error_of([&] { member->connect({.timeout = 200ms}).put("key", "value"); });
  EXPECT_THAT(error.what(), testing::HasSubstr("quarantined"));
  EXPECT_FALSE(member->subscribe({.keys = {"k", "l"}}, 0, {}));
  EXPECT_EQ(error.outcome(), kv::outcome::not_executed);
}

} // namespace
} // namespace troupe::test
