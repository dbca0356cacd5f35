#include "test/actors/watch/auth_states.hpp"
#include "test/actors/watch/session_fixture.hpp"

#include <gtest/gtest.h>
#include <map>
#include <string>

namespace troupe::watch {
namespace {

class session_permissions_test : protected auth_states, public session_fixture {
protected:
  using reasons = std::map<std::int64_t, std::string>;

  static constexpr const char* denied =
    "rpc error: code = PermissionDenied desc = etcdserver: permission denied";
  static constexpr const char* no_user =
    "rpc error: code = InvalidArgument desc = etcdserver: user name is empty";

  session_permissions_test() : session_fixture({.auth = shared}) {
    act_as(alice());
  }

  void act_as(const caller& who) {
    sender = std::make_shared<caller>(who);
  }

  static WatchRequest watch_of(const std::string& key, const std::string& range_end = {}) {
    WatchRequest request;
    request.mutable_create_request()->set_key(key);
    request.mutable_create_request()->set_range_end(range_end);
    return request;
  }

  /// Returns the cancel reason of the response to a create request; empty if it is accepted.
  std::string refusal(const WatchRequest& request) {
    send(request);
    EXPECT_TRUE(take<enroll_watches>());
    registered();
    const auto response = answer().value_or(WatchResponse{});
    EXPECT_TRUE(response.created());
    EXPECT_EQ(response.canceled(), response.watch_id() == -1);
    return response.cancel_reason();
  }

  /// Checks the permissions, and returns the cancel reasons of the watches that end.
  reasons canceled() {
    reasons result;
    core.check_permissions(out);
    if (take<end_watches>())
      core.on_dropped(100, term_t{7}, out);
    while (const auto response = answer()) {
      EXPECT_TRUE(response->canceled());
      result[response->watch_id()] = response->cancel_reason();
    }
    return result;
  }
};

TEST_F(session_permissions_test, rejects_watch_outside_role_range) {
  EXPECT_EQ(refusal(watch_of("a", "m")), "");
  EXPECT_EQ(refusal(watch_of("a", "n")), denied);
  EXPECT_EQ(refusal(watch_of("m")), denied);
  EXPECT_EQ(core.watches(), 1U);
}

// CVE-2026-73499
TEST_F(session_permissions_test, permission_for_one_key_does_not_cover_all_keys_from_it) {
  let_alice_read("k", "");
  EXPECT_EQ(refusal(watch_of("k")), "");
  EXPECT_EQ(refusal(watch_of("k", {'\0'})), denied);
}

TEST_F(session_permissions_test, an_empty_key_is_checked_as_the_zero_byte) {
  EXPECT_EQ(refusal(watch_of("", "m")), denied);
  let_alice_read({'\0'}, "m");
  EXPECT_EQ(refusal(watch_of("", "m")), "");
}

TEST_F(session_permissions_test, refuses_bad_credentials_with_the_texts_of_etcd) {
  sender = nullptr;
  EXPECT_EQ(refusal(watch_of("k")), no_user);
  act_as({.proven_by = caller::proof::invalid_token});
  EXPECT_EQ(refusal(watch_of("k")),
            "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token");
  act_as(alice(caller::proof::jwt));
  EXPECT_EQ(refusal(watch_of("k")),
            "rpc error: code = InvalidArgument desc = etcdserver: revision of auth store is old");
}

TEST_F(session_permissions_test, a_revocation_cancels_only_the_watches_it_concerns) {
  const auto kept = open(watch_of("b"));
  const auto lost = open(watch_of("b", "l"));
  let_alice_read("a", "c");
  EXPECT_EQ(canceled(), (reasons{{lost.watch, denied}}));
  deliver(lost, 101, 1);
  nothing_more();
  deliver(kept, 101, 1);
  EXPECT_EQ(answers().size(), 1U);
}

TEST_F(session_permissions_test, deleting_the_user_cancels_its_watches) {
  const auto lost = open(watch_of("b"));
  change([](auth::auth_state& state) { state.erase_user("alice"); });
  EXPECT_EQ(canceled(), (reasons{{lost.watch, denied}}));
}

TEST_F(session_permissions_test, losing_the_root_role_leaves_the_watches_that_other_roles_permit) {
  change([](auth::auth_state& state) { state.set_user("alice", {.roles = {"reader", "root"}}); });
  open(watch_of("b"));
  const auto lost = open(watch_of("z"));
  change([](auth::auth_state& state) { state.set_user("alice", {.roles = {"reader"}}); });
  EXPECT_EQ(canceled(), (reasons{{lost.watch, denied}}));
}

TEST_F(session_permissions_test, an_expired_token_leaves_open_watches_alone) {
  open(watch_of("b"));
  act_as({.proven_by = caller::proof::invalid_token});
  EXPECT_NE(refusal(watch_of("c")), "");
  let_alice_read("a", "c");
  EXPECT_EQ(canceled(), reasons{});
  EXPECT_EQ(core.watches(), 1U);
}

TEST_F(session_permissions_test, enabling_auth_cancels_anonymous_watches) {
  set_enabled(false);
  sender = nullptr;
  const auto lost = open(watch_of("b"));
  set_enabled(true);
  EXPECT_EQ(canceled(), (reasons{{lost.watch, no_user}}));
}

TEST_F(session_permissions_test, a_token_shown_while_auth_was_off_does_not_keep_a_watch_open) {
  set_enabled(false);
  act_as(alice(caller::proof::jwt));
  const auto lost = open(watch_of("b"));
  set_enabled(true);
  EXPECT_EQ(canceled(), (reasons{{lost.watch, no_user}}));
}

TEST_F(session_permissions_test, enabling_auth_checks_watches_made_while_it_was_off) {
  act_as(alice(caller::proof::certificate));
  open(watch_of("b"));
  set_enabled(false);
  const auto lost = open(watch_of("z"));
  set_enabled(true);
  EXPECT_EQ(canceled(), (reasons{{lost.watch, denied}}));
}

TEST_F(session_permissions_test, a_watch_revoked_during_its_creation_is_created_and_then_canceled) {
  send(watch_of("b"));
  ASSERT_TRUE(take<enroll_watches>());
  let_alice_read("x", "");
  core.check_permissions(out);
  ASSERT_TRUE(take<end_watches>());
  registered();
  core.on_dropped(100, term_t{7}, out);
  EXPECT_TRUE(answer().value_or(WatchResponse{}).created());
  EXPECT_EQ(answer().value_or(WatchResponse{}).cancel_reason(), denied);
  nothing_more();
}

} // namespace
} // namespace troupe::watch
