/// Clusters of whole nodes in this process.

#include "actors/cluster/cluster_member.hpp"
#include "storage/raft_log/raft_log_segment.hpp"
#include "test/actors/node/node_fixture.hpp"
#include "test/support/deadlines.hpp"

#include <mutex>
#include <set>

namespace troupe {
namespace {

struct three_nodes : node_test {
  three_nodes() {
    std::vector<founding_member> founders;
    for (std::string name : {"n1", "n2", "n3"}) {
      auto config = config_of(name);
      const auto& port = peer_ports.emplace_back();
      config.listen_peer = {port.address()};
      config.advertise_peer_urls = {port.url(false)};
      founders.push_back({name, config.advertise_peer_urls});
      configs.push_back(std::move(config));
    }
    for (auto& config : configs)
      config.initial_cluster = founders;
  }

  void launch_all() {
    for (const auto& config : configs)
      nodes.push_back(node::launch(config));
  }

  /// The key is its own value. Waits until there is a leader.
  static void put(const node& to, const std::string& key) {
    kv_client client{to};
    grpc::Status status;
    for (int attempt = 0; attempt < 600 && !(status = client.put(key, key)).ok(); ++attempt)
      std::this_thread::sleep_for(100ms);
    EXPECT_TRUE(status.ok()) << status.error_message();
  }

  std::vector<clusters::reserved_port> peer_ports;
  std::vector<node_config> configs;
  std::vector<std::unique_ptr<node>> nodes;
};

TEST_F(three_nodes, replicate_and_go_on_without_one) {
  launch_all();
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    EXPECT_TRUE(nodes[i]->await_ready(test::patience()));
    EXPECT_EQ(nodes[i]->cluster(), nodes[0]->cluster());
    put(*nodes[i], "from" + std::to_string(i));
  }
  for (const auto& each : nodes)
    for (auto key : {"from0", "from1", "from2"})
      EXPECT_EQ(kv_client{*each}.get(key), key);
  // Whoever leads: each of them is missing once.
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    nodes[i].reset();
    auto key = "without" + std::to_string(i);
    put(*nodes[(i + 1) % 3], key);
    nodes[i] = node::launch(configs[i]);
    put(*nodes[i], "again" + std::to_string(i));
    EXPECT_EQ(kv_client{*nodes[i]}.get(key), key);
  }
}

/// Whether the log reaches back to its beginning.
bool has_first_segment(const std::filesystem::path& data) {
  return std::filesystem::exists(data / "log"
                                 / storage::segment_file_name(storage::segment_number{1}));
}

/// The state becomes durable, so that the log behind it may go.
void defragment(const node& server) {
  etcdserverpb::DefragmentRequest request;
  etcdserverpb::DefragmentResponse response;
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + test::patience());
  auto status = etcdserverpb::Maintenance::NewStub(channel_to(server))
                  ->Defragment(&context, request, &response);
  EXPECT_TRUE(status.ok()) << status.error_message();
}

struct falling_behind : three_nodes, testing::WithParamInterface<bool> {};

/// With a watch of this process, and without: then the actor system is another one, too.
TEST_P(falling_behind, a_member_goes_on_with_the_state_of_another) {
  for (auto& config : configs) {
    config.log_tail_bytes = 4096;
    config.log_segment_bytes = 64 << 10;
    config.newest_log_bytes = 0;
    config.snapshot_chunk_bytes = 2000;
  }
  auto disk = std::make_shared<faulty_file_system>();
  configs[2].files = disk;
  // It follows: a leader without a disk goes on with the disks of the others, and never lags.
  configs[2].election_timeout_ms = 10 * configs[2].election_timeout_ms;
  launch_all();
  put(*nodes[0], "k1");
  std::mutex mutex;
  std::set<std::string> seen;
  int doubled = 0;
  watch::subscription watching;
  if (GetParam())
    watching = nodes[2]->subscribe(
      {mvcc::key_range::of("k", "l")}, 1, {.on_events = [&](const watch::watch_events& events) {
        const std::scoped_lock lock{mutex};
        for (std::size_t i = 0; i < events.size(); ++i)
          doubled += seen.insert(events[i].change.kv.key).second ? 0 : 1;
      }});
  const auto address = nodes[2]->client_addresses();
  ASSERT_TRUE(has_first_segment(directory / "n3"));
  disk->stalled = true;
  constexpr int keys = 400;
  for (int number = 2; number <= keys; ++number)
    put(*nodes[number % 2], "k" + std::to_string(number));
  for (int number : {0, 1})
    defragment(*nodes[number]);
  for (int attempt = 0; attempt < 1200; ++attempt) {
    if (!has_first_segment(directory / "n1") && !has_first_segment(directory / "n2"))
      break;
    std::this_thread::sleep_for(50ms);
  }
  disk->stalled = false;
  const auto last = "k" + std::to_string(keys);
  std::string found;
  for (int attempt = 0; attempt < 1200 && found != last; ++attempt) {
    found = kv_client{*nodes[2]}.get(last);
    std::this_thread::sleep_for(50ms);
  }
  EXPECT_EQ(found, last);
  EXPECT_FALSE(has_first_segment(directory / "n3")) << "it was not by a snapshot";
  EXPECT_EQ(nodes[2]->client_addresses(), address);
  EXPECT_EQ((kv_client{*nodes[2]}.get("k1")), "k1");
  for (int attempt = 0; GetParam() && attempt < 1200; ++attempt) {
    {
      const std::scoped_lock lock{mutex};
      if (seen.size() == keys)
        break;
    }
    std::this_thread::sleep_for(50ms);
  }
  watching = {};
  nodes[2]->shutdown(0ms);
  EXPECT_EQ(seen.size(), GetParam() ? keys : 0U) << "over the change of the state too";
  EXPECT_EQ(doubled, 0);
}

INSTANTIATE_TEST_SUITE_P(node, falling_behind, testing::Bool());

} // namespace
} // namespace troupe
