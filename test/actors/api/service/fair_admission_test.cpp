// Which client's calls wait or are refused when the service is overloaded.

#include "actors/api/service/write_cost.hpp"
#include "storage/auth/auth_commands.hpp"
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
            rpc_method method = rpc_method::kv_put, time_point deadline = time_point::max()) {
    const auto remote = std::to_string(connection / 10) + ":" + std::to_string(connection);
    now += std::chrono::milliseconds{1};
    core.on({{{.call = {.connection = connection},
               .method = method,
               .body = blob{request.SerializeAsString()},
               .metadata = std::make_shared<call_metadata>(call_metadata{.remote = remote}),
               .deadline = deadline}}},
            now, out);
  }

  /// Answers writes until none is left. Returns their connections in the order of proposal.
  std::vector<std::uint64_t> drain() {
    std::vector<std::uint64_t> order;
    while (order.size() < out.to_await.size()) {
      const auto next = out.to_await[order.size()];
      order.push_back(next.call.connection);
      answer(next.counter);
    }
    EXPECT_TRUE(std::ranges::is_sorted(out.to_await, {}, &awaited_call::counter));
    EXPECT_TRUE(std::ranges::is_sorted(out.to_await, {}, &awaited_call::deadline));
    return order;
  }

  void answer(std::uint64_t counter) {
    core.on(applied{.upto = {{2}, {5}}, .answered_counter = counter}, out);
  }

  void advance(std::chrono::milliseconds span) {
    core.on_tick(now += span, out);
  }

  std::vector<std::uint64_t> refused() const {
    std::vector<std::uint64_t> result;
    for (const auto& answer : out.answers) {
      EXPECT_EQ(answer.error, errc::too_many_requests);
      result.push_back(answer.call.connection);
    }
    return result;
  }

  service_core core{{.max_waiting_reads = 8, .write_window_bytes = 2 * operation_cost},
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
  answer(2);
  send(21);
  EXPECT_EQ(out.to_propose.size(), 3U);
}

TEST_F(fair_admission_test, a_full_queue_refuses_a_write_of_the_heaviest_client) {
  for (const auto connection : {11, 11, 11, 12, 12, 13, 14, 21, 21, 21, 21})
    send(connection);
  advance(std::chrono::milliseconds{900});
  EXPECT_TRUE(refused().empty()) << "a client that retries at once must not spin";
  advance(std::chrono::milliseconds{100});
  EXPECT_THAT(refused(), testing::ElementsAre(12));
  EXPECT_EQ(drain().size(), 10U);
}

TEST_F(fair_admission_test, a_write_that_waits_too_long_is_refused_and_never_proposed) {
  for (const auto connection : {11, 11, 11, 12})
    send(connection);
  advance(std::chrono::seconds{5});
  EXPECT_TRUE(refused().empty());
  ASSERT_EQ(out.to_await.size(), 3U) << "one write probes, in case the first two were lost";
  EXPECT_EQ(out.to_await[2].deadline, now + core.limits().request_timeout / 2);
  advance(std::chrono::seconds{1});
  EXPECT_THAT(refused(), testing::ElementsAre(12));
  EXPECT_THAT(drain(), testing::ElementsAre(11, 11, 11));
}

TEST_F(fair_admission_test, a_write_is_refused_before_its_clients_deadline) {
  send(11);
  send(11);
  send(12, put("a"), rpc_method::kv_put, now + std::chrono::seconds{1});
  advance(std::chrono::milliseconds{800});
  EXPECT_THAT(refused(), testing::ElementsAre(12));
}

TEST_F(fair_admission_test, a_write_that_would_miss_its_deadline_is_refused_and_never_proposed) {
  send(11);
  send(11);
  advance(std::chrono::milliseconds{1500});
  send(12, put("a"), rpc_method::kv_put, now + std::chrono::seconds{1});
  send(13);
  EXPECT_THAT(drain(), testing::ElementsAre(11, 11, 13));
  advance(std::chrono::milliseconds{50});
  EXPECT_THAT(refused(), testing::ElementsAre(12));
}

TEST_F(fair_admission_test, a_write_that_timed_out_in_an_outage_refuses_no_later_one) {
  send(11);
  core.on(raft_status{.term = {3}}, now, out);
  advance(std::chrono::seconds{7});
  answer(1);
  for (const auto connection : {12, 13})
    send(connection, put("a"), rpc_method::kv_put, now + std::chrono::seconds{5});
  core.on(raft_status{.term = {3}, .leader = {8}}, now, out);
  EXPECT_EQ(out.to_propose.size(), 3U);
}

TEST(write_cost, counts_operations_and_scans_inside_every_wrapper) {
  etcdserverpb::TxnRequest txn;
  txn.add_compare()->set_key("a");
  txn.add_success()->mutable_request_put()->set_key("a");
  txn.add_failure()->mutable_request_range()->set_key("a");
  const auto extra = [](const blob& command) { return write_cost(command) - command.size(); };
  EXPECT_EQ(extra(encode_command(command_kind::txn, txn.SerializeAsString())), 3 * operation_cost);
  txn.add_compare()->set_range_end("z");
  txn.mutable_failure(0)->mutable_request_range()->set_range_end("z");
  auto* nested = txn.add_success()->mutable_request_txn();
  nested->add_success()->mutable_request_delete_range()->set_range_end("z");
  const auto limited = encode_limited_txn({1, 1}, txn.SerializeAsString());
  EXPECT_EQ(
    extra(auth::encode_with_caller({}, command_kind::limited_txn, limited.view().substr(1))),
    (5 * operation_cost) + (3 * scan_cost));
  EXPECT_EQ(extra(encode_command(command_kind::txn, "\x12\x7f")), operation_cost) << "truncated";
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
