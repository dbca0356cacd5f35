#include "actors/watch/remote_subscription.hpp"
#include "test/actors/node/node_fixture.hpp"
#include "test/support/deadlines.hpp"

#include <atomic>
#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>
#include <future>
#include <thread>

namespace troupe {
namespace {

/// Has the node choose the id of a lease.
std::int64_t grant_lease(const node& server) {
  etcdserverpb::LeaseGrantRequest request;
  etcdserverpb::LeaseGrantResponse response;
  request.set_ttl(60);
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + test::patience());
  auto status =
    etcdserverpb::Lease::NewStub(channel_to(server))->LeaseGrant(&context, request, &response);
  EXPECT_TRUE(status.ok()) << status.error_message();
  return response.id();
}

TEST_F(node_test, with_a_fixed_seed_too_each_boot_chooses_other_ids) {
  auto config = config_of("n1");
  config.random_seed = 7;
  auto running = node::launch(config);
  auto first = grant_lease(*running);
  running->shutdown(1s);
  running.reset();
  running = node::launch(config);
  EXPECT_NE(grant_lease(*running), first);
}

TEST_F(node_test, what_was_put_is_read_and_survives_a_restart) {
  auto first = node::launch(config_of("n1"));
  auto member = first->id();
  auto cluster = first->cluster();
  {
    kv_client client{*first};
    ASSERT_TRUE(client.put("a", "1").ok());
    EXPECT_EQ(client.put_response.header().revision(), 2);
    EXPECT_EQ(client.get("a"), "1");
  }
  first->shutdown(1s);
  first.reset();
  auto second = node::launch(config_of("n1"));
  EXPECT_EQ(second->id(), member);
  EXPECT_EQ(second->cluster(), cluster);
  kv_client client{*second};
  EXPECT_EQ(client.get("a"), "1");
  ASSERT_TRUE(client.put("a", "2").ok());
  EXPECT_EQ(client.put_response.header().revision(), 3);
}

TEST_F(node_test, identity_stays_when_flags_change) {
  auto member = node::launch(config_of("n1"))->id();
  auto changed = config_of("n1");
  changed.advertise_peer_urls = {"http://127.0.0.1:9999"};
  changed.cluster_token = "another";
  EXPECT_EQ(node::launch(changed)->id(), member);
}

TEST_F(node_test, five_nodes_live_in_one_process) {
  std::vector<std::unique_ptr<node>> nodes;
  for (auto name : {"n1", "n2", "n3", "n4", "n5"})
    nodes.push_back(node::launch(config_of(name)));
  for (std::size_t i = 0; i < nodes.size(); ++i)
    ASSERT_TRUE(kv_client{*nodes[i]}.put("who", std::to_string(i)).ok());
  for (std::size_t i = 0; i < nodes.size(); ++i)
    EXPECT_EQ(kv_client{*nodes[i]}.get("who"), std::to_string(i));
}

TEST_F(node_test, several_edges_share_a_port) {
  auto config = config_of("n1");
  config.threads.edge_systems = 3;
  auto running = node::launch(config);
  ASSERT_EQ(running->client_addresses().size(), 1u);
  for (int i = 0; i < 20; ++i) {
    kv_client client{*running};
    ASSERT_TRUE(client.put("k", std::to_string(i)).ok());
    ASSERT_EQ(client.get("k"), std::to_string(i));
  }
}

TEST_F(node_test, a_program_watches_its_own_node) {
  auto running = node::launch(config_of("n1"));
  kv_client client{*running};
  ASSERT_TRUE(client.put("a", "1").ok());
  auto third = std::make_shared<std::promise<void>>();
  auto values = std::make_shared<std::vector<std::string>>();
  watch::subscriber_callbacks calls;
  calls.on_events = [=](const watch::watch_events& events) {
    for (std::size_t i = 0; i < events.size(); ++i)
      values->push_back(events[i].change.kv.value);
    if (values->size() == 3)
      third->set_value();
  };
  auto subscription = running->subscribe({mvcc::key_range::of("a", "")}, 1, calls);
  auto for_ever =
    running->subscribe({mvcc::key_range::of("a", "")}, 0, {.on_events = [](auto&) {}});
  ASSERT_TRUE(client.put("a", "2").ok());
  ASSERT_TRUE(client.put("b", "x").ok());
  ASSERT_TRUE(client.put("a", "3").ok());
  ASSERT_EQ(third->get_future().wait_for(test::patience()), std::future_status::ready);
  EXPECT_EQ(*values, (std::vector<std::string>{"1", "2", "3"}));
  subscription = {};
  running->shutdown(0ms);
}

TEST_F(node_test, one_scheduler_worker_serves_puts_and_shuts_down_during_a_large_fan_out) {
  constexpr std::size_t subscribers = 20'000;
  auto config = config_of("n1");
  config.threads.scheduler_workers = 1;
  std::atomic<std::size_t> callbacks = 0;
  const watch::subscriber_callbacks calls{
    .on_events = [&](const watch::watch_events&) { ++callbacks; }};
  auto running = node::launch(config);
  std::vector<watch::subscription> subscriptions;
  for (std::size_t i = 0; i < subscribers; ++i)
    subscriptions.push_back(running->subscribe({mvcc::key_range::of("a", "")}, 0, calls));
  kv_client client{*running};
  const auto until = std::chrono::steady_clock::now() + test::patience();
  while (callbacks < 2 * subscribers && std::chrono::steady_clock::now() < until)
    ASSERT_TRUE(client.put("a", "1").ok());
  running->shutdown(0ms);
  EXPECT_GE(callbacks, 2 * subscribers);
}

TEST_F(node_test, a_program_elsewhere_watches_a_node) {
  auto config = config_of("n1");
  config.listen_subscription = {{"127.0.0.1", 0}};
  auto running = node::launch(config);
  ASSERT_EQ(running->subscription_addresses().size(), 1u);
  caf::actor_system_config program;
  watch::prepare_subscriptions(program);
  caf::actor_system system{program};
  auto face = watch::connect(system, "127.0.0.1", running->subscription_addresses()[0].port);
  auto heard = std::make_shared<std::promise<changes_v1>>();
  auto lost = std::make_shared<std::promise<lost_v1>>();
  auto subscription =
    watch::subscribe(system, face, {.key = "a", .start_revision = 1},
                     {.on_changes = [=](const changes_v1& x) { heard->set_value(x); },
                      .on_lost = [=](const lost_v1& x) { lost->set_value(x); }});
  ASSERT_TRUE(kv_client{*running}.put("a", "1").ok());
  auto changes = heard->get_future();
  ASSERT_EQ(changes.wait_for(test::patience()), std::future_status::ready);
  EXPECT_EQ(changes.get(), (changes_v1{1, 2, {{.kv = {"a", "1", 2, 2, 1, 0}}}}));
  running.reset();
  auto loss_of_node = lost->get_future();
  ASSERT_EQ(loss_of_node.wait_for(test::patience()), std::future_status::ready);
  EXPECT_EQ(loss_of_node.get(), lost_v1{loss::disconnected});
}

TEST_F(node_test, subscriptions_from_other_machines_are_refused) {
  auto config = config_of("n1");
  config.listen_subscription = {{"0.0.0.0", 0}};
  EXPECT_THROW(node::launch(config), launch_error);
}

TEST_F(node_test, names_that_other_members_could_not_read_are_refused) {
  auto config = config_of("n1");
  config.name = "caf\xe9";
  EXPECT_THROW(node::launch(config), launch_error);
  config.name = "n1";
  config.advertise_client_urls = {"http://\xff:2379"};
  EXPECT_THROW(node::launch(config), launch_error);
}

TEST_F(node_test, data_in_use_is_refused) {
  auto running = node::launch(config_of("n1"));
  EXPECT_THROW(node::launch(config_of("n1")), launch_error);
  kv_client client{*running};
  EXPECT_TRUE(client.put("a", "1").ok()) << "and does not disturb who uses it";
}

TEST_F(node_test, port_in_use_is_refused) {
  auto running = node::launch(config_of("n1"));
  auto other = config_of("n2");
  other.listen_client = running->client_addresses();
  EXPECT_THROW(node::launch(other), launch_error);
}

TEST_F(node_test, data_of_another_program_is_ignored_and_kept) {
  const auto foreign = directory / "n1" / "log" / "nginx";
  std::filesystem::create_directories(foreign);
  EXPECT_NO_THROW(node::launch(config_of("n1")));
  EXPECT_TRUE(std::filesystem::exists(foreign));
}

TEST_F(node_test, state_without_its_log_is_refused) {
  {
    auto running = node::launch(config_of("n1"));
    ASSERT_TRUE(kv_client{*running}.put("a", "1").ok());
  }
  std::filesystem::remove_all(directory / "n1" / "log");
  EXPECT_THROW(node::launch(config_of("n1")), launch_error);
}

TEST_F(node_test, failed_write_ends_the_node_and_acknowledges_nothing) {
  auto disk = std::make_shared<faulty_file_system>();
  auto config = config_of("n1");
  config.files = disk;
  auto told = std::make_shared<std::promise<std::string>>();
  config.on_fatal = [told](const std::string& reason) { told->set_value(reason); };
  auto running = node::launch(config);
  kv_client client{*running};
  ASSERT_TRUE(client.put("a", "1").ok());
  // An open watch must not keep the node from its end.
  grpc::ClientContext watching;
  auto stub = etcdserverpb::Watch::NewStub(channel_to(*running));
  auto watch = stub->Watch(&watching);
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("a");
  etcdserverpb::WatchResponse created;
  ASSERT_TRUE(watch->Write(request) && watch->Read(&created));
  disk->failing = true;
  EXPECT_FALSE(client.put("a", "2", 2s).ok());
  auto reason = told->get_future();
  ASSERT_EQ(reason.wait_for(test::patience()), std::future_status::ready);
  EXPECT_NE(reason.get().find("the disk is gone"), std::string::npos);
  running.reset();

  disk->failing = false;
  config.on_fatal = nullptr;
  auto again = node::launch(config);
  EXPECT_EQ((kv_client{*again}.get("a")), "1");
}

} // namespace
} // namespace troupe
