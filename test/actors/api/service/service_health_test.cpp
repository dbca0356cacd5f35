#include "test/actors/api/service/service_fixture.hpp"

#include <gmock/gmock.h>

namespace troupe::service {
namespace {

struct service_health_test : service_fixture {
  static constexpr member_health stalled{health_cause::log_stalled, false, false};

  static std::vector<std::int32_t> refused(const service_output& out) {
    std::vector<std::int32_t> streams;
    for (const auto& answer : out.answers)
      if (answer.error == errc::not_serving)
        streams.push_back(answer.call.stream);
    return streams;
  }
};

TEST_F(service_health_test, refuses_new_calls_until_it_serves_again) {
  using enum rpc_method;
  set_health({health_cause::replication_stalled, false, false});
  for (const auto method : {kv_put, kv_range, watch_watch, lease_keep_alive, lease_leases,
                            lock_lock, election_observe, cluster_member_add, auth_authenticate}) {
    const auto out = call(method, range("a"));
    EXPECT_THAT(refused(out), testing::ElementsAre(stream)) << shape_of(method).name;
    EXPECT_TRUE(out.to_propose.empty() && !out.to_confirm);
  }
  set_health({});
  EXPECT_EQ(call(kv_put, put("a")).to_propose.size(), 1U);
  EXPECT_TRUE(call(kv_range, range("a")).to_confirm);
}

TEST_F(service_health_test, still_serves_local_reads) {
  set_health(stalled);
  auto serializable = range("a");
  serializable.set_serializable(true);
  EXPECT_EQ(call(rpc_method::kv_range, serializable).points.size(), 1U);
  EXPECT_EQ(call(rpc_method::maintenance_status, "").points.size(), 1U);
  EXPECT_EQ(call(rpc_method::maintenance_snapshot, "").lists.size(), 1U);
}

TEST_F(service_health_test, status_lists_an_error_while_the_member_lags) {
  const auto lags = [&] {
    return call(rpc_method::maintenance_status, "").points.at(0).member_lags;
  };
  hear({.leader = {8}});
  EXPECT_FALSE(lags());
  set_health({health_cause::lagging, false, false});
  EXPECT_TRUE(lags());
}

TEST_F(service_health_test, renews_leases_while_only_the_disk_is_stalled) {
  for (const auto cause : {health_cause::apply_stalled, health_cause::log_stalled}) {
    set_health({cause, false, false});
    EXPECT_EQ(call(rpc_method::lease_keep_alive, "").leases.size(), 1U);
  }
}

TEST_F(service_health_test, refuses_waiting_calls_but_not_proposed_writes) {
  call(rpc_method::kv_put, put("proposed"));
  hear({});
  call(rpc_method::kv_put, put("parked"));
  call(rpc_method::kv_range, range("a"));
  call(rpc_method::cluster_member_remove, "");
  EXPECT_THAT(refused(set_health(stalled)), testing::UnorderedElementsAre(2, 3, 4));
  set_health({});
  EXPECT_TRUE(hear({.leader = {8}}).to_propose.empty());
}

TEST_F(service_health_test, refuses_nothing_if_no_member_does_better) {
  set_health({.writable = false});
  EXPECT_EQ(call(rpc_method::kv_put, put("a")).to_propose.size(), 1U);
  EXPECT_TRUE(call(rpc_method::kv_range, range("a")).to_confirm);
  EXPECT_EQ(call(rpc_method::watch_watch, "").watches.size(), 1U);
  EXPECT_EQ(call(rpc_method::lease_keep_alive, "").leases.size(), 1U);
}

TEST_F(service_health_test, admits_more_writes_while_the_log_is_slow) {
  const auto admitted = [&] {
    std::size_t count = 0;
    while (!call(rpc_method::kv_put, put("a")).to_propose.empty())
      ++count;
    return count;
  };
  set_health({.has_slow_log = true});
  const auto count = admitted();
  EXPECT_GT(count, write_queue::slow_log_window / operation_cost / 2);
  EXPECT_LE(count, write_queue::slow_log_window / operation_cost);
}

TEST_F(service_health_test, grpc_health_follows_the_member) {
  constexpr std::string_view serving = "\x08\x01";
  constexpr std::string_view not_serving = "\x08\x02";
  EXPECT_EQ(call(rpc_method::health_watch, "").answers.at(0).message.view(), serving);
  EXPECT_EQ(set_health(stalled).answers.at(0).message.view(), not_serving);
  EXPECT_EQ(call(rpc_method::health_check, "").answers.at(0).message.view(), not_serving);
  EXPECT_EQ(set_health({}).answers.at(0).message.view(), serving);
}

TEST(joining_member, does_not_end_a_watch_with_no_leader_unless_it_requires_one) {
  service_core core{{.joined = true}, {{}, {}}};
  core.announce({.member = {7}});
  service_output out;
  core.on({{{.kind = call_event::what::open, .method = rpc_method::watch_watch}}}, start, out);
  core.on_tick(start + core.limits().request_timeout, out);
  EXPECT_EQ(out.answers.at(0).error, errc::not_serving);
}

} // namespace
} // namespace troupe::service
