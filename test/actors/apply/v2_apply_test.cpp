// v2 entries in the apply loop: responses, alarms, callers, and the proposal of expiry.

#include "messages/v2.hpp"
#include "storage/auth/auth_commands.hpp"
#include "test/support/auth_fixture.hpp"
#include "test/support/inline_applier.hpp"

namespace troupe::apply {
namespace {

using namespace std::chrono_literals;

struct v2_apply_test : testing::Test {
  /// A time in the year 2001.
  static constexpr std::int64_t expiration = 1'000'000'000'000'000'000;

  errc apply(blob payload) {
    const auto index = store.applied().index + 1;
    core.await({{{index.value, {}, time_point::max()}}});
    const entry next{
      {{2}, index}, entry_kind::command, {{1}, {1}, index.value}, std::move(payload)};
    out = {};
    core.apply({&next, 1}, out);
    return out.answers.at(0).error;
  }

  template <class Request>
  errc apply(command_kind kind, const std::string& text, const caller& sender = {}) {
    return apply(
      auth::encode_with_caller(sender, kind, test::parse<Request>(text).SerializeAsString()));
  }

  errc write(const std::string& text, const caller& sender = {}) {
    return apply<v2::Request>(command_kind::v2_write, text, sender);
  }

  errc set_expiring(const std::string& path) {
    return write("op: SET path: '" + path + "' expiration: " + std::to_string(expiration));
  }

  void raise_alarm(const std::string& type) {
    ASSERT_EQ(apply<etcdserverpb::AlarmRequest>(command_kind::alarm,
                                                "action: ACTIVATE memberID: 1 alarm: " + type),
              errc::none);
  }

  void become(raft_role role) {
    core.on(raft_status{.role = role, .term = {2}, .leader = {1}});
  }

  /// Returns what a tick proposes.
  std::vector<proposal> tick(std::chrono::milliseconds now, std::int64_t unix_nanoseconds) {
    apply_output ticked;
    core.tick(time_point{now}, ticked);
    core.propose_v2_expiry(unix_nanoseconds, ticked);
    return ticked.to_propose;
  }

  storage::memory_disk disk;
  storage::memory_engine engine{disk, "state"};
  mvcc::store store{engine};
  test::inline_applier core{store, {{11}, {1}, {1}}};
  apply_output out;
};

TEST_F(v2_apply_test, a_write_is_published_and_hashed_but_invisible_to_v3) {
  const auto before = store.digest();
  ASSERT_EQ(write("op: SET path: '/k' value: 'v'"), errc::none);
  v2::Result result;
  ASSERT_TRUE(result.ParseFromString(std::string{out.answers[0].message.view()}));
  EXPECT_EQ(result.event().node().value(), "v");
  EXPECT_EQ(result.raft_index(), 1U);
  EXPECT_EQ(out.v2_changes->changes.at(0).event.node().key(), "/k");
  EXPECT_NE(store.digest().records, before.records);
  EXPECT_EQ(store.digest().keys, before.keys);
  EXPECT_EQ(store.revision(), 1);
  EXPECT_TRUE(out.events.empty());
}

TEST_F(v2_apply_test, only_the_leader_proposes_expiry_and_only_while_a_key_is_due) {
  set_expiring("/k");
  become(raft_role::follower);
  EXPECT_TRUE(tick(0ms, expiration).empty());
  become(raft_role::leader);
  EXPECT_TRUE(tick(100ms, expiration - 1).empty());
  EXPECT_EQ(tick(200ms, expiration).size(), 1U);
  EXPECT_TRUE(tick(600ms, expiration).empty());
  apply(tick(700ms, expiration).at(0).payload);
  EXPECT_EQ(out.v2_changes->counts.expirations, 1U);
  EXPECT_TRUE(tick(9s, expiration).empty());
}

TEST_F(v2_apply_test, nospace_allows_deletes_refreshes_and_expiry) {
  set_expiring("/a");
  set_expiring("/b");
  set_expiring("/c");
  raise_alarm("NOSPACE");
  EXPECT_EQ(write("op: SET path: '/a'"), errc::no_space);
  EXPECT_EQ(write("op: CREATE path: '/d' refresh: true"), errc::no_space);
  EXPECT_EQ(write("op: UPDATE path: '/a' refresh: true"), errc::none);
  EXPECT_EQ(write("op: DELETE path: '/b'"), errc::none);
  become(raft_role::leader);
  EXPECT_EQ(apply(tick(0ms, expiration).at(0).payload), errc::none);
  EXPECT_EQ(out.v2_changes->changes.at(0).event.node().key(), "/c");
}

TEST_F(v2_apply_test, corrupt_stops_all_writes_and_expiry) {
  set_expiring("/k");
  become(raft_role::leader);
  const auto proposed = tick(0ms, expiration);
  raise_alarm("CORRUPT");
  EXPECT_EQ(write("op: DELETE path: '/k'"), errc::corrupt);
  EXPECT_EQ(apply(proposed.at(0).payload), errc::corrupt);
  EXPECT_TRUE(tick(9s, expiration).empty());
}

TEST_F(v2_apply_test, a_write_needs_the_role_root_or_v2_when_it_is_applied) {
  const auto root = test::certificate_of("root");
  const auto alice = test::certificate_of("alice");
  const auto change = [&](const std::string& text) {
    EXPECT_EQ(apply<record::AuthCommand>(command_kind::auth, text, root), errc::none);
  };
  for (const auto& command : test::root_and_alice)
    change(command);
  EXPECT_EQ(write("op: SET path: '/k'"), errc::user_empty);
  EXPECT_EQ(write("op: SET path: '/k'", alice), errc::permission_denied);
  EXPECT_EQ(write("op: SET path: '/k'", root), errc::none);
  change("role_add { name: 'v2' }");
  change("user_grant_role { user: 'alice' role: 'v2' }");
  EXPECT_EQ(write("op: SET path: '/k'", alice), errc::none);
}

} // namespace
} // namespace troupe::apply
