#include "actors/client/recipes/lease_keeper.hpp"
#include "test/actors/client/recipes/recipe_fixture.hpp"

namespace troupe::clients {
namespace {

class lease_keeper_test : public recipe_fixture {
protected:
  using recipe_fixture::recipe_fixture;

  void start(std::chrono::seconds valid_for) {
    keeper = keep_alive(client, 7, loop.now() + valid_for,
                        {.on_renewed =
                           [this](const auto&, time_point until) {
                             valid_until.push_back(until);
                             if (stops_when_renewed)
                               keeper.reset();
                           },
                         .on_lost =
                           [this](const call_status& status) {
                             keeper.reset();
                             lost = status;
                             lost_at = loop.now();
                           }});
  }

  void renew(std::int64_t ttl) {
    EXPECT_EQ(stream().request<pb::LeaseKeepAliveRequest>().id(), 7);
    respond<pb::LeaseKeepAliveResponse>(stream(), "ID: 7 TTL: " + std::to_string(ttl));
  }

  const time_point begin = loop.now();
  bool stops_when_renewed = false;
  std::vector<time_point> valid_until;
  std::optional<call_status> lost;
  time_point lost_at;
  operation_ptr keeper;
};

TEST_F(lease_keeper_test, renews_every_third_of_ttl_and_counts_from_sending) {
  start(9s);
  loop.advance(1s);
  renew(9);
  loop.advance(1999ms);
  EXPECT_THAT(streams(), IsEmpty());
  loop.advance(1ms);
  renew(9);
  EXPECT_THAT(valid_until, ElementsAre(begin + 9s, begin + 12s));
}

TEST_F(lease_keeper_test, reports_lease_that_is_gone) {
  start(9s);
  renew(0);
  EXPECT_EQ(lost.value().code, grpc_code::not_found);
  EXPECT_THAT(valid_until, IsEmpty());
}

TEST_F(lease_keeper_test, leaves_silent_member_after_half_of_remaining_time) {
  start(8s);
  loop.advance(4100ms);
  EXPECT_EQ(cluster.members[1]->streams.size(), 1u);
  renew(8);
  loop.advance(5s);
  EXPECT_FALSE(lost);
}

TEST_F(lease_keeper_test, reports_loss_at_valid_until_when_all_are_silent) {
  start(5s);
  renew(3);
  loop.advance(1min);
  EXPECT_EQ(lost.value().code, grpc_code::deadline_exceeded);
  EXPECT_EQ(lost_at, begin + 3s);
  EXPECT_THAT(streams(), IsEmpty());
}

TEST_F(lease_keeper_test, loss_carries_tls_failure) {
  for (auto* member : cluster.members) {
    member->disconnect();
    member->diagnosis = {.code = grpc_code::unavailable,
                         .connection_problem = "certificate is not trusted",
                         .tls_failure = true};
  }
  start(5s);
  loop.advance(1min);
  EXPECT_TRUE(lost.value().tls_failure);
  EXPECT_THAT(lost->connection_problem, testing::HasSubstr("not trusted"));
  EXPECT_EQ(lost_at, begin + 5s);
}

TEST_F(lease_keeper_test, retries_outages_and_ends_on_refusal) {
  start(60s);
  for (const auto& status :
       {fake::broken_connection(), fake::status_for(errc::too_many_requests), call_status{}})
    end_and_await_retry(stream(), status);
  EXPECT_FALSE(lost);
  end_and_await_retry(stream(), {grpc_code::permission_denied, "denied"});
  EXPECT_EQ(lost.value().code, grpc_code::permission_denied);
}

TEST_F(lease_keeper_test, huge_ttl_does_not_overflow) {
  start(5s);
  renew(std::numeric_limits<std::int64_t>::max());
  loop.advance(24h);
  EXPECT_FALSE(lost);
  EXPECT_THAT(streams(), IsEmpty());
}

TEST_F(lease_keeper_test, renewal_handler_may_destroy_the_keeper) {
  stops_when_renewed = true;
  start(5s);
  renew(3);
  loop.advance(1min);
  EXPECT_FALSE(lost);
  EXPECT_EQ(cluster.members[0]->streams.size(), 1u);
}

class lease_with_user_test : public lease_keeper_test {
protected:
  lease_with_user_test() : lease_keeper_test{{.user = "alice", .password = "secret"}} {}
};

TEST_F(lease_with_user_test, logs_in_again_when_token_expires) {
  start(5s);
  respond<pb::AuthenticateResponse>(call(), "token: 'first'");
  stream().end({grpc_code::unauthenticated, "etcdserver: invalid auth token"});
  respond<pb::AuthenticateResponse>(call(), "token: 'second'");
  EXPECT_EQ(stream().headers.token, "second");
  renew(5);
  EXPECT_EQ(valid_until.size(), 1u);
}

} // namespace
} // namespace troupe::clients
