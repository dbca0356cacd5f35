#include "actors/relay/access/upstream_authority.hpp"
#include "messages/proto/relay.pb.h"
#include "test/support/fake_transport.hpp"

#include <gtest/gtest.h>
#include <optional>

namespace troupe::relays {
namespace {

class upstream_authority_test : public testing::Test {
protected:
  using metadata = std::vector<std::pair<std::string, std::string>>;

  std::unique_ptr<watch::access_holder> ask(const credentials_v1& credentials,
                                            std::vector<mvcc::key_range> ranges = {{"a", "b"}}) {
    auto holder = handle->open(credentials, [this](auto x) { updates.push_back(std::move(x)); });
    holder->request(std::move(ranges));
    cluster.loop->run();
    return holder;
  }

  clients::fake::server_call& last_call() {
    return *calls.at(calls.size() - 1);
  }

  void fail(errc error) {
    last_call().fail(error);
    cluster.loop->run();
  }

  void respond(const google::protobuf::MessageLite& response = etcdserverpb::TxnResponse{}) {
    last_call().respond(response);
    cluster.loop->run();
  }

  clients::fake::scripted_cluster cluster{1, {.user = "relay", .password = "secret"}};
  std::vector<clients::fake::server_call_ptr>& calls = cluster.members[0]->calls;
  std::optional<upstream_authority> authority{std::in_place, cluster.loop, *cluster.client,
                                              metadata{{"name", "value"}},
                                              access_options{.max_logins = 1}};
  std::shared_ptr<watch::watch_authority> handle = authority->handle();
  std::vector<watch::access_update> updates;
};

TEST_F(upstream_authority_test, checks_with_a_transaction_that_executes_nothing) {
  const auto holder =
    ask({.token = "t"}, {{"a", "b"}, mvcc::key_range::of("k", ""), {"x", std::nullopt}});
  fail(errc::unimplemented);
  EXPECT_EQ(last_call().headers.token, "t");
  EXPECT_EQ(last_call().request<etcdserverpb::TxnRequest>().ShortDebugString(),
            R"(failure { request_range { key: "a" range_end: "b" } } )"
            R"(failure { request_range { key: "k" } } )"
            R"(failure { request_range { key: "x" range_end: "\000" } })");
  respond();
  EXPECT_EQ(updates.at(0).verdicts, std::vector(3, errc::none));
  cluster.loop->advance(std::chrono::seconds{5});
  EXPECT_EQ(calls.size(), 3U);
}

TEST_F(upstream_authority_test, rechecks_with_the_ticket_and_on_an_older_member_with_the_token) {
  const auto holder = ask({.token = "t"});
  troupepb::CheckWatchResponse issued;
  issued.set_ticket("ticket");
  respond(issued);
  cluster.loop->advance(std::chrono::seconds{5});
  EXPECT_EQ(last_call().headers.token, "");
  EXPECT_EQ(last_call().request<troupepb::CheckWatchRequest>().ShortDebugString(),
            R"(ranges { key: "a" range_end: "b" } ticket: "ticket")");
  fail(errc::unimplemented);
  EXPECT_EQ(last_call().headers.method, rpc_method::kv_txn);
  EXPECT_EQ(last_call().headers.token, "t");
  fail(errc::auth_old_revision);
  EXPECT_EQ(updates.at(1).kind, watch::access_update::what::ended);
}

TEST_F(upstream_authority_test, checks_a_range_from_the_empty_key_from_the_least_valid_key) {
  const auto holder = ask({.token = "t"}, {{"", std::nullopt}, {"", "b"}});
  fail(errc::unimplemented);
  EXPECT_EQ(last_call().request<etcdserverpb::TxnRequest>().ShortDebugString(),
            R"(failure { request_range { key: "\000" range_end: "\000" } } )"
            R"(failure { request_range { key: "\000" range_end: "b" } })");
}

TEST_F(upstream_authority_test, never_checks_as_the_relay) {
  const auto holder = ask({});
  ASSERT_EQ(calls.size(), 1U);
  EXPECT_EQ(last_call().headers.token, "");
  EXPECT_EQ(last_call().headers.metadata,
            (metadata{{"name", "value"}, {"grpcgateway-accept", "*/*"}}));
  fail(errc::user_empty);
  EXPECT_EQ(updates.at(0).verdicts, std::vector{errc::user_empty});
  EXPECT_EQ(calls.size(), 1U);
}

TEST_F(upstream_authority_test, replaces_tokens_that_cannot_be_metadata) {
  for (const auto& token : {std::string{"a\r\nb: c"}, std::string{" a"}, std::string(9000, 'x')}) {
    const auto holder = ask({.token = token});
    EXPECT_EQ(last_call().headers.token, "invalid");
    fail(errc::invalid_auth_token);
  }
  EXPECT_EQ(updates.size(), 3U);
}

TEST_F(upstream_authority_test, checks_with_a_range_if_transactions_exceed_the_quota) {
  const auto holder = ask({.token = "t"});
  fail(errc::unimplemented);
  fail(errc::no_space);
  EXPECT_EQ(last_call().request<etcdserverpb::RangeRequest>().revision(), INT64_MAX);
  fail(errc::future_revision);
  EXPECT_EQ(updates.at(0).verdicts, std::vector{errc::none});
}

TEST_F(upstream_authority_test, logs_a_subscriber_in_and_bounds_pending_logins) {
  const auto first = ask({.user = "alice", .password = "p"});
  EXPECT_EQ(last_call().request<etcdserverpb::AuthenticateRequest>().password(), "p");
  const auto second = ask({.user = "bob"});
  EXPECT_EQ(updates.at(0).error, errc::too_many_requests);
  etcdserverpb::AuthenticateResponse login;
  login.set_token("issued");
  respond(login);
  EXPECT_EQ(last_call().headers.token, "issued");
  const auto third = ask({.user = "carol"});
  fail(errc::auth_failed);
  EXPECT_EQ(updates.at(1).error, errc::auth_failed);
}

TEST_F(upstream_authority_test, sends_no_update_to_a_destroyed_holder) {
  auto holder = ask({.token = "t"});
  last_call().respond(etcdserverpb::TxnResponse{});
  holder.reset();
  cluster.loop->advance(std::chrono::seconds{10});
  EXPECT_TRUE(updates.empty());
  EXPECT_EQ(cluster.loop->timer_count(), 0U);
}

TEST_F(upstream_authority_test, holders_may_outlive_it) {
  const auto before = ask({.token = "t"});
  authority.reset();
  const auto after = ask({.token = "u"});
  ASSERT_EQ(calls.size(), 1U);
  EXPECT_TRUE(last_call().canceled);
}

} // namespace
} // namespace troupe::relays
