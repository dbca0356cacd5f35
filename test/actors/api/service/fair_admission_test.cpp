// Which client's calls wait or are refused when the service is overloaded.

#include "test/actors/api/service/service_fixture.hpp"

#include <algorithm>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::service {
namespace {

/// Two small writes fit into the window, and eight writes or reads may wait.
struct fair_admission_test : testing::Test {
  fair_admission_test() {
    core.on(raft_status{.role = raft_role::leader, .term = {2}, .leader = {7}}, now, out);
  }

  /// The tens of `connection` are its host.
  void send(std::uint64_t connection, const google::protobuf::MessageLite& request = put("a"),
            rpc_method method = rpc_method::kv_put) {
    const auto remote = std::to_string(connection / 10) + ":" + std::to_string(connection);
    now += std::chrono::milliseconds{1};
    core.on({{{.call = {.connection = connection},
               .method = method,
               .body = blob{request.SerializeAsString()},
               .metadata = std::make_shared<call_metadata>(call_metadata{.remote = remote})}}},
            now, out);
  }

  /// Answers writes until none is left. Returns their connections in the order of proposal.
  std::vector<std::uint64_t> drain() {
    std::vector<std::uint64_t> order;
    for (std::uint64_t cost = 0; order.size() < out.to_await.size();) {
      cost += out.to_await[order.size()].cost;
      order.push_back(out.to_await[order.size()].call.connection);
      core.on(applied{.upto = {{2}, {5}}, .answered_cost = cost}, out);
    }
    EXPECT_TRUE(std::ranges::is_sorted(out.to_await, {}, &awaited_call::counter));
    EXPECT_TRUE(std::ranges::is_sorted(out.to_await, {}, &awaited_call::deadline));
    return order;
  }

  std::vector<std::uint64_t> refused() const {
    std::vector<std::uint64_t> result;
    for (const auto& answer : out.answers) {
      EXPECT_EQ(answer.error, errc::too_many_requests);
      result.push_back(answer.call.connection);
    }
    return result;
  }

  service_core core{
    {.max_waiting_reads = 8, .write_window_bytes = 2 * write_queue::entry_cost_bytes},
    {{{2}, {5}}, {{2}, {5}}}};
  service_output out;
  time_point now = start;
};

TEST_F(fair_admission_test, writes_take_turns_by_client_and_then_by_connection) {
  for (const auto connection : {11, 11, 11, 11, 12, 12, 21, 21})
    send(connection);
  EXPECT_EQ(out.to_propose.size(), 2U);
  EXPECT_THAT(drain(), testing::ElementsAre(11, 11, 11, 21, 12, 21, 11, 12));
}

TEST_F(fair_admission_test, a_large_write_counts_as_many_small_ones) {
  for (int i = 0; i < 3; ++i)
    send(11, put("a", std::string(100'000, 'x')));
  for (int i = 0; i < 3; ++i)
    send(21);
  EXPECT_THAT(drain(), testing::ElementsAre(11, 11, 21, 21, 21, 11));
}

TEST_F(fair_admission_test, a_lost_small_write_does_not_hold_the_room_of_a_large_one) {
  send(11);
  send(11, put("a", std::string(100'000, 'x')));
  core.on(applied{.upto = {{2}, {5}}, .answered_cost = out.to_await.at(1).cost}, out);
  send(21);
  EXPECT_EQ(out.to_propose.size(), 3U);
}

TEST_F(fair_admission_test, a_full_queue_refuses_a_write_of_the_heaviest_client) {
  for (const auto connection : {11, 11, 11, 12, 12, 13, 14, 21, 21, 21, 21})
    send(connection);
  EXPECT_THAT(refused(), testing::ElementsAre(12));
  EXPECT_EQ(drain().size(), 10U);
}

TEST_F(fair_admission_test, a_write_that_waits_too_long_is_refused_and_never_proposed) {
  for (const auto connection : {11, 11, 12})
    send(connection);
  core.on_tick(start + std::chrono::seconds{5}, out);
  EXPECT_TRUE(refused().empty());
  core.on_tick(start + std::chrono::seconds{6}, out);
  EXPECT_THAT(refused(), testing::ElementsAre(12));
  EXPECT_THAT(drain(), testing::ElementsAre(11, 11));
}

TEST_F(fair_admission_test, lists_leave_room_for_a_health_check) {
  auto list = range("a");
  list.set_range_end("z");
  for (int i = 0; i < 8; ++i)
    send(11, list, rpc_method::kv_range);
  send(21, range("/registry/health"), rpc_method::kv_range);
  EXPECT_THAT(refused(), testing::ElementsAre(11));
}

} // namespace
} // namespace troupe::service
