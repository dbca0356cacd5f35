#include "test/actors/relay/access/access_fixture.hpp"

namespace troupe::relays {
namespace {

using namespace std::chrono_literals;

/// A watch whose token has just expired.
class access_ticket_test : public access_fixture {
protected:
  void SetUp() override {
    has_tickets = true;
    token_ttl = 1s;
    id = watch("alice", {key("a/1"), key("b/1")});
    pass(1100ms);
    expired = {"alice"};
  }

  holder_id id = {};
};

TEST_F(access_ticket_test, an_expired_token_keeps_its_watches_and_gets_no_new_one) {
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(verdicts("alice", {key("a/1")}), verdict_list{errc::invalid_auth_token});
    EXPECT_EQ(checks_within(60s), 12U);
    EXPECT_TRUE(updates[id].empty());
  }
}

TEST_F(access_ticket_test, a_new_watch_ends_a_stream_whose_token_has_expired_but_only_once) {
  ask_more(id, {key("a/1"), key("a/2")});
  answer_all();
  EXPECT_EQ(take(id, update_kind::ended).error, errc::unhealthy);
  EXPECT_EQ(verdicts("alice", {key("a/1")}), verdict_list{errc::invalid_auth_token});
}

TEST_F(access_ticket_test, a_valid_token_is_confirmed_once_for_many_watches) {
  expired.clear();
  const auto before = checks;
  for (int i = 0; i < 10; ++i)
    watch("alice", {key("a/1")});
  EXPECT_EQ(checks, before + 1);
}

TEST_F(access_ticket_test, a_revocation_or_deletion_ends_watches_at_the_next_recheck) {
  grants["alice"].pop_back();
  pass(4100ms);
  EXPECT_EQ(take(id, update_kind::revoked).ranges, range_list{key("b/1")});
  grants.erase("alice");
  pass(5s);
  take(id, update_kind::ended);
}

TEST_F(access_ticket_test, an_upstream_without_tickets_ends_the_stream) {
  has_tickets = false;
  pass(4s);
  EXPECT_EQ(take(id, update_kind::ended).error, errc::unhealthy);
}

} // namespace
} // namespace troupe::relays
