// Permissions of lease calls, with lease_calls and a reader's core on the real store.

#include "actors/lease/lease_calls.hpp"
#include "actors/read/read_core.hpp"
#include "messages/proto/auth.pb.h"
#include "storage/engine/memory_engine.hpp"
#include "test/support/hand_clock.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <set>
#include <string>
#include <vector>

namespace troupe::lease {

namespace {

using namespace std::chrono_literals;
using authpb::Permission;
using testing::ElementsAre;
using testing::IsEmpty;
using what = call_event::what;

// Leases with a TTL of 10 s, by what alice may do with their keys.
constexpr std::int64_t keyless = 1;
constexpr std::int64_t writable = 2;
constexpr std::int64_t readable = 3;
constexpr std::int64_t mixed = 4;
constexpr std::int64_t unknown = 5;

caller_ptr user(const std::string& name, caller::proof proof = caller::proof::simple_token) {
  return std::make_shared<const caller>(
    caller{.proven_by = proof, .user = name, .token_revision = 1});
}

std::string ended(int stream, errc status) {
  return std::to_string(stream) + ": " + to_string(status);
}

/// A leader on which alice may write [a, c) and [e, g), and read [r, s).
struct lease_permissions_test : testing::Test {
  lease_permissions_test() {
    calls.check_callers(shared);
    reader.check_callers(shared);
    change_auth([](auth::auth_state& state) {
      state.enabled = true;
      state.set_user("root", {.roles = {"root"}});
      state.set_user("alice", {.roles = {"app"}});
    });
    grant(
      {{Permission::WRITE, "a", "c"}, {Permission::WRITE, "e", "g"}, {Permission::READ, "r", "s"}});
    attach(writable, {"a1", "a2", "b", "f"});
    attach(readable, {"r1", "r2"});
    attach(mixed, {"a3", "d", "f2", "r3"});

    lease_output decided;
    const raft_status status{.role = raft_role::leader, .term = {2}, .leader = {1}};
    core.on(status, time.at, decided);
    calls.on(status, time.at);
    core.on(lease_changes{.upto = {{2}, {1}}}, time.at, decided);
    lease_changes grants{.upto = {{2}, {2}}};
    for (const auto id : {keyless, writable, readable, mixed})
      grants.changes.push_back({lease_change::what::granted, {id}, 10, {2}});
    core.on(grants, time.at, decided);
    calls.on_applied({2});
  }

  template <class Edit>
  void change_auth(const Edit& edit) {
    auto next = std::make_shared<auth::auth_state>(*shared->get());
    edit(*next);
    shared->set(std::move(next));
  }

  /// Replaces alice's permissions.
  void grant(const std::vector<auth::grant>& grants) {
    change_auth([&](auth::auth_state& state) { state.set_role("app", grants); });
  }

  void attach(std::int64_t id, const std::vector<std::string>& keys) {
    for (const auto& key : keys)
      store.begin()->put(key, "", {id}, false);
    store.commit({{1}, {++commits}});
  }

  void finish() {
    calls.finish(1, time.at, out);
  }

  void send(what kind, int stream, rpc_method method, const caller_ptr& sender = {},
            std::string body = {}) {
    call_event event{.kind = kind,
                     .call = {.stream = stream},
                     .method = method,
                     .body = blob{std::move(body)},
                     .metadata = metadata,
                     .sender = sender};
    calls.on(call_batch{{std::move(event)}}, 1, time.at, out);
    finish();
  }

  void notify(what kind, int stream) {
    send(kind, stream, rpc_method::lease_keep_alive);
  }

  /// Opens the stream on first use.
  void renew(int stream, const caller_ptr& sender, std::int64_t id) {
    if (opened.insert(stream).second)
      notify(what::open, stream);
    etcdserverpb::LeaseKeepAliveRequest request;
    request.set_id(id);
    send(what::message, stream, rpc_method::lease_keep_alive, sender, request.SerializeAsString());
  }

  /// Lets the reader answer the check request in flight.
  void check() {
    calls.on(reader.on(std::exchange(out.to_check, {}).value()), time.at, out);
    finish();
  }

  void confirm() {
    calls.on(read_index_reply{std::exchange(out.to_confirm, {}).value().round, errc::none, {2}},
             time_point{});
    finish();
  }

  void run_reads() {
    reader.on(read_batch{std::exchange(out.to_read, {})}, time,
              [&](std::vector<rpc_answer>&& answers) {
                out.answers.insert(out.answers.end(), answers.begin(), answers.end());
              });
  }

  void run() {
    while (out.to_check || out.to_confirm) {
      if (out.to_check)
        check();
      else
        confirm();
    }
    run_reads();
  }

  /// Runs, and returns the new keep-alive responses as "stream: lease ttl" and the ends of streams.
  std::vector<std::string> responses() {
    run();
    std::vector<std::string> result;
    for (const auto& answer : std::exchange(out.answers, {})) {
      etcdserverpb::LeaseKeepAliveResponse response;
      EXPECT_TRUE(response.ParseFromString(std::string{answer.message.view()}));
      result.push_back(answer.ends
                         ? ended(answer.call.stream, answer.error)
                         : std::to_string(answer.call.stream) + ": " + std::to_string(response.id())
                             + " " + std::to_string(response.ttl()));
    }
    return result;
  }

  /// Runs, and returns the only answer.
  rpc_answer answer() {
    run();
    EXPECT_EQ(out.answers.size(), 1U);
    return std::exchange(out.answers, {}).at(0);
  }

  errc renew_once(const caller_ptr& sender, std::int64_t id) {
    renew(++last_stream, sender, id);
    return answer().error;
  }

  rpc_answer time_to_live(const caller_ptr& sender, std::int64_t id, bool keys) {
    etcdserverpb::LeaseTimeToLiveRequest request;
    request.set_id(id);
    request.set_keys(keys);
    send(what::request, ++last_stream, rpc_method::lease_time_to_live, sender,
         request.SerializeAsString());
    return answer();
  }

  rpc_answer list(const caller_ptr& sender) {
    send(what::request, ++last_stream, rpc_method::lease_leases, sender);
    return answer();
  }

  const caller_ptr alice = user("alice");
  const caller_ptr root = user("root");
  const std::shared_ptr<const call_metadata> metadata =
    std::make_shared<const call_metadata>(call_metadata{.remote = "127.0.0.1:7"});
  const std::shared_ptr<auth::shared_auth_state> shared =
    std::make_shared<auth::shared_auth_state>();
  test::hand_clock time{1h};
  storage::memory_disk disk;
  storage::memory_engine engine{disk, "state"};
  mvcc::store store{engine};
  std::uint64_t commits = 0;
  read::read_core reader{store, engine, {}};
  lease_core core{{}};
  lease_calls calls{core, {{9}, {1}}, {.max_waiting_per_stream = 200, .max_waiting = 3000}};
  call_output out;
  std::set<int> opened;
  int last_stream = 100;
};

TEST_F(lease_permissions_test, renewal_needs_write_access_to_every_key) {
  EXPECT_EQ(renew_once(alice, writable), errc::none);
  EXPECT_EQ(renew_once(alice, readable), errc::permission_denied);
  EXPECT_EQ(renew_once(alice, mixed), errc::permission_denied);
  EXPECT_EQ(renew_once(root, mixed), errc::none);
}

// CVE-2026-33413
TEST_F(lease_permissions_test, renewal_needs_an_identity_even_without_keys) {
  const auto stranger = user("stranger", caller::proof::certificate);
  for (const auto id : {keyless, unknown}) {
    EXPECT_EQ(renew_once(nullptr, id), errc::user_empty);
    EXPECT_EQ(renew_once(user("root", caller::proof::invalid_token), id), errc::invalid_auth_token);
    EXPECT_EQ(renew_once(stranger, id), errc::none);
  }
  EXPECT_EQ(renew_once(stranger, writable), errc::permission_denied);
}

TEST_F(lease_permissions_test, older_jwt_fails_only_where_keys_are_checked) {
  grant({{Permission::READWRITE, std::string(1, '\0'), std::string(1, '\0')}});
  change_auth([](auth::auth_state& state) { ++state.revision; });
  const auto older = user("alice", caller::proof::jwt);
  EXPECT_EQ(renew_once(older, writable), errc::auth_old_revision);
  EXPECT_EQ(time_to_live(older, readable, true).error, errc::auth_old_revision);
  EXPECT_EQ(list(older).error, errc::auth_old_revision);
  EXPECT_EQ(renew_once(older, keyless), errc::none);
  EXPECT_EQ(renew_once(user("root", caller::proof::jwt), mixed), errc::none);
}

TEST_F(lease_permissions_test, new_password_ends_roots_stream) {
  renew(1, root, keyless);
  change_auth([](auth::auth_state& state) {
    state.set_user("root", {.password_revision = 2, .roles = {"root"}});
  });
  renew(1, root, keyless);
  EXPECT_THAT(responses(), ElementsAre("1: 1 10", ended(1, errc::invalid_auth_token)));
}

TEST_F(lease_permissions_test, callers_with_access_to_all_keys_skip_the_reader) {
  grant({{Permission::WRITE, std::string(1, '\0'), std::string(1, '\0')}});
  renew(1, root, mixed);
  renew(2, alice, mixed);
  renew(3, user("", caller::proof::trusted), mixed);
  change_auth([](auth::auth_state& state) { state.enabled = false; });
  renew(4, nullptr, mixed);
  EXPECT_FALSE(out.to_check);
  EXPECT_THAT(responses(), ElementsAre("1: 4 10", "2: 4 10", "3: 4 10", "4: 4 10"));
}

TEST_F(lease_permissions_test, each_message_is_checked) {
  renew(1, alice, writable);
  renew(2, alice, keyless);
  EXPECT_THAT(responses(), ElementsAre("1: 2 10", "2: 1 10"));
  attach(keyless, {"z"});
  renew(2, alice, keyless);
  EXPECT_THAT(responses(), ElementsAre(ended(2, errc::permission_denied)));
  grant({{Permission::WRITE, "a", "c"}});
  renew(1, alice, writable);
  EXPECT_THAT(responses(), ElementsAre(ended(1, errc::permission_denied)));
}

TEST_F(lease_permissions_test, denial_follows_earlier_responses_and_drops_later_renewals) {
  time.at += 4s;
  for (const auto id : {writable, unknown, mixed, keyless})
    renew(1, alice, id);
  notify(what::half_close, 1);
  EXPECT_THAT(responses(), ElementsAre("1: 2 10", "1: 5 0", ended(1, errc::permission_denied)));
  EXPECT_EQ(core.find({writable}, time.at).value().remaining_seconds, 10);
  EXPECT_EQ(core.find({mixed}, time.at).value().remaining_seconds, 6);
  EXPECT_EQ(core.find({keyless}, time.at).value().remaining_seconds, 6);
  EXPECT_EQ(calls.streams(), 0U);
  EXPECT_EQ(calls.waiting(), 0U);
  ASSERT_EQ(out.denials.size(), 1U);
  EXPECT_EQ(out.denials[0].first.user, "alice");
  EXPECT_EQ(out.denials[0].first.remote, "127.0.0.1:7");
  EXPECT_EQ(out.denials[0].second, errc::permission_denied);
}

TEST_F(lease_permissions_test, denial_waits_for_a_renewal_that_is_still_undecided) {
  // The renewal of an expired lease waits for its revocation.
  time.at += 10s;
  renew(1, alice, writable);
  renew(1, alice, mixed);
  EXPECT_THAT(responses(), IsEmpty());
  renew(1, root, keyless);
  notify(what::half_close, 1);
  lease_output decided;
  core.on(lease_changes{.changes = {{lease_change::what::revoked, {writable}}}, .upto = {{2}, {3}}},
          time.at, decided);
  calls.on_decided(decided, time.at);
  finish();
  EXPECT_THAT(responses(), ElementsAre("1: 2 0", ended(1, errc::permission_denied)));
  EXPECT_EQ(calls.waiting(), 0U);
}

TEST_F(lease_permissions_test, half_close_waits_for_checks) {
  renew(1, alice, writable);
  notify(what::half_close, 1);
  EXPECT_THAT(out.answers, IsEmpty());
  EXPECT_THAT(responses(), ElementsAre("1: 2 10", ended(1, errc::none)));
}

TEST_F(lease_permissions_test, fast_path_does_not_overtake_a_check) {
  renew(1, alice, writable);
  change_auth([](auth::auth_state& state) { state.enabled = false; });
  renew(1, alice, mixed);
  EXPECT_THAT(responses(), ElementsAre("1: 2 10", "1: 4 10"));
}

TEST_F(lease_permissions_test, grant_that_is_applied_during_the_read_barrier_counts) {
  renew(1, alice, mixed);
  check();
  EXPECT_THAT(out.answers, IsEmpty());
  EXPECT_FALSE(out.to_check);
  grant({{Permission::WRITE, "a", "s"}});
  EXPECT_THAT(responses(), ElementsAre("1: 4 10"));
  EXPECT_THAT(out.denials, IsEmpty());
}

TEST_F(lease_permissions_test, cancellation_drops_renewals_at_every_stage) {
  renew(1, alice, mixed);
  check();
  renew(2, alice, writable);
  renew(3, alice, writable);
  renew(4, alice, writable);
  for (const int stream : {1, 2, 3})
    notify(what::cancel, stream);
  EXPECT_EQ(calls.waiting(), 1U);
  EXPECT_THAT(responses(), ElementsAre("4: 2 10"));
}

TEST_F(lease_permissions_test, unchecked_renewal_times_out) {
  renew(1, alice, writable);
  time.at += 7s;
  calls.on_tick(time.at, out);
  EXPECT_THAT(responses(), ElementsAre(ended(1, errc::timeout)));
  EXPECT_EQ(calls.waiting(), 0U);
}

TEST_F(lease_permissions_test, unchecked_renewals_count_against_the_limit) {
  for (int i = 0; i < 201; ++i)
    renew(1, alice, writable);
  EXPECT_THAT(responses(), ElementsAre(ended(1, errc::too_many_requests)));
  EXPECT_EQ(calls.waiting(), 0U);
}

TEST_F(lease_permissions_test, checks_are_batched_and_streams_take_turns) {
  for (int stream = 1; stream <= 20; ++stream)
    for (int i = 0; i < 100; ++i)
      renew(stream, alice, 1000 + i);
  renew(21, alice, writable);
  check();
  EXPECT_EQ(out.to_check.value().renewals.size(), renewal_checks::max_per_request);
  check();
  EXPECT_THAT(out.to_check.value().renewals,
              testing::Contains(testing::Field(&renewal_check::lease, lease_id{writable})));
  const auto all = responses();
  EXPECT_EQ(all.size(), 2001U);
  int next = 1000;
  for (const auto& response : all) {
    if (response.starts_with("7: ")) {
      EXPECT_EQ(response, "7: " + std::to_string(next++) + " 0");
    }
  }
  EXPECT_EQ(next, 1100);
}

// CVE-2023-32082
TEST_F(lease_permissions_test, time_to_live_with_keys_needs_read_access_to_every_key) {
  etcdserverpb::LeaseTimeToLiveResponse response;
  ASSERT_TRUE(
    response.ParseFromString(std::string{time_to_live(alice, readable, true).message.view()}));
  EXPECT_THAT(response.keys(), ElementsAre("r1", "r2"));
  for (const auto id : {writable, mixed}) {
    const auto denied = time_to_live(alice, id, true);
    EXPECT_EQ(denied.error, errc::permission_denied);
    EXPECT_FALSE(denied.has_message);
    EXPECT_EQ(time_to_live(alice, id, false).error, errc::none);
    EXPECT_EQ(time_to_live(root, id, true).error, errc::none);
  }
  EXPECT_EQ(time_to_live(alice, keyless, true).error, errc::none);
  EXPECT_EQ(time_to_live(alice, unknown, true).error, errc::none);
}

TEST_F(lease_permissions_test, list_needs_read_access_to_the_keys_of_all_leases) {
  grant({{Permission::READ, "a", "c"}, {Permission::READ, "e", "s"}, {Permission::WRITE, "d", ""}});
  EXPECT_EQ(list(alice).error, errc::permission_denied);
  grant({{Permission::READ, "a", "s"}});
  const auto allowed = list(alice);
  etcdserverpb::LeaseLeasesResponse response;
  ASSERT_TRUE(response.ParseFromString(std::string{allowed.message.view()}));
  EXPECT_EQ(response.leases_size(), 4);
  EXPECT_EQ(allowed.message.view(), list(root).message.view());
}

TEST_F(lease_permissions_test, check_of_many_leases_is_left_to_the_reader_of_long_lists) {
  reader.leave_long_reads({.keys = 10});
  send(what::request, 1, rpc_method::lease_leases, alice);
  EXPECT_THAT(responses(), IsEmpty());
  EXPECT_EQ(reader.take_long().size(), 1U);
  EXPECT_EQ(list(root).error, errc::none);
}

} // namespace

} // namespace troupe::lease
