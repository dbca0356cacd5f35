#include "test/actors/api/recipe/recipe_fixture.hpp"

#include <gtest/gtest.h>
#include <memory>
#include <string>

namespace troupe::recipe {
namespace {

class recipe_permissions_test : public recipe_fixture {
protected:
  static constexpr const char* denial =
    "rpc error: code = PermissionDenied desc = etcdserver: permission denied";

  recipe_permissions_test() {
    service.leases = {1, 2};
    service.put("lock/1", "", 1);
  }

  void act_as(const std::string& user) {
    sender = std::make_shared<caller>(caller{caller::proof::simple_token, user});
  }

  /// Cancels the only inner watch for a lack of permission.
  void revoke_watch() {
    ASSERT_EQ(service.watches.size(), 1U);
    etcdserverpb::WatchResponse response;
    response.set_canceled(true);
    response.set_cancel_reason(denial);
    deliver({{.call = service.watches.begin()->first,
              .has_message = true,
              .message = blob{response.SerializeAsString()}}});
    run();
  }
};

TEST_F(recipe_permissions_test, a_denied_lock_reports_the_denial_and_creates_no_key) {
  service.failures = {errc::permission_denied};
  const auto call = lock("lock", 2);
  run();
  EXPECT_EQ(told(call), "error: etcdserver: permission denied");
  EXPECT_EQ(service.contents(), "lock/1=");
  EXPECT_EQ(service.served[rpc_method::kv_txn], 1);
}

TEST_F(recipe_permissions_test, only_the_removal_of_the_own_key_is_trusted) {
  const auto call = lock("lock", 2);
  while (!service.waiting.empty()) {
    EXPECT_FALSE(service.waiting.front().metadata->trusted);
    serve();
  }
  cancel(call);
  ASSERT_EQ(service.waiting.back().method, rpc_method::kv_txn);
  EXPECT_TRUE(service.waiting.back().metadata->trusted);
  run();
  EXPECT_EQ(service.contents(), "lock/1=");
}

TEST_F(recipe_permissions_test, a_revoked_watch_ends_the_lock_call_and_removes_its_key) {
  const auto call = lock("lock", 2);
  run();
  revoke_watch();
  EXPECT_EQ(told(call), std::string{"error: "} + denial);
  EXPECT_EQ(service.contents(), "lock/1=");
  EXPECT_EQ(core.calls(), 0U);
}

TEST_F(recipe_permissions_test, another_user_cannot_keep_the_key_of_a_canceled_waiter) {
  act_as("alice");
  const auto waiter = lock("lock", 2);
  run();
  act_as("bob");
  const auto other = lock("lock", 2);
  cancel(waiter);
  service.failures = {errc::permission_denied};
  run();
  EXPECT_EQ(told(other), "error: etcdserver: permission denied");
  EXPECT_EQ(service.contents(), "lock/1=");
}

TEST_F(recipe_permissions_test, a_denied_observation_ends_without_an_error_as_in_etcd) {
  service.failures = {errc::permission_denied};
  const auto call = observe("lock");
  run();
  EXPECT_EQ(told(call), "end 0 bytes");
}

TEST_F(recipe_permissions_test, a_revoked_watch_ends_the_observation) {
  const auto call = observe("vacant");
  run();
  revoke_watch();
  EXPECT_EQ(told(call), "end 0 bytes");
  EXPECT_EQ(core.calls(), 0U);
}

} // namespace
} // namespace troupe::recipe
