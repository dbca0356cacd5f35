#include "messages/feature_level.hpp"
#include "storage/raft_log/raft_log_segment.hpp"
#include "test/actors/cluster/cluster_fixture.hpp"
#include "test/support/incompressible.hpp"

#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <set>
#include <sstream>

namespace troupe::test {
namespace {

using testing::HasSubstr;

bool has_locally(const client& store, const std::string& key) {
  return store.call(kv::get{.key = key, .serializable = true}).found.has_value();
}

bool has_no_leader(const node& member) {
  return metric_of(member, "etcd_server_has_leader") == 0;
}

TEST(in_process_cluster, serves_embedded_and_grpc_clients_and_removes_its_directory) {
  std::filesystem::path directory;
  auto members = cluster::launch({.configure = [&](std::size_t index, node_config& config) {
    config.name = "n" + std::to_string(index);
    directory = config.data_dir.parent_path();
  }});
  ASSERT_EQ(members->size(), 3U);
  put_surely(members->connect(), "key", "value");
  for (std::size_t i = 0; i < members->size(); ++i) {
    EXPECT_EQ(members->connect(i, patient).get("key")->value, "value");
    EXPECT_EQ(client::connect({{members->endpoints().at(i)}, 60s}).get("key")->value, "value");
    EXPECT_EQ(members->member(i).id(), members->id(i));
  }
  std::set<std::string> names, urls;
  for (const auto& each : members->connect(patient).call(kv::get_cluster{}).members) {
    names.insert(each.name);
    urls.insert(each.client_urls.at(0));
  }
  EXPECT_THAT(names, testing::ElementsAre("n0", "n1", "n2"));
  EXPECT_THAT(urls, testing::UnorderedElementsAreArray(members->endpoints()));

  const auto survivor = members->connect(patient);
  ASSERT_TRUE(std::filesystem::exists(directory));
  members.reset();
  EXPECT_FALSE(std::filesystem::exists(directory));
  EXPECT_EQ(error_of([&] { survivor.get("key"); }).code(), kv::error_code::unavailable);
}

TEST(in_process_cluster, pair_with_a_witness_continues_without_either_member) {
  const auto witness = cluster::launch(1);
  const auto pair =
    cluster::launch({.members = 2, .configure = [&](std::size_t, node_config& config) {
                       config.witness.urls = {witness->endpoints().front() + "/pair"};
                     }});
  const auto is_ready = [&](std::size_t index) {
    return metric_of(pair->member(index), R"(troupe_witness_state{state="ready"})") == 1;
  };
  for (const std::size_t stopped : {0U, 1U}) {
    ASSERT_TRUE(eventually([&] { return is_ready(0) && is_ready(1); }));
    pair->stop(stopped);
    EXPECT_EQ(pair->leader(), 1 - stopped);
    put_surely(pair->connect(1 - stopped), "key", std::to_string(stopped));
    pair->restart(stopped);
    EXPECT_EQ(pair->connect(stopped, patient).get("key")->value, std::to_string(stopped));
  }
}

// Logs that start with different names would give different state hashes.
TEST(in_process_cluster, every_log_lists_the_configured_names_only) {
  std::vector<std::filesystem::path> logs;
  const auto members = cluster::launch({.configure = [&](std::size_t index, node_config& config) {
    config.name = "renamed-" + std::to_string(index);
    logs.push_back(config.data_dir / "log" / "0000000000000001.seg");
  }});
  ASSERT_EQ(logs.size(), 3U);
  for (const auto& path : logs) {
    std::ostringstream content;
    content << std::ifstream{path}.rdbuf();
    EXPECT_NE(content.view().find("renamed-2"), std::string_view::npos) << path;
    EXPECT_EQ(content.view().find("member-"), std::string_view::npos) << path;
  }
}

TEST(in_process_cluster, client_and_watch_continue_while_each_member_stops_and_restarts) {
  const auto members = cluster::launch(3);
  const auto endpoints = members->endpoints();
  const auto store = members->connect(patient);
  const auto pinned = members->connect(0, patient);
  auto watch = store.watch(kv::prefix("key"));
  for (std::size_t i = 0; i < members->size(); ++i) {
    members->stop(i);
    members->stop(i);
    EXPECT_FALSE(members->is_running(i));
    EXPECT_NE(members->leader(), i);
    put_surely(store, "key" + std::to_string(i), "value");
    members->restart(i);
    EXPECT_TRUE(members->is_running(i));
  }
  std::map<std::string, std::string> seen;
  while (seen.size() < 3)
    watch.next(60s).value().apply_to(seen);
  EXPECT_TRUE(eventually([&] { return has_locally(pinned, "key2"); }));
  EXPECT_EQ(members->endpoints(), endpoints);
}

TEST(in_process_cluster, keeps_the_data_and_ports_of_a_stopped_member) {
  const auto members = cluster::launch(1);
  const auto store = members->connect(patient);
  store.put("key", "value");
  const auto port = members->member(0).client_addresses().front().port;
  members->stop(0);

  const unique_socket other{::socket(AF_INET, SOCK_STREAM, 0)};
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(port);
  EXPECT_NE(::bind(other.get(), reinterpret_cast<sockaddr*>(&address), sizeof address), 0);
  const auto refused = error_of([&] { members->connect(0, {.timeout = 50ms}).put("key", "lost"); });
  EXPECT_EQ(refused.outcome(), kv::outcome::not_executed);

  members->restart(0);
  members->restart(0);
  EXPECT_EQ(members->member(0).client_addresses().front().port, port);
  EXPECT_EQ(store.get("key")->value, "value");
}

TEST(in_process_cluster, partition_cuts_off_the_leader_until_it_is_healed) {
  const auto members = cluster::launch(
    {.configure = [](std::size_t, node_config& config) { config.leader_lease_reads = true; }});
  const auto old_leader = members->leader();
  const auto minority = members->connect(old_leader, {.timeout = 500ms});
  members->partition({old_leader});
  const auto new_leader = members->leader();
  EXPECT_NE(new_leader, old_leader);
  put_surely(members->connect(new_leader), "majority", "value");
  EXPECT_THROW(minority.put("minority", "value"), kv::error);
  EXPECT_TRUE(eventually([&] { return has_no_leader(members->member(old_leader)); }));

  // Neither a new node of the minority nor one of the majority gets through.
  for (const auto index : {old_leader, new_leader})
    members->restart(index);
  put_surely(members->connect(members->leader()), "later", "value");
  EXPECT_THROW(minority.get("later"), kv::error);
  EXPECT_TRUE(has_no_leader(members->member(old_leader)));

  members->heal();
  const auto healed = members->connect(old_leader, patient);
  EXPECT_TRUE(eventually([&] { return has_locally(healed, "later"); }));
  EXPECT_FALSE(has_locally(healed, "minority"));
}

TEST(in_process_cluster, embedded_puts_are_applied_once_while_the_leader_is_lost) {
  const auto members = cluster::launch(3);
  const auto old_leader = members->leader();
  const auto follower = (old_leader + 1) % 3;
  ASSERT_TRUE(eventually([&] {
    return metric_of(members->member(follower), "troupe_cluster_feature_level")
           == supported_feature_level;
  }));
  const auto store = members->connect(follower, patient);
  std::atomic<std::int64_t> acknowledged = 0;
  std::atomic<bool> is_done = false;
  auto writer = std::async(std::launch::async, [&] {
    for (; !is_done; ++acknowledged)
      store.put("key", "value");
  });
  EXPECT_TRUE(eventually([&] { return acknowledged > 0; }));
  members->partition({old_leader});
  EXPECT_NE(members->leader(), old_leader);
  is_done = true;
  writer.get();
  EXPECT_EQ(store.get("key")->version, acknowledged);
}

TEST(in_process_cluster, a_new_partition_replaces_the_old_one) {
  const auto members = cluster::launch(3);
  members->partition({0});
  members->partition({0, 1});
  EXPECT_NE(members->leader(), 2U);
  put_surely(members->connect(0), "key", "value");
  EXPECT_FALSE(has_locally(members->connect(2, patient), "key"));
}

// The member restarts within its node to install the snapshot.
TEST(in_process_cluster, snapshot_arrives_after_healing_and_embedded_clients_continue) {
  std::array<std::filesystem::path, 3> logs;
  const auto members = cluster::launch({.configure = [&](std::size_t index, node_config& config) {
    config.log_tail_bytes = 4096;
    config.log_segment_bytes = 64 << 10;
    config.newest_log_bytes = 0;
    config.catch_up_log_bytes = 1;
    logs.at(index) = config.data_dir / "log";
  }});
  const auto has_first_segment = [&](std::size_t index) {
    return std::filesystem::exists(logs.at(index)
                                   / storage::segment_file_name(storage::segment_number{1}));
  };
  const auto behind = (members->leader() + 1) % 3;
  const auto local = members->connect(behind, patient);
  auto watch = local.watch(kv::prefix("key"), 1);
  const raw_client raw{members->member(behind)};
  std::optional<clients::call_status> stream_end;
  const auto stream = raw.channel->open(
    {.method = rpc_method::watch_watch},
    {[](const blob&) {}, [&](const clients::call_status& status) { stream_end = status; }});
  raw.loop->run();

  members->partition({behind});
  const auto store = members->connect(members->leader());
  constexpr std::size_t keys = 40;
  for (std::size_t i = 0; i < keys; ++i)
    put_surely(store, "key" + std::to_string(i), test::incompressible(8000, i));
  for (const auto other : {(behind + 1) % 3, (behind + 2) % 3})
    ASSERT_TRUE(eventually([&] {
      raw_client{members->member(other)}.call(clients::pb::DefragmentRequest{});
      return !has_first_segment(other);
    }));
  EXPECT_FALSE(has_locally(local, "key0"));

  members->heal();
  ASSERT_TRUE(raw.run_until([&] { return stream_end.has_value(); }));
  EXPECT_EQ(stream_end->message, "etcdserver: server stopped");
  std::map<std::string, std::string> seen;
  while (seen.size() < keys)
    watch.next(60s).value().apply_to(seen);
  EXPECT_FALSE(has_first_segment(behind));
  put_surely(local, "after", "value");

  members->partition({behind});
  EXPECT_TRUE(eventually([&] { return has_no_leader(members->member(behind)); }));
}

TEST(in_process_cluster, reports_a_fatal_failure_until_the_member_restarts) {
  const auto disk = std::make_shared<faulty_file_system>();
  std::atomic<bool> reported = false;
  const auto members = cluster::launch({.members = 1, .configure = [&](auto, node_config& config) {
                                          config.files = disk;
                                          config.on_fatal = [&](const auto&) { reported = true; };
                                        }});
  const auto store = members->connect(patient);
  store.put("key", "value");
  disk->failing = true;
  const auto lost = error_of([&] { store.put("key", "lost"); });
  EXPECT_EQ(lost.code(), kv::error_code::unavailable);
  EXPECT_EQ(lost.outcome(), kv::outcome::unknown);
  ASSERT_TRUE(eventually([&] { return reported.load(); }));
  EXPECT_THAT(error_of<cluster_error>([&] { members->leader(); }).what(),
              testing::AllOf(HasSubstr("member 0 has failed"), HasSubstr("the disk is gone")));
  EXPECT_THROW(members->connect(), cluster_error);
  EXPECT_THROW(members->member(0), cluster_error);

  disk->failing = false;
  members->restart(0);
  EXPECT_EQ(members->leader(), 0U);
  EXPECT_EQ(store.get("key")->value, "value");
}

TEST(in_process_cluster, supports_tls_on_both_ports) {
  const auto members = cluster::launch({.members = 2, .configure = [](auto, node_config& config) {
                                          tls::tls_options self_signed;
                                          self_signed.self_signed.emplace();
                                          config.peer_tls = config.client_tls = self_signed;
                                          config.listen_client.front().tls = true;
                                        }});
  EXPECT_THAT(members->endpoints(), testing::Each(testing::StartsWith("https://")));
  put_surely(members->connect(), "key", "value");
}

TEST(in_process_cluster, rejects_bad_options) {
  EXPECT_THROW(cluster::launch(0), std::invalid_argument);
  EXPECT_THROW(cluster::launch(16), std::invalid_argument);
  EXPECT_THROW(cluster::launch({.timeout = 0ms}), std::invalid_argument);
  EXPECT_THROW(cluster::launch({.advertise_client_urls = {"http://a:1"}}), std::invalid_argument);
  EXPECT_THROW(cluster::launch({.parent_dir = "/dev/null/missing"}), launch_error);
  EXPECT_THROW(
    cluster::launch({.configure = [](auto, node_config& config) { config.listen_peer.clear(); }}),
    std::invalid_argument);

  std::filesystem::path directory;
  const auto spoil_second = [&](std::size_t index, node_config& config) {
    directory = config.data_dir.parent_path();
    config.bcrypt_cost = index == 1 ? 0 : 4;
  };
  EXPECT_THAT(error_of<launch_error>([&] { cluster::launch({.configure = spoil_second}); }).what(),
              HasSubstr("member 1: node_config::bcrypt_cost"));
  EXPECT_FALSE(std::filesystem::exists(directory));
}

TEST(in_process_cluster, times_out_if_no_leader_is_elected) {
  const auto isolate = [](std::size_t index, node_config& config) {
    config.cluster_token = std::to_string(index);
  };
  EXPECT_THAT(error_of<cluster_error>([&] {
                cluster::launch({.members = 2, .timeout = 100ms, .configure = isolate});
              }).what(),
              HasSubstr("timed out after 100 ms"));
}

TEST(in_process_cluster, rejects_bad_member_numbers_and_groups) {
  const auto members = cluster::launch(2);
  EXPECT_THAT(error_of<std::out_of_range>([&] { members->stop(2); }).what(),
              HasSubstr("numbered from 0 to 1"));
  EXPECT_THROW(members->restart(2), std::out_of_range);
  EXPECT_THROW(members->connect(2), std::out_of_range);
  EXPECT_THROW(members->partition({0, 2}), std::out_of_range);
  EXPECT_THROW(members->partition({}), std::invalid_argument);
  EXPECT_THROW(members->partition({1, 0, 1}), std::invalid_argument);
  members->stop(1);
  EXPECT_THROW(members->member(1), std::logic_error);
}

} // namespace
} // namespace troupe::test
