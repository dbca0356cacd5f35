// Renewals while committed entries wait for the store.

#include "messages/proto/auth_record.pb.h"
#include "messages/proto/record.pb.h"
#include "test/actors/lease/lease_member.hpp"

#include <gtest/gtest.h>

namespace troupe::lease {
namespace {

using namespace std::chrono_literals;

/// A leader with the leases 5 and 6, granted at the indexes 2 and 3, whose store is stalled.
struct renewal_backlog_test : testing::Test, lease_member {
  renewal_backlog_test() {
    grant(5, 2);
    grant(6, 60);
    stall();
  }

  void stall() {
    applies = false;
    commit<etcdserverpb::DeleteRangeRequest>(command_kind::delete_range, "key: 'big'");
  }

  std::string recover() {
    applies = true;
    return responses();
  }

  void change_auth(const std::string& text) {
    commit<record::AuthCommand>(command_kind::auth, text);
  }

  void attach(const std::string& key) {
    commit<etcdserverpb::PutRequest>(command_kind::put, "lease: 5 key: '" + key + "'");
  }

  /// Alice may write [a, c), where lease 5 has a key.
  void enable_auth() {
    for (const auto* text :
         {"user_add {name: 'root'}", "user_grant_role {user: 'root' role: 'root'}",
          "user_add {name: 'alice'}", "role_add {name: 'app'}",
          "role_grant_permission {name: 'app' perm {permType: WRITE key: 'a' range_end: 'c'}}",
          "user_grant_role {user: 'alice' role: 'app'}", "enable {}"})
      change_auth(text);
    attach("a");
  }

  void stall_with_auth() {
    enable_auth();
    recover();
    stall();
  }

  const caller_ptr alice = std::make_shared<const caller>(
    caller{.proven_by = caller::proof::certificate, .user = "alice"});
};

TEST_F(renewal_backlog_test, renewals_continue_through_a_stall_and_an_election) {
  for (int second = 0; second < 20; ++second) {
    if (second == 10)
      elect();
    pass(1s);
    ASSERT_EQ(renew(5), "5=2");
  }
  EXPECT_EQ(renew(7), "7=0");
  recover();
  EXPECT_EQ(renew(5), "5=2");
}

TEST_F(renewal_backlog_test, no_ttl_runs_before_a_new_leader_has_applied_its_backlog) {
  elect();
  pass(10s);
  recover();
  EXPECT_EQ(renew(5), "5=2");
}

TEST_F(renewal_backlog_test, revocation_delays_only_its_own_lease) {
  commit<etcdserverpb::LeaseRevokeRequest>(command_kind::lease_revoke, "ID: 5");
  EXPECT_EQ(renew(6), "6=60");
  EXPECT_EQ(renew(5), "");
  EXPECT_EQ(renew(6), "");
  pass(500ms);
  EXPECT_EQ(responses(), "6=60");
  EXPECT_EQ(recover(), "5=0");
  EXPECT_EQ(calls->waiting(), 0U);
}

TEST_F(renewal_backlog_test, lease_outlives_its_deadline_behind_denied_revocations) {
  stall_with_auth();
  commit<etcdserverpb::LeaseRevokeRequest>(command_kind::lease_revoke, "ID: 5", {});
  EXPECT_EQ(renew(5, alice), "");
  pass(6s);
  commit<etcdserverpb::LeaseRevokeRequest>(command_kind::lease_revoke, "ID: 5", {});
  apply_next();
  apply_next();
  EXPECT_EQ(responses(), "5=2") << "a later revocation does not delay it";
}

TEST_F(renewal_backlog_test, expiry_counts_only_if_it_is_committed_in_its_own_term) {
  pass(2s);
  elect();
  commit<record::LeaseExpiry>(command_kind::lease_expiry, "term: 1 leases {id: 6 granted_at: 3}");
  EXPECT_EQ(renew(6), "6=60");
  EXPECT_EQ(renew(5), "");
  EXPECT_EQ(recover(), "5=0");
  EXPECT_EQ(renew(6), "6=60");
}

TEST_F(renewal_backlog_test, unapplied_grant_is_renewed_unless_it_may_fail) {
  grant(7, 30);
  grant(5, 30);
  EXPECT_EQ(renew(7), "7=30");
  EXPECT_EQ(renew(5), "5=2");
  commit<etcdserverpb::AlarmRequest>(command_kind::alarm, "action: ACTIVATE alarm: NOSPACE");
  for (const auto* alarm : {"unapplied", "applied"}) {
    stall();
    grant(8, 30);
    EXPECT_EQ(renew(8), "") << alarm;
    EXPECT_EQ(recover(), "8=0");
  }
}

TEST_F(renewal_backlog_test, unapplied_checkpoint_of_the_previous_leader_needs_a_committed_reset) {
  commit<record::LeaseCheckpoints>(command_kind::lease_checkpoints,
                                   "term: 1 leases {lease {id: 6 granted_at: 3} seconds: 4}");
  elect();
  commits = false;
  EXPECT_EQ(renew(6), "");
  commits = true;
  EXPECT_EQ(responses(), "6=60");
  while (!core->leads())
    apply_next();
  EXPECT_EQ(core->find({6}, now).value().remaining_seconds, 60);
}

TEST_F(renewal_backlog_test, entries_that_cannot_take_the_permission_away_delay_nothing) {
  stall_with_auth();
  attach("b");
  change_auth("user_delete {name: 'bob'}");
  change_auth("role_delete {role: 'other'}");
  change_auth("user_grant_role {user: 'alice' role: 'other'}");
  EXPECT_EQ(renew(5, alice), "5=2");
}

TEST_F(renewal_backlog_test, renewal_waits_for_the_loss_of_its_permission) {
  for (const auto* text :
       {"user_delete {name: 'alice'}", "user_revoke_role {name: 'alice' role: 'app'}",
        "role_delete {role: 'app'}", "role_revoke_permission {role: 'app' key: 'a' range_end: 'c'}",
        "role_grant_permission {name: 'app' perm {permType: READ key: 'a' range_end: 'c'}}"}) {
    SCOPED_TRACE(text);
    stall_with_auth();
    EXPECT_EQ(renew(5, alice), "5=2");
    change_auth(text);
    EXPECT_EQ(renew(5, alice), "");
    EXPECT_EQ(recover(), to_string(errc::permission_denied));
  }
}

TEST_F(renewal_backlog_test, renewal_waits_for_the_attachment_of_a_forbidden_key) {
  stall_with_auth();
  commit<etcdserverpb::TxnRequest>(
    command_kind::txn, "success {request_txn {success {request_put {key: 'z' lease: 5}}}}");
  EXPECT_EQ(renew(6, alice), "6=60");
  EXPECT_EQ(renew(5, alice), "");
  EXPECT_EQ(recover(), to_string(errc::permission_denied));
}

TEST_F(renewal_backlog_test, sick_member_ends_a_stream_whose_permission_check_needs_the_store) {
  calls->on(member_health{.cause = health_cause::apply_stalled, .serving = false}, out);
  enable_auth();
  pass(1s);
  EXPECT_EQ(renew(6, alice), "");
  pass(500ms);
  EXPECT_EQ(responses(), to_string(errc::not_serving));
  EXPECT_EQ(core->find({6}, now).value().remaining_seconds, 58);
}

TEST_F(renewal_backlog_test, anonymous_renewal_waits_for_auth_enable) {
  enable_auth();
  EXPECT_EQ(renew(5), "");
  EXPECT_EQ(recover(), to_string(errc::user_empty));
}

TEST_F(renewal_backlog_test, lease_outlives_its_deadline_behind_a_harmless_role_change) {
  stall_with_auth();
  change_auth("role_grant_permission {name: 'app' perm {key: 'r'}}");
  std::string earlier;
  for (std::size_t i = 0; i <= renewal_checks::max_per_stream; ++i) {
    EXPECT_EQ(renew(6, alice), "");
    earlier += "6=60 ";
  }
  EXPECT_EQ(renew(5, alice), "");
  pass(6s);
  EXPECT_EQ(recover(), earlier + "5=2");
}

} // namespace
} // namespace troupe::lease
