#include "test/actors/relay/access/access_fixture.hpp"

namespace troupe::relays {
namespace {

using namespace std::chrono_literals;

class access_core_test : public access_fixture {
protected:
  access_core_test()
      : access_fixture({.serves = [](const mvcc::key_range& x) { return x.begin != "outside"; },
                        .max_unverified_tokens = 100}) {}
};

TEST_F(access_core_test, watchers_with_one_token_and_range_share_each_check) {
  std::vector<holder_id> holders(1000);
  for (auto& id : holders)
    id = ask("alice", {key("a/1")});
  EXPECT_TRUE(updates.empty());
  answer_all();
  for (const auto id : holders)
    ASSERT_EQ(take(id, update_kind::decided).verdicts, verdict_list{errc::none});
  watch("alice", {key("a/1")});
  EXPECT_EQ(checks, 1U);
  EXPECT_EQ(checks_within(4900ms), 0U);
  EXPECT_EQ(checks_within(100ms), 1U);
  EXPECT_EQ(checks_within(60s), 12U);
}

TEST_F(access_core_test, a_grant_serves_no_other_token_and_no_wider_range) {
  watch("alice", {range_of_prefix("a/")});
  EXPECT_EQ(verdicts("", {key("a/1")}), verdict_list{errc::user_empty});
  EXPECT_EQ(verdicts("forged", {key("a/1")}), verdict_list{errc::invalid_auth_token});
  EXPECT_EQ(verdicts("alice", {{"a/", std::nullopt}}), verdict_list{errc::permission_denied});
  EXPECT_EQ(core.token_count(), 1U);
}

TEST_F(access_core_test, finds_the_denied_ranges_of_a_batch) {
  EXPECT_EQ(verdicts("alice", {key("b/1"), key("a0"), key("outside"), key("a/1"), key("c")}),
            (verdict_list{errc::none, errc::permission_denied, watch::range_not_served, errc::none,
                          errc::permission_denied}));
}

TEST_F(access_core_test, a_new_permission_works_at_once) {
  EXPECT_EQ(verdicts("alice", {key("c")}), verdict_list{errc::permission_denied});
  grants["alice"].push_back(key("c"));
  watch("alice", {key("c")});
}

TEST_F(access_core_test, revokes_only_the_denied_range) {
  const auto both = watch("alice", {key("a/1"), key("b/1")});
  const auto other = watch("alice", {key("a/1")});
  grants["alice"].pop_back();
  pass(5100ms);
  const auto revoked = take(both, update_kind::revoked);
  EXPECT_EQ(revoked.ranges, range_list{key("b/1")});
  EXPECT_EQ(revoked.error, errc::permission_denied);
  core.release(both, revoked.ranges);
  pass(60s);
  EXPECT_TRUE(updates[both].empty() && updates[other].empty());
}

TEST_F(access_core_test, is_current_only_when_no_older_check_grants_anything) {
  const auto open = watch("alice", {key("b/1")});
  pass(4900ms);
  tick();
  const auto starting = ask("root", {key("b/1")});
  const auto older = std::exchange(in_flight, {});
  ASSERT_EQ(older.size(), 2U);
  grants = {{"alice", {}}, {"root", {}}};
  now += 1ms;
  access_output out;
  core.recheck_all(now, out);
  for (const auto& check : older)
    core.on_checked(check.id, errc::none, now, out);
  collect(out);
  EXPECT_FALSE(core.is_current());
  answer_all();
  EXPECT_EQ(take(starting, update_kind::decided).verdicts, verdict_list{errc::permission_denied});
  EXPECT_FALSE(core.is_current());
  tick();
  take(open, update_kind::revoked);
  EXPECT_TRUE(core.is_current());
}

TEST_F(access_core_test, a_late_release_of_a_revoked_range_keeps_its_new_grant_checked) {
  const auto id = watch("alice", {key("b/1")});
  const auto all = std::exchange(grants["alice"], {});
  pass(5s);
  grants["alice"] = all;
  ask_more(id, {key("b/1")});
  answer_all();
  take(id, update_kind::revoked);
  EXPECT_EQ(take(id, update_kind::decided).verdicts, verdict_list{errc::none});
  core.release(id, {key("b/1")});
  pass(20s);
  grants["alice"] = {};
  pass(5100ms);
  take(id, update_kind::revoked);
}

TEST_F(access_core_test, one_check_covers_anonymous_watches_until_auth_is_enabled) {
  auth_enabled = false;
  const auto first = watch("", keys("x", 1000));
  const auto second = watch("", keys("y", 1000));
  EXPECT_EQ(checks, 1U);
  EXPECT_EQ(checks_within(10s), 2U);
  auth_enabled = true;
  pass(5100ms);
  for (const auto id : {first, second}) {
    const auto revoked = take(id, update_kind::revoked);
    EXPECT_EQ(revoked.error, errc::user_empty);
    EXPECT_EQ(revoked.ranges, range_list{});
  }
}

TEST_F(access_core_test, an_expired_token_ends_running_streams_and_refuses_new_watches) {
  const auto running = watch("alice", {key("a/1")});
  grants.erase("alice");
  EXPECT_EQ(verdicts("alice", {key("a/2")}), verdict_list{errc::invalid_auth_token});
  EXPECT_EQ(take(running, update_kind::ended).error, errc::unhealthy);
  EXPECT_EQ(core.token_count(), 0U);
}

TEST_F(access_core_test, ends_streams_after_30_seconds_without_a_successful_check) {
  const auto id = watch("alice", {key("a/1")});
  reachable = false;
  pass(29s);
  reachable = true;
  pass(1s);
  reachable = false;
  pass(28s);
  EXPECT_TRUE(updates[id].empty());
  pass(2s);
  EXPECT_EQ(take(id, update_kind::ended).error, errc::unhealthy);
  EXPECT_EQ(core.token_count(), 0U);
}

TEST_F(access_core_test, a_new_watch_waits_for_the_upstream_for_10_seconds) {
  reachable = false;
  const auto early = ask("alice", {key("a/1")});
  pass(5s);
  const auto late = ask("alice", {key("a/1")});
  pass(5s);
  EXPECT_EQ(take(early, update_kind::ended).error, errc::unhealthy);
  reachable = true;
  pass(1s);
  EXPECT_EQ(take(late, update_kind::decided).verdicts, verdict_list{errc::none});
}

TEST_F(access_core_test, a_flood_of_bad_tokens_is_bounded_and_starves_no_known_token) {
  const auto running = watch("alice", {key("a/1")});
  for (int second = 0; second < 60; ++second) {
    for (int i = 0; i < 200; ++i)
      ask("hang" + std::to_string(last_holder), {key("a/1")});
    ASSERT_LE(core.token_count(), 101U);
    ASSERT_EQ(in_flight.size(), 32U);
    pass(1s);
  }
  EXPECT_EQ(take(holder_id{last_holder}, update_kind::ended).error, errc::too_many_requests);
  EXPECT_TRUE(updates[running].empty());
  watch("alice", {key("a/2")});
}

TEST_F(access_core_test, root_needs_one_check_for_any_number_of_ranges) {
  watch("root", keys("x", 10'000));
  watch("root", keys("y", 10'000));
  EXPECT_EQ(checks, 2U);
  EXPECT_EQ(checks_within(5s), 1U);
  EXPECT_EQ(denials, 0U);
}

TEST_F(access_core_test, a_limited_user_needs_one_check_for_all_ranges_in_its_prefixes) {
  const auto id = watch("alice", keys("a/service/", 5'000));
  for (const auto& range : keys("b/service/", 5'000))
    watch("alice", {range});
  EXPECT_LT(checks, 50U);
  EXPECT_EQ(checks_within(5s), 1U);
  EXPECT_EQ(verdicts("alice", {key("a0"), {"a/", "b"}}), verdict_list(2, errc::permission_denied));

  grants["alice"][0] = {"a/service/1", "a0"};
  pass(5100ms);
  EXPECT_EQ(take(id, update_kind::revoked).ranges, range_list{key("a/service/0")});
  pass(5s);
  EXPECT_LE(checks_within(5s), 10U);
  EXPECT_TRUE(updates[id].empty());
}

TEST_F(access_core_test, ends_the_stream_instead_of_revoking_very_many_ranges_one_by_one) {
  const auto id = watch("alice", keys("b/", 5'000));
  grants["alice"].pop_back();
  EXPECT_LT(checks_within(5s), 1'100U);
  take(id, update_kind::revoked);
  EXPECT_EQ(take(id, update_kind::ended).error, errc::unhealthy);
  EXPECT_EQ(core.token_count(), 0U);
}

TEST_F(access_core_test, grants_of_single_keys_are_checked_in_batches) {
  grants["bob"] = keys("k", 1280);
  watch("bob", grants["bob"]);
  const auto searches = denials;
  EXPECT_LE(searches, 20U);
  EXPECT_EQ(checks_within(10s), 20U);
  EXPECT_EQ(denials, searches);
}

TEST_F(access_core_test, adapts_to_a_lower_limit_on_transactions) {
  max_txn_ops = 3;
  const auto id = watch("alice", keys("a/", 20));
  pass(60s);
  EXPECT_TRUE(updates[id].empty());
}

TEST_F(access_core_test, forgets_what_no_watch_uses) {
  const auto id = watch("alice", {key("a/1"), key("a/2")});
  core.release(id, {key("a/2")});
  watch("alice", {key("a/2")});
  core.close(holder_id{last_holder});
  EXPECT_EQ(checks, 1U);
  now += 5s;
  tick();
  EXPECT_EQ(in_flight.at(0).ranges, range_list{key("a/1")});
  core.close(id);
  answer_all();
  EXPECT_EQ(checks_within(60s), 0U);
  EXPECT_EQ(core.token_count(), 0U);
}

} // namespace
} // namespace troupe::relays
