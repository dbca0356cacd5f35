#include "actors/client/api/client_runtime.hpp"
#include "actors/client/api/lease_holder.hpp"
#include "actors/client/api/requests.hpp"
#include "test/support/fake_transport.hpp"
#include "test/support/text_message.hpp"

#include <gtest/gtest.h>

namespace troupe::clients {

namespace {

using namespace std::chrono_literals;

class holder : public testing::Test {
protected:
  void hold(const hold_request& request) {
    held.emplace(on, request,
                 hold_handlers{.on_acquired = [this](const auto&, const auto&) { acquired = true; },
                               .on_extended = [this](time_point until) { valid_until = until; },
                               .on_end =
                                 [this](const kv::error& reason, bool) {
                                   end = reason;
                                   held.reset();
                                 }});
    cluster.loop->run();
  }

  fake::server_call& last_call() {
    return *cluster.members[0]->calls.back();
  }

  void grant() {
    pb::LeaseGrantResponse response;
    response.set_id(7);
    response.set_ttl(10);
    last_call().respond(response);
    cluster.loop->run();
  }

  fake::scripted_cluster cluster;
  call_context on{*cluster.client, 5s};
  std::optional<lease_holder> held;
  bool acquired = false;
  time_point valid_until;
  std::optional<kv::error> end;
};

TEST(abandoned_leases, wait_one_second_in_total_while_the_cluster_does_not_respond) {
  const auto loop = std::make_shared<fake::manual_loop>();
  auto transport = std::make_unique<fake::scripted_channel>(*loop);
  const auto& calls = transport->calls;
  backend parts{.loop = loop};
  parts.channels.push_back(std::move(transport));
  client_runtime runtime{std::move(parts), {}};
  int returned = 0;
  const auto abandon = [&] {
    runtime.abandon(runtime.new_id(), {lease_id{7}}, [&](const auto&) { ++returned; });
    loop->run();
  };
  abandon();
  EXPECT_EQ(returned, 0);
  loop->advance(1s);
  abandon();
  EXPECT_EQ(returned, 2);
  ASSERT_EQ(calls.size(), 2U);
  for (const auto& call : calls)
    call->respond(pb::LeaseRevokeResponse{});
  loop->run();
  abandon();
  EXPECT_EQ(returned, 2) << "it waits again once the cluster responds";
  calls.back()->respond(pb::LeaseRevokeResponse{});
  loop->run();
  EXPECT_EQ(returned, 3);
}

TEST(lock_on_existing_lease, revokes_its_own_lease_and_deletes_its_key_until_that_succeeds) {
  const auto loop = std::make_shared<fake::manual_loop>();
  auto transport = std::make_unique<fake::scripted_channel>(*loop);
  const auto& member = *transport;
  backend parts{.loop = loop};
  parts.channels.push_back(std::move(transport));
  client_runtime runtime{std::move(parts), {}};
  const auto last = [&] -> auto& {
    loop->run();
    return *member.calls.back();
  };
  const auto id = runtime.new_id();
  runtime.hold(id, kv::campaign{.name = "e", .lease = {5}},
               {[](const auto&, const auto&) { FAIL(); }, [](time_point) {}, [](auto&&...) {}});
  loop->run();
  member.streams.at(0)->respond(test::parse<pb::LeaseKeepAliveResponse>("ID: 5 TTL: 60"));
  last().respond(test::parse<pb::LeaseGrantResponse>("ID: 7 TTL: 60"));
  EXPECT_EQ(last().request<pb::TxnRequest>().success(0).request_put().lease(), 7);

  // The attempt to join has no response, so it may be applied at any later time.
  runtime.abandon(id, {}, [](const auto&) {});
  for (const bool succeeds : {false, true}) {
    ASSERT_EQ(last().headers.method, rpc_method::lease_revoke);
    EXPECT_EQ(last().request<pb::LeaseRevokeRequest>().id(), 7);
    last().respond(pb::LeaseRevokeResponse{});
    EXPECT_EQ(last().request<pb::DeleteRangeRequest>().key(), "e/7");
    if (succeeds)
      last().respond(pb::DeleteRangeResponse{});
    else
      last().end(fake::broken_connection());
    loop->advance(2s);
  }
  EXPECT_FALSE(last().is_open());
}

TEST_F(holder, counts_the_ttl_from_the_request_and_reports_the_loss_by_then) {
  const auto sent = cluster.loop->now();
  hold(kv::grant{10s});
  cluster.loop->advance(2s);
  grant();
  EXPECT_TRUE(acquired);
  EXPECT_EQ(valid_until, sent + 10s);
  cluster.members[0]->disconnect();
  cluster.loop->advance(8s - 1ms);
  EXPECT_FALSE(end);
  cluster.loop->advance(1ms);
  EXPECT_EQ(end.value().code(), kv::error_code::unavailable);
}

TEST_F(holder, renews_a_lease_whose_grant_was_slow_before_it_reports_it) {
  on.timeout = 1min;
  hold(kv::grant{10s});
  cluster.loop->advance(11s);
  grant();
  EXPECT_FALSE(acquired);
  ASSERT_FALSE(end);
  pb::LeaseKeepAliveResponse renewal;
  renewal.set_ttl(10);
  cluster.members[0]->streams.at(0)->respond(renewal);
  cluster.loop->run();
  EXPECT_TRUE(acquired);
  EXPECT_FALSE(end);
  EXPECT_EQ(valid_until, cluster.loop->now() + 10s);
}

TEST_F(holder, reports_the_loss_a_margin_before_the_last_renewal_expires) {
  hold(kv::grant{.ttl = 10s, .margin = 2s});
  cluster.loop->advance(1s);
  grant();
  pb::LeaseKeepAliveResponse renewal;
  renewal.set_ttl(10);
  cluster.members[0]->streams.at(0)->respond(renewal);
  cluster.loop->run();
  cluster.loop->advance(8s - 1ms);
  EXPECT_FALSE(end);
  cluster.loop->advance(1ms);
  EXPECT_EQ(end.value().code(), kv::error_code::unavailable);
}

TEST_F(holder, limits_the_margin_to_a_third_of_the_ttl) {
  hold(kv::grant{.ttl = 10s, .margin = kv::forever});
  grant();
  cluster.loop->advance(6666ms);
  EXPECT_FALSE(end);
  cluster.loop->advance(1ms);
  EXPECT_TRUE(end);
}

TEST_F(holder, gives_up_one_timeout_after_max_wait_if_the_cluster_does_not_respond) {
  hold(kv::claim{.name = "q", .max_wait = 1s});
  grant();
  cluster.loop->advance(6s);
  ASSERT_EQ(last_call().headers.method, rpc_method::lease_revoke);
  last_call().respond(pb::LeaseRevokeResponse{});
  cluster.loop->run();
  EXPECT_EQ(end.value().code(), kv::error_code::timeout);
}

TEST_F(holder, recognizes_its_claim_after_an_unknown_outcome) {
  const std::string item = "responses { response_range { kvs { key: 'q/01' } } }";
  hold(kv::claim{"q"});
  grant();
  last_call().respond(test::parse<pb::TxnResponse>("responses {} " + item));
  cluster.loop->run();
  last_call().end(fake::broken_connection());
  cluster.loop->advance(1s);
  last_call().respond(test::parse<pb::TxnResponse>(
    "responses { response_range { kvs { key: '__q/claims/01' lease: 7 } } } " + item));
  cluster.loop->run();
  EXPECT_TRUE(acquired);
}

TEST_F(holder, refuses_a_lock_without_a_name) {
  hold(kv::lock{""});
  EXPECT_EQ(end.value().code(), kv::error_code::invalid_argument);
  EXPECT_TRUE(cluster.members[0]->calls.empty());
}

TEST_F(holder, revokes_its_lease_before_it_reports_a_refused_lock) {
  hold(kv::lock{"name"});
  grant();
  last_call().fail(errc::permission_denied);
  cluster.loop->run();
  ASSERT_EQ(last_call().headers.method, rpc_method::lease_revoke);
  EXPECT_FALSE(end);
  last_call().respond(pb::LeaseRevokeResponse{});
  cluster.loop->run();
  EXPECT_EQ(end.value().code(), kv::error_code::permission_denied);
  EXPECT_FALSE(acquired);
}

TEST_F(holder, write_with_an_unknown_outcome_is_reported_and_not_repeated) {
  const auto put = start<kv::put_result>(
    on, unary::rpc_of(kv::put{"key", "value"}),
    [this](result_or_error<kv::put_result>&& it) { end = std::get<kv::error>(it); });
  cluster.loop->run();
  last_call().end(fake::broken_connection());
  cluster.loop->advance(1min);
  EXPECT_EQ(end.value().outcome(), kv::outcome::unknown);
  EXPECT_EQ(cluster.members[0]->calls.size(), 1);
}

} // namespace

} // namespace troupe::clients
