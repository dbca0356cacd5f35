#include "actors/runtime/load/load_report.hpp"
#include "actors/runtime/load/load_tracker.hpp"
#include "actors/runtime/load/request_key.hpp"
#include "actors/runtime/load/space_saving.hpp"
#include "messages/proto/rpc.pb.h"
#include "messages/rpc.hpp"

#include <gtest/gtest.h>
#include <map>
#include <string>

namespace troupe::metrics {

namespace {

using namespace std::chrono_literals;
using calls_by_name = std::map<std::string, std::uint64_t>;

calls_by_name calls_in(const load_table& table) {
  calls_by_name result;
  for (const auto& entry : table)
    result[entry.name()] = entry.calls();
  return result;
}

struct load_tracking : testing::Test {
  void add(const std::string& remote, const std::string& key, load_amounts amounts = {.calls = 1}) {
    const call_metadata client{.remote = remote};
    tracker.add({.client = &client, .key = key}, amounts);
  }

  load_tracker tracker;
};

TEST(load_prefix, is_the_kubernetes_resource_or_the_first_folder) {
  const std::map<std::string, std::string> expected{
    {"/registry/pods/default/web.1", "/registry/pods/"},
    {"/registry/cert-manager.io/orders/default/a", "/registry/cert-manager.io/orders/"},
    {"/registry/health", "/registry/health"},
    {"/registry/", "/registry/"},
    {"/jobs/17/state", "/jobs/"},
    {"jobs/17", "jobs/"},
    {"session-0017", "session-"},
    {"/", "/"},
    {"", ""}};
  for (const auto& [key, prefix] : expected) {
    EXPECT_EQ(load_prefix_of(key), prefix);
    EXPECT_EQ(load_prefix_of(load_subprefix_of(key)), prefix);
  }
}

TEST(load_key, is_never_a_value_or_a_password) {
  etcdserverpb::TxnRequest txn;
  auto& put = *txn.add_success()->mutable_request_put();
  put.set_value("secret");
  EXPECT_EQ(first_key_of(rpc_method::kv_txn, txn.SerializeAsString()), "");
  put.set_key("key");
  const auto bytes = txn.SerializeAsString();
  for (std::size_t size = 0; size <= bytes.size(); ++size)
    EXPECT_EQ(first_key_of(rpc_method::kv_txn, bytes.substr(0, size)),
              size == bytes.size() ? "key" : "");
  etcdserverpb::AuthenticateRequest login;
  login.set_name("user");
  login.set_password("secret");
  EXPECT_EQ(first_key_of(rpc_method::auth_authenticate, login.SerializeAsString()), "");
}

TEST(load_space_saving, finds_a_late_heavy_name_without_overcounting_others) {
  space_saving table;
  for (int i = 0; i < 4000; ++i)
    table.add(i >= 2000 && i % 20 == 0 ? "heavy" : std::to_string(i), 1);
  ASSERT_EQ(table.entries().size(), space_saving::capacity);
  calls_by_name above_one;
  for (const auto& [name, amount] : table.entries())
    if (amount > 1)
      above_one[name] = amount;
  EXPECT_EQ(above_one, (calls_by_name{{"heavy", 100}}));
}

TEST_F(load_tracking, groups_connections_by_host_and_skips_internal_calls) {
  for (const auto* remote : {"[::1]:1", "[::1]:2", "unix", ""})
    add(remote, "");
  tracker.add({}, {.calls = 1});
  const auto report = tracker.report();
  EXPECT_EQ(calls_in(report.clients()), (calls_by_name{{"[::1]", 2}, {"unix", 1}}));
  EXPECT_EQ(report.connections_size(), 3);
  EXPECT_FALSE(report.sampled());
}

TEST_F(load_tracking, splits_only_a_dominant_subprefix_from_its_prefix) {
  for (int i = 0; i < 10; ++i) {
    add("a:1", "/jobs/" + std::to_string(i) + "/state");
    add("a:1", (i < 8 ? "/app/hot/" : "/app/") + std::to_string(i));
    add("a:1", std::string(1000, 'x'));
  }
  EXPECT_EQ(
    calls_in(tracker.report().prefixes()),
    (calls_by_name{{"/jobs/", 10}, {"/app/hot/", 8}, {"/app/", 2}, {std::string(128, 'x'), 10}}));
}

TEST_F(load_tracking, estimates_high_load_from_many_clients_in_a_bounded_report) {
  for (int i = 0; i < 30'000; ++i) {
    add("busy:1", "/busy/");
    add(std::to_string(i) + ":1", std::to_string(i) + "/");
  }
  add("lister:1", "/all/", {.keys_scanned = 5000});
  const auto report = tracker.report();
  EXPECT_TRUE(report.sampled());
  EXPECT_EQ(report.clients(0).name(), "lister");
  EXPECT_EQ(report.clients(0).keys_scanned(), 5000U);
  EXPECT_EQ(report.prefixes(1).name(), "/busy/");
  EXPECT_NEAR(static_cast<double>(report.clients(1).calls()), 30'000, 4500);
  EXPECT_EQ(report.clients_size(), max_reported_entries + 1);
}

TEST_F(load_tracking, forgets_load_after_a_minute) {
  for (auto now = 1000s; now <= 1205s; ++now) {
    tracker.advance(time_point{now});
    add(now < 1140s ? "old:1" : "new:1", "");
  }
  EXPECT_EQ(tracker.report().period_ms(), 65'000U);
  EXPECT_EQ(calls_in(tracker.report().clients()), (calls_by_name{{"new", 66}}));
  tracker.advance(time_point{1h});
  EXPECT_EQ(tracker.report().total().calls(), 0U);
}

TEST_F(load_tracking, keeps_the_slowest_requests_of_each_window) {
  const call_metadata client{.remote = "a:1"};
  tracker.advance({});
  for (int i = 0; i < 100; ++i)
    tracker.add_duration({&client}, (i * 37 % 100) * 1ms, 0);
  tracker.advance(time_point{30s});
  tracker.add_duration({&client}, 1ms, 0);
  const auto report = tracker.report();
  ASSERT_EQ(report.slowest_size(), 10);
  EXPECT_EQ(report.slowest(0).duration_us(), 99'000U);
  EXPECT_EQ(report.slowest(9).duration_us(), 90'000U);
  EXPECT_EQ(report.slowest(0).age_ms(), 30'000U);
  tracker.advance(time_point{70s});
  EXPECT_EQ(tracker.report().slowest_size(), 1);
}

TEST_F(load_tracking, merges_the_reports_of_members) {
  troupepb::LoadReport cluster;
  add("a:1", "", {.calls = 2, .bytes = 7});
  merge_load(cluster, tracker.report(), "m1");
  add("b:1", "");
  merge_load(cluster, tracker.report(), "m2");
  merge_load(cluster, {}, "idle");
  EXPECT_EQ(calls_in(cluster.clients()), (calls_by_name{{"a", 4}, {"b", 1}}));
  EXPECT_EQ(figures_of(cluster.total()), (load_figures{5, 14, 0, 0}));
}

} // namespace

} // namespace troupe::metrics
