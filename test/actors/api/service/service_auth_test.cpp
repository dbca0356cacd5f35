#include "actors/auth/password.hpp"
#include "storage/auth/auth_commands.hpp"
#include "test/actors/api/service/service_fixture.hpp"
#include "test/support/auth_fixture.hpp"

#include <filesystem>
#include <fstream>
#include <gmock/gmock.h>
#include <unistd.h>

namespace troupe::service {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;
using testing::Not;

etcdserverpb::RangeRequest serializable_range(std::string key) {
  auto request = range(std::move(key));
  request.set_serializable(true);
  return request;
}

struct service_auth_test : service_fixture, test::memory_auth {
  service_auth_test() {
    enable();
    apply("user_change_password { name: 'alice' hashedPassword: '"
          + auth::hash_password("secret", 4) + "' }");
    publish();
  }

  void publish() {
    core.on(users.take_update().value(), start);
  }

  service_output log_in(const std::string& user, const std::string& password) {
    etcdserverpb::AuthenticateRequest request;
    request.set_name(user);
    request.set_password(password);
    return confirm(call(rpc_method::auth_authenticate, request));
  }

  service_output work(auth::password_job job) {
    auth::run(job, {.bcrypt_cost = 4}, 0);
    service_output out;
    core.on(job, start, out);
    return out;
  }

  /// Logs alice in, and applies the entry on the auth store without publishing it.
  std::string issue_token() {
    const auto out = work(log_in("alice", "secret").password_jobs.at(0));
    etcdserverpb::AuthenticateResponse response;
    EXPECT_TRUE(response.ParseFromString(std::string{out.to_await.at(0).response_tail.view()}));
    auto entry = decode_command(out.to_propose.at(0).payload).value();
    EXPECT_THAT(std::string{entry.body.view()}, Not(HasSubstr("secret")));
    EXPECT_THAT(std::string{entry.body.view()}, Not(HasSubstr(response.token().substr(0, 16))));
    caller sender;
    auth::unwrap_with_caller(entry, sender);
    record::AuthCommand login;
    EXPECT_TRUE(login.ParseFromString(std::string{entry.body.view()}));
    EXPECT_EQ(users.apply(login), errc::none);
    return response.token();
  }

  const call_metadata alice{.common_name = "alice"};
};

TEST_F(service_auth_test, refuses_every_guarded_method_without_credentials) {
  for (const auto& rule : rpc_table()) {
    if (rule.guard == rpc_guard::nothing || rule.guard == rpc_guard::per_message
        || rule.guard == rpc_guard::optional_user)
      continue;
    SCOPED_TRACE(shape_of(rule.method).name);
    const bool has_key = rule.method <= rpc_method::kv_delete_range;
    const auto body = has_key ? range("b").SerializeAsString() : std::string{};
    auto out =
      call(rule.method,
           rule.method == rpc_method::maintenance_downgrade
             ? test::parse<etcdserverpb::DowngradeRequest>("action: CANCEL").SerializeAsString()
             : body);
    EXPECT_EQ(confirm(out).answers.at(0).error, errc::user_empty);
  }
}

TEST_F(service_auth_test, a_permitted_write_is_proposed_at_once_with_its_caller) {
  EXPECT_EQ(call(rpc_method::kv_put, put("b"), alice).to_propose.at(0).payload,
            auth::encode_with_caller(test::certificate_of("alice"), command_kind::put,
                                     put("b").SerializeAsString()));
}

TEST_F(service_auth_test, a_forbidden_write_costs_no_log_entry) {
  const auto first = call(rpc_method::kv_put, put("z"), alice);
  const auto second = confirm(first);
  EXPECT_TRUE(first.to_propose.empty() && second.to_propose.empty());
  EXPECT_EQ(second.answers.at(0).error, errc::permission_denied);
}

TEST_F(service_auth_test, a_grant_that_this_member_applies_late_still_counts) {
  const auto held = call(rpc_method::kv_put, put("z"), alice);
  apply("role_grant_permission { name: 'app' perm { permType: WRITE key: 'z' } }");
  publish();
  EXPECT_EQ(confirm(held).to_propose.size(), 1U);
}

TEST_F(service_auth_test, a_refusal_is_not_final_without_a_read_index) {
  call(rpc_method::kv_put, put("z"), alice);
  hear({});
  call(rpc_method::kv_put, put("z"), alice);
  service_output out;
  core.on_tick(start + 7s, out);
  EXPECT_THAT(out.answers,
              testing::AllOf(testing::SizeIs(2),
                             testing::Each(testing::Field(&rpc_answer::error, errc::not_serving))));
}

TEST_F(service_auth_test, a_serializable_read_sees_a_grant_that_this_member_applies_late) {
  const auto held = call(rpc_method::kv_range, serializable_range("z"), alice);
  EXPECT_TRUE(held.answers.empty() && held.points.empty());
  apply("role_grant_permission { name: 'app' perm { permType: READ key: 'z' } }");
  publish();
  EXPECT_EQ(confirm(held).points.size(), 1U);
}

TEST_F(service_auth_test, judges_only_a_call_about_this_member_without_a_leader) {
  hear({});
  EXPECT_TRUE(call(rpc_method::kv_range, serializable_range("z"), alice).answers.empty());
  EXPECT_EQ(call(rpc_method::maintenance_status, "").answers.at(0).error, errc::user_empty);
  EXPECT_TRUE(call(rpc_method::maintenance_status, "", {.token = "new.5"}).answers.empty());
}

/// An open watch stream of alice.
struct watch_permission_test : service_auth_test {
  watch_permission_test() {
    EXPECT_EQ(send(call_event::what::open).watches.size(), 1U);
  }

  service_output send(call_event::what kind, const std::string& request = {}) {
    service_output out;
    core.on({{{.kind = kind,
               .method = rpc_method::watch_watch,
               .body = blob{test::parse<etcdserverpb::WatchRequest>(request).SerializeAsString()},
               .metadata = std::make_shared<call_metadata>(alice)}}},
            now += 1ms, out);
    return out;
  }

  service_output create(const std::string& key) {
    return send(call_event::what::message, "create_request { key: '" + key + "' }");
  }

  time_point now = start;
};

TEST_F(watch_permission_test, a_forbidden_watch_and_later_requests_wait_for_a_read_index) {
  EXPECT_EQ(create("b").watches.size(), 1U);
  const auto held = create("z");
  EXPECT_TRUE(held.watches.empty() && create("b").watches.empty());
  const auto released = confirm(held).watches;
  ASSERT_EQ(released.size(), 2U);
  EXPECT_THAT(std::string{released[0].body.view()}, HasSubstr("z"));
}

TEST_F(watch_permission_test, a_later_forbidden_watch_needs_a_read_index_of_its_own) {
  const auto held = create("y");
  create("z");
  EXPECT_EQ(send(call_event::what::writable).watches.size(), 1U);
  const auto first = confirm(held);
  EXPECT_EQ(first.watches.size(), 1U);
  EXPECT_EQ(confirm(first).watches.size(), 1U);
}

TEST_F(watch_permission_test, a_stream_that_cannot_wait_ends_in_the_watch_service_too) {
  create("z");
  const auto out = set_health({.serving = false});
  EXPECT_EQ(out.answers.at(0).error, errc::not_serving);
  EXPECT_EQ(out.watches.at(0).kind, call_event::what::cancel);
}

TEST_F(watch_permission_test, the_cancellation_of_a_waiting_stream_reaches_the_watch_service) {
  const auto held = create("z");
  EXPECT_EQ(send(call_event::what::cancel).watches.at(0).kind, call_event::what::cancel);
  EXPECT_TRUE(confirm(held).watches.empty());
}

TEST_F(service_auth_test, a_token_works_before_this_member_has_applied_its_login) {
  const auto held = call(rpc_method::kv_range, serializable_range("a"), {.token = issue_token()});
  publish();
  EXPECT_EQ(confirm(held).points.at(0).sender->user, "alice");
}

TEST_F(service_auth_test, a_token_from_ahead_of_the_log_waits_for_a_leader_and_the_catch_up) {
  const std::string token = "abcdefghijklmnop.9";
  hear({});
  EXPECT_TRUE(call(rpc_method::kv_put, put("b"), {.token = token}).answers.empty());
  service_output out;
  core.on_tick(start + 2s, out);
  EXPECT_TRUE(out.answers.empty());
  core.on_tick(start + 7s, out);
  EXPECT_EQ(out.answers.at(0).error, errc::not_serving);
}

TEST_F(service_auth_test, a_simple_token_expires_only_when_it_is_idle) {
  const auto token = issue_token();
  publish();
  EXPECT_EQ(core.identify(token, start + 299s).user, "alice");
  EXPECT_EQ(core.identify(token, start + 598s).user, "alice");
  EXPECT_EQ(core.identify(token, start + 898s).proven_by, caller::proof::invalid_token);
}

TEST_F(service_auth_test, a_bad_token_does_not_fall_back_to_the_certificate) {
  const auto held = call(rpc_method::kv_put, put("b"), {.token = "bad", .common_name = "root"});
  EXPECT_EQ(confirm(held).answers.at(0).error, errc::invalid_auth_token);
}

TEST_F(service_auth_test, an_unknown_user_costs_a_hash_like_a_wrong_password) {
  for (const auto* user : {"alice", "nobody"})
    EXPECT_EQ(work(log_in(user, "wrong").password_jobs.at(0)).answers.at(0).error,
              errc::auth_failed);
}

TEST_F(service_auth_test, bounds_waiting_logins_and_puts_a_new_password_first) {
  const auto running = log_in("alice", "wrong").password_jobs.at(0);
  for (std::size_t i = 0; i < auth::password_queue::max_jobs; ++i)
    ASSERT_TRUE(log_in("alice", "wrong").answers.empty());
  EXPECT_EQ(log_in("alice", "wrong").answers.at(0).error, errc::too_many_requests);
  call(rpc_method::auth_user_change_password,
       test::parse<etcdserverpb::AuthUserChangePasswordRequest>("name: 'alice' password: 'new'"),
       {.common_name = "root"});
  EXPECT_TRUE(work(running).password_jobs.at(0).command.has_user_change_password());
}

TEST_F(service_auth_test, refuses_a_password_or_hash_that_it_cannot_store) {
  for (const auto& field :
       {"password: '" + std::string(73, 'x') + "'", std::string{"password: 'a\\0b'"},
        std::string{"hashedPassword: 'YWJj'"}})
    EXPECT_EQ(call(rpc_method::auth_user_change_password,
                   test::parse<etcdserverpb::AuthUserChangePasswordRequest>(field),
                   {.common_name = "root"})
                .answers.at(0)
                .error,
              errc::invalid_password);
}

TEST_F(service_auth_test, a_former_root_cannot_change_the_cluster_through_a_lagging_member) {
  using enum rpc_method;
  for (const auto method : {cluster_member_add, cluster_member_remove, cluster_member_update,
                            cluster_member_promote, maintenance_move_leader}) {
    apply("user_grant_role { user: 'alice' role: 'root' }");
    publish();
    const auto held = call(method, "", alice);
    apply("user_revoke_role { name: 'alice' role: 'root' }");
    publish();
    EXPECT_EQ(confirm(held).answers.at(0).error, errc::permission_denied);
  }
}

TEST_F(service_auth_test, root_can_move_a_stalled_leader) {
  set_health({.serving = false});
  const auto request = test::parse<etcdserverpb::MoveLeaderRequest>("targetID: 8");
  EXPECT_EQ(
    call(rpc_method::maintenance_move_leader, request, {.common_name = "root"}).to_transfer.size(),
    1U);
  EXPECT_TRUE(call(rpc_method::maintenance_move_leader, request, alice).to_transfer.empty());
}

TEST_F(service_auth_test, a_stalled_member_leaves_an_unknown_token_to_another_member) {
  set_health({.serving = false});
  EXPECT_EQ(call(rpc_method::kv_put, put("b"), {.token = "new"}).answers.at(0).error,
            errc::not_serving);
}

/// A member that has just started, on a state from before AuthEnable.
struct stale_auth_test : service_auth_test {
  stale_auth_test() {
    core.on(auth_update{std::make_shared<const auth::auth_state>(), {}}, start);
    core.announce({.member = {7}});
  }

  void catch_up() {
    core.on(auth_update{users.published(), {}}, start);
  }
};

TEST_F(stale_auth_test, a_membership_change_is_checked_against_the_current_state) {
  const auto held = call(rpc_method::cluster_member_remove,
                         test::parse<etcdserverpb::MemberRemoveRequest>("ID: 8"));
  EXPECT_TRUE(held.to_propose.empty());
  catch_up();
  EXPECT_EQ(confirm(held).answers.at(0).error, errc::user_empty);
}

TEST_F(stale_auth_test, a_membership_change_fails_if_the_state_cannot_be_confirmed) {
  call(rpc_method::cluster_member_remove, test::parse<etcdserverpb::MemberRemoveRequest>("ID: 8"));
  service_output out;
  core.on_tick(start + 7s, out);
  EXPECT_TRUE(out.to_await.empty());
  EXPECT_EQ(out.answers.at(0).error, errc::not_serving);
}

TEST_F(stale_auth_test, lease_calls_are_checked_against_the_current_state) {
  for (const auto method : {rpc_method::lease_grant, rpc_method::lease_time_to_live}) {
    core.on(auth_update{std::make_shared<const auth::auth_state>(), {}}, start);
    const auto held = call(method, std::string{});
    catch_up();
    EXPECT_EQ(confirm(held).answers.at(0).error, errc::user_empty);
  }
}

TEST_F(stale_auth_test, keeps_a_login_that_it_applies_before_its_announcement) {
  const auto token = auth::make_simple_token(100);
  const auth_update login{users.published(), {{auth::fingerprint_of(token), "alice", 100}}};
  core.on(login, start);
  core.on(members_applied{.now = {}, .published = {{{7}, {}}}});
  ASSERT_TRUE(core.is_ready());
  EXPECT_EQ(core.identify(token, start).user, "alice");
}

TEST_F(stale_auth_test, serves_but_does_not_refuse_without_a_leader) {
  catch_up();
  hear({});
  EXPECT_TRUE(call(rpc_method::maintenance_status, "").answers.empty());
  EXPECT_EQ(call(rpc_method::kv_range, serializable_range("b"), alice).points.size(), 1U);
}

TEST_F(stale_auth_test, a_read_is_checked_again_after_its_read_index) {
  const auto held = call(rpc_method::maintenance_alarm, etcdserverpb::AlarmRequest{});
  catch_up();
  EXPECT_EQ(confirm(held).answers.at(0).error, errc::user_empty);
  core.on(auth_update{std::make_shared<const auth::auth_state>(), {}}, start);
  const auto read = call(rpc_method::kv_range, range("a"));
  catch_up();
  EXPECT_EQ(confirm(read).answers.at(0).error, errc::user_empty);
}

struct service_jwt_test : service_auth_test {
  static std::shared_ptr<const auth::jwt_codec> make_codec() {
    const auto path = testing::TempDir() + "jwt_secret_" + std::to_string(getpid());
    std::ofstream{path} << "a secret";
    auto codec = auth::make_jwt_codec("jwt,sign-method=HS256,priv-key=" + path);
    std::filesystem::remove(path);
    return codec;
  }

  const std::shared_ptr<const auth::jwt_codec> jwt = make_codec();
  service_core with_jwt{{.tokens = {.jwt = jwt}}, {{{2}, {5}}, {{2}, {5}}}};
};

TEST_F(service_jwt_test, a_login_that_overlaps_a_change_gets_a_token_of_the_new_revision) {
  auto job = log_in("alice", "secret").password_jobs.at(0);
  auth::run(job, {.bcrypt_cost = 4, .jwt = jwt}, 0);
  apply("role_add { name: 'other' }");
  with_jwt.on(users.take_update().value(), start);
  service_output out;
  with_jwt.on(job, start, out);
  with_jwt.on(raft_status{.role = raft_role::leader, .term = {2}, .leader = {7}}, start, out);
  etcdserverpb::AuthenticateResponse response;
  ASSERT_TRUE(response.ParseFromString(std::string{out.to_await.at(0).response_tail.view()}));
  EXPECT_EQ(jwt->verify(response.token()).value().revision, users.state().revision);
}

/// A service with four password workers.
struct login_crowd_test : service_jwt_test {
  void open(std::shared_ptr<const auth::jwt_codec> codec = nullptr) {
    settings.jwt = std::move(codec);
    member = std::make_unique<service_core>(
      service_limits{.tokens = {.jwt = settings.jwt}, .password_workers = 4},
      catch_up{{{2}, {5}}, {{2}, {5}}});
    member->on(raft_status{.role = raft_role::leader, .term = {2}, .leader = {7}}, now, out);
    change("role_add { name: 'other' }");
  }

  void change(const std::string& command) {
    apply(command);
    member->on(users.take_update().value(), now);
  }

  void send(std::size_t count, const std::string& password, const std::string& user = "alice") {
    etcdserverpb::AuthenticateRequest request;
    request.set_name(user);
    request.set_password(password);
    for (std::size_t i = 0; i < count; ++i) {
      member->on({{{.call = {.stream = ++stream},
                    .method = rpc_method::auth_authenticate,
                    .body = blob{request.SerializeAsString()}}}},
                 now, out);
      const auto round = std::exchange(out.to_confirm, {}).value().round;
      member->on(read_index_reply{round, errc::none, {5}}, now, out);
    }
  }

  /// Runs all jobs, and returns how many needed bcrypt.
  int bcrypt_runs() {
    int result = 0;
    while (!out.password_jobs.empty())
      for (auto& job : std::exchange(out.password_jobs, {})) {
        result += job.verified ? 0 : 1;
        auth::run(job, settings, 0);
        member->on(job, now, out);
      }
    return result;
  }

  int cost_of(std::size_t count, const std::string& password, const std::string& user = "alice") {
    send(count, password, user);
    return bcrypt_runs();
  }

  auth::password_settings settings{.bcrypt_cost = 4};
  std::unique_ptr<service_core> member;
  time_point now = start;
  service_output out;
};

TEST_F(login_crowd_test, simultaneous_logins_with_one_password_cost_one_bcrypt) {
  open();
  EXPECT_EQ(cost_of(4'000, "secret"), 1);
  EXPECT_TRUE(out.answers.empty());
  EXPECT_NE(out.to_await.at(1).response_tail, out.to_await.at(2).response_tail);
}

TEST_F(login_crowd_test, every_wrong_password_costs_a_bcrypt_and_evicts_nothing) {
  open();
  cost_of(1, "secret");
  EXPECT_EQ(cost_of(5, "wrong") + cost_of(5, "secret", "root") + cost_of(5, "ecret", "alices"), 15);
  EXPECT_EQ(std::ranges::count(out.answers, errc::auth_failed, &rpc_answer::error), 15);
  EXPECT_EQ(cost_of(1, "secret"), 0);
}

TEST_F(login_crowd_test, a_cached_password_does_not_reveal_itself_by_skipping_the_queue) {
  open();
  cost_of(1, "secret");
  for (const auto* guess : {"a", "b", "c", "d", "secret"})
    send(1, guess);
  EXPECT_EQ(out.to_propose.size(), 1U);
  EXPECT_EQ(bcrypt_runs(), 4);
  EXPECT_EQ(out.to_propose.size(), 2U);
}

TEST_F(login_crowd_test, a_cached_password_ends_with_its_lifetime_or_a_change_of_its_user) {
  open();
  cost_of(1, "secret");
  change("role_add { name: 'unrelated' }");
  now += auth::login_cache::lifetime - 1s;
  EXPECT_EQ(cost_of(1, "secret"), 0);
  now += 1s;
  EXPECT_EQ(cost_of(1, "secret"), 1);
  change("user_grant_role { user: 'alice' role: 'other' }");
  EXPECT_EQ(cost_of(1, "secret"), 1);
}

TEST_F(login_crowd_test, a_password_that_changes_during_bcrypt_admits_no_waiting_login) {
  open();
  send(3, "secret");
  change("user_change_password { name: 'alice' hashedPassword: '" + auth::hash_password("new", 4)
         + "' }");
  EXPECT_EQ(bcrypt_runs(), 3);
  EXPECT_EQ(std::ranges::count(out.answers, errc::auth_failed, &rpc_answer::error), 2);
}

TEST_F(login_crowd_test, canceled_and_overdue_logins_cost_no_bcrypt) {
  open();
  send(2, "wrong");
  member->on({{{.kind = call_event::what::cancel,
                .call = {.stream = stream},
                .method = rpc_method::auth_authenticate}}},
             now, out);
  EXPECT_EQ(bcrypt_runs(), 1);
  send(5, "wrong");
  now += 1min;
  EXPECT_EQ(bcrypt_runs(), 1);
}

TEST_F(login_crowd_test, a_jwt_is_signed_once_per_second_and_auth_revision) {
  open(jwt);
  EXPECT_EQ(cost_of(2, "secret"), 1);
  send(1, "secret");
  EXPECT_EQ(out.to_propose.size(), 3U);
  change("role_add { name: 'unrelated' }");
  send(2, "secret");
  EXPECT_EQ(out.password_jobs.size(), 1U);
  EXPECT_EQ(bcrypt_runs(), 0);
  member->set_unix_seconds(1);
  send(1, "secret");
  EXPECT_EQ(out.password_jobs.size(), 1U);
}

TEST_F(service_jwt_test, forged_tokens_exhaust_verification_for_one_tick_but_not_known_tokens) {
  const auto known = jwt->sign("alice", 1, 0);
  const auto fresh = jwt->sign("root", 1, 0);
  for (int i = 0; i < 100; ++i)
    with_jwt.identify("the.same.forgery", start);
  EXPECT_EQ(with_jwt.identify(known, start).user, "alice");
  for (int i = 0; i < 10; ++i)
    with_jwt.identify("a.forgery." + std::to_string(i), start);
  EXPECT_EQ(with_jwt.identify(known, start).user, "alice");
  EXPECT_EQ(with_jwt.identify(fresh, start).proven_by, caller::proof::invalid_token);
  service_output out;
  with_jwt.on_tick(start + 100ms, out);
  EXPECT_EQ(with_jwt.identify(fresh, start + 100ms).user, "root");
}

TEST(joining_member, serves_no_serializable_read_from_the_history_that_it_replays) {
  service_core core{{.joined = true}, {{}, {}}};
  core.announce({.member = {7}});
  const auto request = serializable_range("a");
  service_output out;
  core.on({{{.method = rpc_method::kv_range, .body = blob{request.SerializeAsString()}}}}, start,
          out);
  EXPECT_TRUE(out.points.empty());
  EXPECT_TRUE(out.to_confirm);
}

} // namespace
} // namespace troupe::service
