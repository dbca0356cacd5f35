#include "storage/auth/auth_queries.hpp"
#include "storage/auth/request_access.hpp"
#include "test/support/auth_fixture.hpp"

namespace troupe::auth {
namespace {

using test::certificate_of;

struct auth_store_test : testing::Test, test::memory_auth {
  const auth_state& state() const {
    return users.state();
  }

  caller token_of(const std::string& name, caller::proof kind) const {
    return {.proven_by = kind, .user = name, .token_revision = state().revision};
  }

  errc check_txn(const std::string& text) const {
    return check_request(state(), certificate_of("alice"),
                         test::parse<etcdserverpb::TxnRequest>(text));
  }
};

TEST_F(auth_store_test, enabling_needs_the_user_root_with_the_role_root) {
  EXPECT_EQ(apply("enable {}"), errc::root_user_missing);
  apply("user_add { name: 'root' }");
  EXPECT_EQ(apply("enable {}"), errc::root_role_missing);
  apply("user_grant_role { user: 'root' role: 'root' }");
  EXPECT_EQ(apply("enable {}"), errc::none);
  EXPECT_EQ(state().revision, 3U) << "enabling does not count";
}

TEST_F(auth_store_test, a_refused_command_changes_nothing) {
  enable();
  const auto before = store.digest();
  const std::vector<std::pair<std::string, errc>> refused = {
    {"user_delete { name: 'root' }", errc::invalid_auth_management},
    {"role_delete { role: 'root' }", errc::invalid_auth_management},
    {"user_revoke_role { name: 'root' role: 'root' }", errc::invalid_auth_management},
    {"user_add { name: 'alice' }", errc::user_exists},
    {"user_add {}", errc::user_empty},
    {"role_add {}", errc::role_empty},
    {"role_add { name: 'app' }", errc::role_exists},
    {"user_change_password { name: 'bob' }", errc::user_not_found},
    {"user_grant_role { user: 'alice' role: 'other' }", errc::role_not_found},
    {"user_revoke_role { name: 'alice' role: 'root' }", errc::role_not_granted},
    {"role_grant_permission { name: 'app' }", errc::permission_not_given},
    {"role_grant_permission { name: 'app' perm {} }", errc::invalid_auth_management},
    {"role_grant_permission { name: 'app' perm { key: 'b' range_end: 'b' } }",
     errc::invalid_auth_management},
    {"role_revoke_permission { role: 'app' key: 'a' }", errc::permission_not_granted},
    {"user_grant_role { user: 'alice' role: 'app' }", errc::none}};
  for (const auto& [command, error] : refused)
    EXPECT_EQ(apply(command), error) << command;
  EXPECT_EQ(store.digest(), before);
}

TEST_F(auth_store_test, a_published_state_does_not_change) {
  enable();
  const auto before = users.take_update().value().state;
  EXPECT_FALSE(users.take_update());
  apply("role_delete { role: 'app' }");
  EXPECT_TRUE(before->permissions_of(certificate_of("alice")).allow(access::read, "a"));
  const auto after = users.take_update().value().state;
  EXPECT_FALSE(after->permissions_of(certificate_of("alice")).allow(access::read, "a"));
  EXPECT_TRUE(after->find_user("alice")->roles.empty());
}

TEST_F(auth_store_test, a_grant_updates_only_the_holders_and_they_share_the_result) {
  enable();
  // Without a separator, role "ap" of user "palice" would look like role "app" of alice.
  for (const auto* command :
       {"user_add { name: 'bob' }", "user_grant_role { user: 'bob' role: 'app' }",
        "role_add { name: 'ap' }", "user_add { name: 'palice' }",
        "user_grant_role { user: 'palice' role: 'ap' }", "user_add { name: 'carol' }",
        "user_grant_role { user: 'carol' role: 'app' }", "user_delete { name: 'carol' }",
        "user_revoke_role { name: 'palice' role: 'ap' }"})
    ASSERT_EQ(apply(command), errc::none) << command;
  EXPECT_EQ(state().holders_of("app"), (std::vector<std::string>{"alice", "bob"}));
  EXPECT_TRUE(state().holders_of("ap").empty());
  const auto before = users.take_update().value().state;
  apply("role_grant_permission { name: 'app' perm { permType: READ key: 'x' } }");
  EXPECT_TRUE(state().find_user("bob")->granted->allow(access::read, "x"));
  EXPECT_EQ(state().find_user("bob")->granted, state().find_user("alice")->granted);
  EXPECT_EQ(state().find_user("palice"), before->find_user("palice"));
}

TEST_F(auth_store_test, holders_share_the_ranges_of_a_large_role) {
  enable();
  for (const auto* command :
       {"user_add { name: 'bob' }", "role_add { name: 'bob' }",
        "role_grant_permission { name: 'bob' perm { key: 'x10y' range_end: 'x11' } }",
        "user_grant_role { user: 'bob' role: 'bob' }",
        "user_grant_role { user: 'bob' role: 'app' }"})
    ASSERT_EQ(apply(command), errc::none) << command;
  for (int number = 10; number < 50; ++number) {
    const auto key = "x" + std::to_string(number);
    apply("role_grant_permission { name: 'app' perm { key: '" + key + "' range_end: '" + key
          + "y' } }");
  }
  const auto& alice = *state().find_user("alice")->granted;
  const auto& bob = *state().find_user("bob")->granted;
  EXPECT_EQ(bob.readable.first_from("x20"), alice.readable.first_from("x20"));
  const mvcc::key_range across_roles{"x10", "x11y"};
  EXPECT_TRUE(bob.allow(access::read, across_roles));
  EXPECT_TRUE(bob.readable_keys()->covers(across_roles));
  EXPECT_FALSE(bob.allow(access::read, mvcc::key_range{"x10", "x11z"}));
  EXPECT_FALSE(alice.allow(access::read, across_roles));
  EXPECT_FALSE(bob.allow(access::write, "x20"));
}

TEST_F(auth_store_test, a_grant_replaces_all_for_its_range_from_feature_level_9) {
  enable();
  const auto grant = [&](const std::string& permission) {
    apply("role_grant_permission { name: 'app' perm { key: 'x' permType: " + permission + " } }");
    return state().find_user("alice")->granted->allow(access::write, "x/1");
  };
  store.raise_feature_level(8);
  grant("READ");
  grant("READWRITE range_end: 'y'");
  EXPECT_TRUE(state().roles_with_conflicting_grants().empty());
  EXPECT_TRUE(grant("READ range_end: 'y'")) << "an old entry replays as it did";
  EXPECT_EQ(state().find_role("app")->size(), 5U);
  EXPECT_EQ(state().roles_with_conflicting_grants(), std::vector<std::string>{"app"});

  store.raise_feature_level(9);
  EXPECT_FALSE(grant("READ range_end: 'y'"));
  EXPECT_TRUE(grant("WRITE range_end: 'y'"));
  EXPECT_FALSE(grant("READ range_end: 'y'"));
  EXPECT_EQ(state().find_role("app")->size(), 4U);
  EXPECT_TRUE(state().roles_with_conflicting_grants().empty());
}

TEST_F(auth_store_test, tokens_die_with_the_password_the_user_and_auth_itself) {
  enable();
  const std::vector<std::vector<std::string>> changes = {
    {"user_change_password { name: 'alice' }"},
    {"disable {}", "enable {}"},
    {"user_delete { name: 'alice' }", "user_add { name: 'alice' }"}};
  for (const auto& commands : changes) {
    const auto simple = token_of("alice", caller::proof::simple_token);
    const auto jwt = token_of("alice", caller::proof::jwt);
    EXPECT_EQ(state().check_identity(simple), errc::none);
    for (const auto& command : commands)
      apply(command);
    EXPECT_EQ(state().check_identity(simple), errc::invalid_auth_token) << commands[0];
    EXPECT_EQ(state().check_identity(jwt), errc::auth_old_revision) << commands[0];
  }
}

TEST_F(auth_store_test, an_unrelated_change_outdates_a_jwt_only_for_keys) {
  enable();
  const auto simple = token_of("root", caller::proof::simple_token);
  const auto jwt = token_of("root", caller::proof::jwt);
  apply("role_add { name: 'other' }");
  EXPECT_EQ(state().check_key_caller(simple), errc::none);
  EXPECT_EQ(state().check_key_caller(jwt), errc::auth_old_revision);
  EXPECT_EQ(state().check_root(jwt), errc::none);
  apply("user_change_password { name: 'root' }");
  EXPECT_EQ(state().check_root(jwt), errc::auth_old_revision);
}

TEST_F(auth_store_test, a_login_fails_if_the_password_changed_after_it_was_verified) {
  enable();
  const auto login = "login { user: 'alice' token_fingerprint: 'f' auth_revision: "
                     + std::to_string(state().revision) + " }";
  EXPECT_EQ(apply(login), errc::none);
  apply("user_change_password { name: 'alice' }");
  EXPECT_EQ(apply(login), errc::auth_failed);
  EXPECT_EQ(users.take_update().value().tokens.size(), 1U);
}

TEST_F(auth_store_test, checks_every_part_of_a_nested_transaction) {
  enable();
  const auto nested = [](const std::string& inner) {
    return "failure { request_txn { success { request_txn { " + inner + " } } } }";
  };
  EXPECT_EQ(check_txn(nested("compare { key: 'a' } failure { request_put { key: 'c' } }")),
            errc::none);
  for (const auto* forbidden :
       {"compare { key: 'c' }", "compare { key: 'a' range_end: '\\0' }",
        "failure { request_put { key: 'a' } }", "success { request_range { key: 'c' } }",
        "success { request_put { key: 'c' prev_kv: true } }",
        "success { request_delete_range { key: 'b' range_end: 'e' } }",
        "success { request_delete_range { key: 'b' range_end: 'd' prev_kv: true } }"})
    EXPECT_EQ(check_txn(nested(forbidden)), errc::permission_denied) << forbidden;
}

TEST_F(auth_store_test, a_user_may_look_up_only_itself_and_its_roles) {
  enable();
  const auto alice = certificate_of("alice");
  using user_get = etcdserverpb::AuthUserGetRequest;
  using role_get = etcdserverpb::AuthRoleGetRequest;
  EXPECT_EQ(check_query(state(), alice, test::parse<user_get>("name: 'alice'")), errc::none);
  EXPECT_EQ(check_query(state(), alice, test::parse<user_get>("name: 'root'")),
            errc::permission_denied);
  EXPECT_EQ(check_query(state(), alice, test::parse<role_get>("role: 'app'")), errc::none);
  EXPECT_EQ(check_query(state(), alice, test::parse<role_get>("role: 'root'")),
            errc::permission_denied);
  EXPECT_EQ(check_query(state(), {}, user_get{}), errc::user_empty);
}

} // namespace
} // namespace troupe::auth
