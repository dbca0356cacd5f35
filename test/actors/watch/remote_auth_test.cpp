#include "actors/watch/remote/remote_face.hpp"
#include "actors/watch/remote_subscription.hpp"
#include "messages/proto/rpc.pb.h"
#include "test/actors/watch/auth_states.hpp"
#include "test/support/actor_fixture.hpp"
#include "test/support/recorder.hpp"

#include <gtest/gtest.h>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace troupe::watch {
namespace {

/// The subscription server and its authenticator, between stand-ins for the service and the hub.
class remote_auth_test : public test::actor_fixture, protected auth_states {
protected:
  remote_auth_test() {
    remote_context context;
    context.hub = hub.actor;
    context.auth = shared;
    own(program.actor);
    face = own(system.spawn(face_behavior,
                            face_config{std::make_shared<const remote_context>(context), &system}));
    authenticator = spawn_authenticator(system, {own(system.spawn(fake_logins, this))}, face);
    send(face, authenticate_with{authenticator});
    run();
  }

  ~remote_auth_test() override {
    send(face, end_subscriptions{});
    run();
    hub.all<register_watches>().clear();
    hub.all<drop_watches>().clear();
  }

  static login_service::behavior_type fake_logins(login_service::pointer, remote_auth_test* owner) {
    return {[=](const call_batch& batch) { owner->logins.push_back(batch.events.at(0)); },
            [=](const identify_token& asked) {
              const auto found = owner->tokens.find(asked.token);
              return found == owner->tokens.end() ? caller{caller::proof::invalid_token}
                                                  : found->second;
            }};
  }

  template <class Message>
  void say(Message message) {
    caf::actor_cast<caf::strong_actor_ptr>(face)->enqueue(
      caf::actor_cast<caf::strong_actor_ptr>(program.actor), caf::make_message_id(),
      caf::make_message(std::move(message)), nullptr);
    run();
  }

  void subscribe_as(const credentials_v1& credentials, const std::string& key = "k") {
    say(subscribe_v2{{.key = key}, credentials});
  }

  void answer_login(errc error, const std::string& token = {}) {
    etcdserverpb::AuthenticateResponse response;
    response.set_token(token);
    const auto call = logins.back().call;
    send(authenticator,
         rpc_answers{{error == errc::none ? reply_with(call, blob{response.SerializeAsString()})
                                          : refuse_with(call, error)}});
    run();
  }

  /// Confirms the registration at the hub. @returns the watcher, or null if there is none.
  watcher_face confirm() {
    const auto registration = hub.take<register_watches>();
    if (!registration)
      return {};
    send(registration->reply_to, watches_registered{10, -1, {}});
    run();
    EXPECT_EQ(program.take<started_v1>(), started_v1{10});
    return registration->watches.at(0).watcher;
  }

  void announce_change() {
    send(authenticator, auth_update{shared->get()});
    run();
  }

  test::recorder<publish, register_watches, drop_watches, ask_progress, previous_filled, tick> hub{
    system};
  test::recorder<started_v1, changes_v1, lost_v1> program{system};
  std::map<std::string, caller> tokens{{"simple", alice()}, {"old jwt", alice(caller::proof::jwt)}};
  std::vector<call_event> logins;
  face_actor face;
  authenticator_actor authenticator;
};

TEST_F(remote_auth_test, refuses_missing_and_invalid_credentials) {
  say(subscribe_v1{.key = "k"});
  answer_login(errc::none);
  EXPECT_EQ(program.take<lost_v1>(), lost_v1{loss::unauthenticated});
  subscribe_as({.token = "old jwt"});
  answer_login(errc::none);
  EXPECT_EQ(program.take<lost_v1>(), lost_v1{loss::unauthenticated});
  subscribe_as({.token = "unknown"});
  answer_login(errc::invalid_auth_token);
  EXPECT_EQ(program.take<lost_v1>(), lost_v1{loss::unauthenticated});
  subscribe_as({.user = "alice", .password = std::string(70'000, 'p')});
  EXPECT_EQ(program.take<lost_v1>(), lost_v1{loss::malformed});
  EXPECT_FALSE(confirm());
}

TEST_F(remote_auth_test, accepts_a_token_that_the_member_learns_by_catching_up) {
  subscribe_as({.token = "new"});
  tokens["new"] = alice();
  answer_login(errc::none);
  EXPECT_TRUE(confirm());
}

TEST_F(remote_auth_test, a_member_that_cannot_catch_up_does_not_call_a_token_invalid) {
  subscribe_as({.token = "new"});
  answer_login(errc::not_serving);
  EXPECT_EQ(program.take<lost_v1>(), lost_v1{loss::disconnected});
}

TEST_F(remote_auth_test, refuses_a_range_outside_the_roles) {
  subscribe_as({.token = "simple"}, "z");
  EXPECT_FALSE(program.take<lost_v1>()) << "a grant may be on its way";
  answer_login(errc::none);
  EXPECT_EQ(program.take<lost_v1>(), lost_v1{loss::permission_denied});
  EXPECT_FALSE(confirm());
}

TEST_F(remote_auth_test, starts_after_the_login_even_if_its_jwt_is_outdated_by_then) {
  subscribe_as({.user = "alice", .password = "secret"});
  EXPECT_FALSE(confirm());
  ASSERT_EQ(logins.size(), 1U);
  etcdserverpb::AuthenticateRequest request;
  ASSERT_TRUE(request.ParseFromString(std::string{logins[0].body.view()}));
  EXPECT_EQ(request.name() + ":" + request.password(), "alice:secret");
  answer_login(errc::none, "old jwt");
  EXPECT_TRUE(confirm());
  EXPECT_FALSE(program.take<lost_v1>());
}

TEST_F(remote_auth_test, distinguishes_a_wrong_password_from_an_unavailable_cluster) {
  for (const auto& [error, reason] : {std::pair{errc::auth_failed, loss::unauthenticated},
                                      std::pair{errc::too_many_requests, loss::too_many},
                                      std::pair{errc::timeout, loss::disconnected}}) {
    subscribe_as({.user = "alice"});
    answer_login(error);
    EXPECT_EQ(program.take<lost_v1>(), lost_v1{reason});
  }
}

TEST_F(remote_auth_test, a_subscriber_may_leave_during_its_login) {
  subscribe_as({.user = "alice"});
  say(credit_v1{1});
  say(unsubscribe_v1{});
  answer_login(errc::none, "simple");
  EXPECT_FALSE(confirm());
}

TEST_F(remote_auth_test, ignores_credentials_until_auth_is_enabled) {
  set_enabled(false);
  subscribe_as({.user = "alice"});
  answer_login(errc::auth_not_enabled);
  EXPECT_TRUE(confirm());
  set_enabled(true);
  announce_change();
  EXPECT_EQ(program.take<lost_v1>(), lost_v1{loss::unauthenticated});
}

TEST_F(remote_auth_test, ends_when_the_permission_is_revoked) {
  subscribe_as({.token = "simple"});
  EXPECT_TRUE(confirm());
  let_alice_read("k", "");
  announce_change();
  EXPECT_FALSE(program.take<lost_v1>());
  let_alice_read("a", "");
  announce_change();
  EXPECT_EQ(program.take<lost_v1>(), lost_v1{loss::permission_denied});
  EXPECT_TRUE(hub.take<drop_watches>());
}

TEST_F(remote_auth_test, drops_an_event_that_overtakes_the_auth_update) {
  subscribe_as({.token = "simple"});
  const auto watcher = confirm();
  let_alice_read("a", "");
  auto batch = std::make_shared<event_batch>();
  batch->first = batch->last = 11;
  batch->events.emplace_back().change.at = {11, 0};
  send(watcher, watch_events{.batch = std::move(batch)});
  run();
  EXPECT_FALSE(program.take<changes_v1>());
  EXPECT_EQ(program.take<lost_v1>(), lost_v1{loss::permission_denied});
}

} // namespace
} // namespace troupe::watch
