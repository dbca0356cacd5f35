// Property tests of permission ranges against a model that looks at one key at a time.

#include "storage/auth/lease_access.hpp"
#include "test/support/auth_fixture.hpp"

#include <algorithm>
#include <map>
#include <random>
#include <set>

namespace troupe::auth {
namespace {

/// Returns all strings of 1 to `length` bytes from an alphabet with both extreme bytes.
std::vector<std::string> keys_up_to(std::size_t length) {
  std::vector<std::string> keys{""};
  for (std::size_t i = 0; keys[i].size() < length; ++i)
    for (const char byte : {'\0', 'a', '\xff'})
      keys.push_back(keys[i] + byte);
  keys.erase(keys.begin());
  return keys;
}

bool addresses(const grant& range, const std::string& key) {
  if (range.range_end.empty())
    return key == range.key;
  return key >= range.key && (range.range_end == std::string(1, '\0') || key < range.range_end);
}

struct permission_model : testing::TestWithParam<unsigned>, test::memory_auth {
  /// A range may be reversed; a type may be unknown.
  grant random_range() {
    return {static_cast<int>(random() % 4), bounds[random() % bounds.size()],
            random() % 3 == 0 ? "" : bounds[random() % bounds.size()]};
  }

  void grant_permission(const std::string& role) {
    const auto wanted = random_range();
    record::AuthCommand command;
    command.mutable_role_grant_permission()->set_name(role);
    auto& permission = *command.mutable_role_grant_permission()->mutable_perm();
    permission.set_permtype(static_cast<authpb::Permission::Type>(wanted.type));
    permission.set_key(wanted.key);
    permission.set_range_end(wanted.range_end);
    const bool valid = addresses(wanted, wanted.key);
    ASSERT_EQ(users.apply(command), valid ? errc::none : errc::invalid_auth_management);
    auto& grants = roles[role];
    const auto first = std::ranges::find(grants, wanted.key, &grant::key);
    if (first != grants.end() && first->range_end == wanted.range_end)
      *first = wanted;
    else if (valid)
      grants.push_back(wanted);
  }

  void revoke_permission(const std::string& role) {
    auto& grants = roles[role];
    const auto old = grants.empty() ? random_range() : grants[random() % grants.size()];
    record::AuthCommand command;
    command.mutable_role_revoke_permission()->set_role(role);
    command.mutable_role_revoke_permission()->set_key(old.key);
    command.mutable_role_revoke_permission()->set_range_end(old.range_end);
    ASSERT_EQ(users.apply(command), grants.empty() ? errc::permission_not_granted : errc::none);
    std::erase_if(grants,
                  [&](const grant& x) { return x.key == old.key && x.range_end == old.range_end; });
  }

  void change_something() {
    const std::string role = random() % 2 == 0 ? "x" : "y";
    const auto choice = random() % 10;
    if (choice < 6) {
      grant_permission(role);
    } else if (choice < 9) {
      revoke_permission(role);
    } else if (held.insert(role).second) {
      apply("user_grant_role { user: 'u' role: '" + role + "' }");
    } else {
      apply("user_revoke_role { name: 'u' role: '" + role + "' }");
      held.erase(role);
    }
  }

  bool model_allows(access wanted, const std::string& key) {
    const int type = wanted == access::read ? 0 : 1;
    return std::ranges::any_of(held, [&](const std::string& role) {
      return std::ranges::any_of(roles[role], [&](const grant& x) {
        return (x.type == type || x.type == 2) && addresses(x, key);
      });
    });
  }

  void expect_same_verdicts(const permissions& granted, access wanted) {
    std::set<std::string> forbidden;
    for (const auto& key : keys) {
      if (!model_allows(wanted, key))
        forbidden.insert(key);
      ASSERT_EQ(granted.allow(wanted, key), !forbidden.contains(key));
    }
    for (int i = 0; i < 20; ++i) {
      const auto asked = random_range();
      const bool expected = std::ranges::none_of(forbidden, [&](const std::string& key) {
        return key == asked.key || addresses(asked, key);
      });
      ASSERT_EQ(granted.allow(wanted, mvcc::key_range::of(asked.key, asked.range_end)), expected);
      denied += expected ? 0 : 1;
      allowed += expected ? 1 : 0;
    }
    for (const auto& [lease, attached] : leases)
      ASSERT_EQ(allows_lease(granted, wanted, store, {lease}),
                std::ranges::none_of(attached, [&](auto& key) { return forbidden.contains(key); }));
  }

  std::mt19937 random{GetParam()};
  const std::vector<std::string> bounds = keys_up_to(2);
  /// One byte longer than the bounds, so that every gap between two ranges holds one of them.
  const std::vector<std::string> keys = keys_up_to(3);
  std::map<std::string, std::vector<grant>> roles;
  std::set<std::string> held{"x"};
  std::map<std::int64_t, std::vector<std::string>> leases{{1, {}}};
  int allowed = 0;
  int denied = 0;
};

TEST_P(permission_model, agrees_on_keys_ranges_and_leases_after_every_change_and_after_reloading) {
  for (const auto* command : {"user_add { name: 'u' }", "role_add { name: 'x' }",
                              "role_add { name: 'y' }", "user_grant_role { user: 'u' role: 'x' }"})
    apply(command);
  for (const auto& key : keys) {
    const auto lease = static_cast<std::int64_t>(2 + random() % 12);
    store.begin()->put(key, "", {lease}, false);
    leases[lease].push_back(key);
  }
  for (std::uint64_t step = 1; step <= 60; ++step) {
    change_something();
    for (const auto wanted : {access::read, access::write})
      expect_same_verdicts(*users.state().find_user("u")->granted, wanted);
    store.commit({{1}, {step}});
  }
  const auth_store reloaded{store};
  EXPECT_EQ(reloaded.state().revision, users.state().revision);
  for (const auto wanted : {access::read, access::write})
    expect_same_verdicts(*reloaded.state().find_user("u")->granted, wanted);
  EXPECT_GT(allowed, 0);
  EXPECT_GT(denied, 0);
}

INSTANTIATE_TEST_SUITE_P(seeds, permission_model, testing::Range(1U, 41U));

} // namespace
} // namespace troupe::auth
