#include "messages/command.hpp"
#include "messages/rpc_table.hpp"
#include "test/actors/api/service/service_fixture.hpp"

namespace troupe::service {
namespace {

using namespace std::chrono_literals;

struct service_writes_test : service_fixture {};

TEST_F(service_writes_test, write_is_awaited_and_proposed_with_its_bytes_unchanged) {
  auto request = put("a");
  auto out = call(rpc_method::kv_put, request);
  ASSERT_EQ(out.to_await.size(), 1u);
  ASSERT_EQ(out.to_propose.size(), 1u);
  EXPECT_EQ(out.to_await[0].counter, out.to_propose[0].counter);
  EXPECT_EQ(out.to_await[0].call.stream, 1);
  EXPECT_EQ(out.to_await[0].deadline, start + 7s);
  auto command = decode_command(out.to_propose[0].payload);
  ASSERT_TRUE(command);
  EXPECT_EQ(command->kind, command_kind::put);
  EXPECT_EQ(command->body.view(), request.SerializeAsString());
  EXPECT_TRUE(out.answers.empty());
}

TEST_F(service_writes_test, counters_are_never_used_twice) {
  auto first = call(rpc_method::kv_put, put("a")).to_propose[0].counter;
  auto second = call(rpc_method::kv_put, put("a")).to_propose[0].counter;
  EXPECT_NE(first, second);
  EXPECT_NE(first, 0u);
}

TEST_F(service_writes_test, wrong_request_is_refused_before_it_is_proposed) {
  auto out = call(rpc_method::kv_put, put(""));
  EXPECT_TRUE(out.to_propose.empty());
  EXPECT_TRUE(out.to_await.empty());
  ASSERT_EQ(out.answers.size(), 1u);
  EXPECT_EQ(out.answers[0].error, errc::empty_key);
}

TEST_F(service_writes_test, body_that_is_no_protobuf_is_refused) {
  auto out = call(rpc_method::kv_put, std::string{"\xff\xff\xff"});
  ASSERT_EQ(out.answers.size(), 1u);
  EXPECT_EQ(out.answers[0].error, errc::malformed_message);
  EXPECT_EQ(out.answers[0].detail, "");
}

TEST_F(service_writes_test, transaction_deeper_than_parsers_like_is_proposed) {
  etcdserverpb::TxnRequest request;
  auto* innermost = &request;
  for (int depth = 0; depth < 100; ++depth)
    innermost = innermost->add_success()->mutable_request_txn();
  innermost->add_success()->mutable_request_put()->set_key("a");
  auto out = call(rpc_method::kv_txn, request.SerializeAsString());
  EXPECT_TRUE(out.answers.empty());
  EXPECT_EQ(out.to_propose.size(), 1u);
}

TEST_F(service_writes_test, too_large_proposal_is_refused) {
  auto out = call(rpc_method::kv_put, put("a", std::string(1'600'000, 'x')));
  EXPECT_TRUE(out.to_propose.empty());
  ASSERT_EQ(out.answers.size(), 1u);
  EXPECT_EQ(out.answers[0].error, errc::request_too_large);
}

TEST_F(service_writes_test, writes_wait_for_a_leader_in_order) {
  hear({.role = raft_role::follower});
  EXPECT_TRUE(call(rpc_method::kv_put, put("a")).to_propose.empty());
  auto second = call(rpc_method::kv_put, put("b"));
  EXPECT_TRUE(second.to_await.empty());
  EXPECT_TRUE(second.to_propose.empty());
  auto out = hear({.role = raft_role::leader, .term = {3}, .leader = {7}});
  ASSERT_EQ(out.to_propose.size(), 2u);
  EXPECT_LT(out.to_propose[0].counter, out.to_propose[1].counter);
  ASSERT_EQ(out.to_await.size(), 2u);
  EXPECT_EQ(out.to_await[1].counter, out.to_propose[1].counter);
  EXPECT_EQ(out.to_await[1].deadline, start + 7s);
  service_output later;
  core.on_tick(start + 7s, later);
  EXPECT_TRUE(later.answers.empty()) << "only the applier times out a proposed write";
  EXPECT_TRUE(hear({.role = raft_role::leader, .term = {4}, .leader = {8}}).to_propose.empty());
}

TEST_F(service_writes_test, write_that_waited_in_vain_is_never_proposed) {
  hear({.role = raft_role::follower});
  call(rpc_method::kv_put, put("a"));
  service_output out;
  core.on_tick(start + 7s, out);
  ASSERT_EQ(out.answers.size(), 1u);
  EXPECT_EQ(out.answers[0].error, errc::deadline_exceeded);
  EXPECT_TRUE(hear({.role = raft_role::leader, .term = {3}, .leader = {7}}).to_propose.empty());
}

TEST_F(service_writes_test, writes_that_wait_for_a_leader_are_bounded) {
  service_core bounded{{.max_parked_writes = 1}, {{{2}, {5}}, {{2}, {5}}}};
  service_output out;
  call_event event{.call = {.stream = 1},
                   .method = rpc_method::kv_put,
                   .body = blob{put("a").SerializeAsString()}};
  bounded.on({{event, event}}, start, out);
  bounded.on_tick(start + std::chrono::seconds{1}, out);
  ASSERT_EQ(out.answers.size(), 1u);
  EXPECT_EQ(out.answers[0].error, errc::too_many_requests);
}

etcdserverpb::LeaseGrantRequest lease(std::int64_t id, std::int64_t ttl_seconds) {
  etcdserverpb::LeaseGrantRequest request;
  request.set_id(id);
  request.set_ttl(ttl_seconds);
  return request;
}

/// What goes into the log for a grant.
etcdserverpb::LeaseGrantRequest proposed_grant(const service_output& out) {
  etcdserverpb::LeaseGrantRequest request;
  const auto command = proposed_command(out);
  EXPECT_EQ(command.kind, command_kind::lease_grant);
  EXPECT_TRUE(request.ParseFromString(std::string{command.body.view()}));
  return request;
}

TEST_F(service_writes_test, grant_is_completed_before_the_log_so_that_all_members_agree) {
  auto chosen = proposed_grant(call(rpc_method::lease_grant, lease(-5, 60)));
  EXPECT_EQ(chosen.id(), -5);
  EXPECT_EQ(chosen.ttl(), 60);
  auto first = proposed_grant(call(rpc_method::lease_grant, lease(0, 0)));
  auto second = proposed_grant(call(rpc_method::lease_grant, lease(0, -7)));
  EXPECT_GT(first.id(), 0);
  EXPECT_GT(second.id(), 0);
  EXPECT_NE(first.id(), second.id());
  EXPECT_EQ(first.ttl(), 2);
  EXPECT_EQ(second.ttl(), 2);
}

TEST_F(service_writes_test, grant_for_too_long_is_refused) {
  EXPECT_EQ(proposed_grant(call(rpc_method::lease_grant, lease(5, 9'000'000'000))).ttl(),
            9'000'000'000);
  auto out = call(rpc_method::lease_grant, lease(5, 9'000'000'001));
  EXPECT_TRUE(out.to_propose.empty());
  ASSERT_EQ(out.answers.size(), 1u);
  EXPECT_EQ(out.answers[0].error, errc::lease_ttl_too_large);
}

/// Requests that the check of their form passes, and grow the store.
std::string growing(rpc_method method) {
  etcdserverpb::TxnRequest txn;
  txn.add_success()->mutable_request_put()->set_key("a");
  return method == rpc_method::kv_put   ? put("a").SerializeAsString()
         : method == rpc_method::kv_txn ? txn.SerializeAsString()
                                        : lease(0, 9).SerializeAsString();
}

TEST_F(service_writes_test, what_an_alarm_forbids_is_not_proposed) {
  service_output none;
  auto raise = [&](raised_alarms alarms) { core.on(applied{{{2}, {5}}, {}, alarms}, none); };
  std::size_t seen = 0;
  for (const auto& rule : rpc_table()) {
    if (rule.effect != rpc_effect::adds_data)
      continue;
    SCOPED_TRACE(shape_of(rule.method).name);
    ++seen;
    for (auto [alarms, reason] : {std::pair{raised_alarms{.no_space = true}, errc::no_space},
                                  std::pair{raised_alarms{true, true}, errc::corrupt}}) {
      raise(alarms);
      const auto held = call(rule.method, growing(rule.method));
      const auto out = confirm(held);
      EXPECT_TRUE(held.to_propose.empty() && out.to_propose.empty());
      ASSERT_EQ(out.answers.size(), 1u);
      EXPECT_EQ(out.answers[0].error, reason);
    }
    raise({});
    EXPECT_EQ(call(rule.method, growing(rule.method)).to_propose.size(), 1u);
  }
  EXPECT_EQ(seen, 3u);
  raise({.no_space = true});
  EXPECT_EQ(call(rpc_method::kv_put, put("")).answers.at(0).error, errc::empty_key)
    << "the form is looked at first";
  etcdserverpb::DeleteRangeRequest erase;
  erase.set_key("a");
  EXPECT_EQ(call(rpc_method::kv_delete_range, erase).to_propose.size(), 1u);
}

} // namespace
} // namespace troupe::service
