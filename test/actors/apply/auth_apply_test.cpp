#include "storage/auth/auth_commands.hpp"
#include "test/support/auth_fixture.hpp"
#include "test/support/inline_applier.hpp"

namespace troupe::apply {
namespace {

using test::certificate_of;

struct auth_member {
  explicit auth_member(member_id id) : core{store, {{11}, id, {1}}} {}

  storage::memory_disk disk;
  storage::memory_engine engine{disk, "state"};
  mvcc::store store{engine};
  test::inline_applier core;
};

/// Applies each entry on the member that proposed it and on another one.
struct auth_apply_test : testing::Test {
  auth_apply_test() {
    for (const auto& command : test::root_and_alice)
      EXPECT_EQ(change({}, command), errc::none);
  }

  errc apply(blob payload, blob tail = {}) {
    const auto index = proposer.store.applied().index + 1;
    proposer.core.await({{{index.value, {}, time_point::max(), std::move(tail)}}});
    const entry next{
      {{2}, index}, entry_kind::command, {{1}, {1}, index.value}, std::move(payload)};
    apply_output unused;
    out = {};
    proposer.core.apply({&next, 1}, out);
    other.core.apply({&next, 1}, unused);
    EXPECT_EQ(proposer.store.digest(), other.store.digest());
    return out.answers.at(0).error;
  }

  template <class Request>
  static blob encode(const caller& sender, command_kind kind, const std::string& text) {
    return auth::encode_with_caller(sender, kind, test::parse<Request>(text).SerializeAsString());
  }

  errc change(const caller& sender, const std::string& text) {
    return apply(encode<record::AuthCommand>(sender, command_kind::auth, text));
  }

  errc put(const caller& sender, const std::string& text) {
    return apply(encode<etcdserverpb::PutRequest>(sender, command_kind::put, text));
  }

  auth_member proposer{{1}};
  auth_member other{{2}};
  apply_output out;
  const caller root = certificate_of("root");
  const caller alice = certificate_of("alice");
};

TEST_F(auth_apply_test, a_write_admitted_before_a_revocation_is_refused_after_it) {
  EXPECT_EQ(put(alice, "key: 'b'"), errc::none);
  EXPECT_EQ(change(root, "user_revoke_role { name: 'alice' role: 'app' }"), errc::none);
  EXPECT_EQ(put(alice, "key: 'b'"), errc::permission_denied);
  EXPECT_EQ(other.store.revision(), 2);
}

TEST_F(auth_apply_test, a_write_admitted_while_auth_was_off_is_refused) {
  EXPECT_EQ(put(root, "key: 'a'"), errc::none);
  const auto request = test::parse<etcdserverpb::PutRequest>("key: 'b'").SerializeAsString();
  EXPECT_EQ(apply(encode_command(command_kind::put, request)), errc::user_empty);
  EXPECT_EQ(put({.proven_by = caller::proof::trusted}, "key: 'b'"), errc::none);
}

TEST_F(auth_apply_test, only_root_changes_users_and_compacts_but_a_member_compacts_by_itself) {
  EXPECT_EQ(change(alice, "user_grant_role { user: 'alice' role: 'root' }"),
            errc::permission_denied);
  EXPECT_EQ(change({}, "disable {}"), errc::user_empty);
  using compaction = etcdserverpb::CompactionRequest;
  EXPECT_EQ(apply(encode<compaction>(alice, command_kind::compact, "revision: 1")),
            errc::permission_denied);
  const auto request = test::parse<compaction>("revision: 1").SerializeAsString();
  EXPECT_EQ(apply(encode_command(command_kind::compact, request)), errc::none);
}

TEST_F(auth_apply_test, using_or_revoking_a_lease_needs_write_access_to_its_keys) {
  using grant = etcdserverpb::LeaseGrantRequest;
  const auto revoke =
    encode<etcdserverpb::LeaseRevokeRequest>(alice, command_kind::lease_revoke, "ID: 5");
  EXPECT_EQ(apply(encode<grant>(alice, command_kind::lease_grant, "ID: 5 TTL: 9")), errc::none);
  EXPECT_EQ(put(alice, "key: 'b' lease: 5"), errc::none);
  EXPECT_EQ(put(root, "key: 'z' lease: 5"), errc::none);
  EXPECT_EQ(put(alice, "key: 'c' lease: 5"), errc::permission_denied);
  EXPECT_EQ(apply(revoke), errc::permission_denied);
  EXPECT_EQ(put(root, "key: 'z'"), errc::none);
  EXPECT_EQ(apply(revoke), errc::none);
}

TEST_F(auth_apply_test, a_login_publishes_the_fingerprint_and_responds_with_the_token) {
  const auto tail = test::parse<etcdserverpb::AuthenticateResponse>("token: 'secret'");
  const auto login = encode<record::AuthCommand>(
    {}, command_kind::auth, "login { user: 'alice' auth_revision: 8 token_fingerprint: 'f' }");
  ASSERT_EQ(apply(login, blob{tail.SerializeAsString()}), errc::none);
  EXPECT_EQ(out.auth.value().tokens.at(0).fingerprint, "f");
  etcdserverpb::AuthenticateResponse response;
  ASSERT_TRUE(response.ParseFromString(std::string{out.answers.at(0).message.view()}));
  EXPECT_EQ(response.token(), "secret");
  EXPECT_EQ(response.header().cluster_id(), 11U);
}

} // namespace
} // namespace troupe::apply
