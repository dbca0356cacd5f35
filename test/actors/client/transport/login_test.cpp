#include "actors/client/transport/auth_session.hpp"
#include "test/actors/client/transport/connection_fixture.hpp"

namespace troupe::clients {
namespace {

using namespace std::chrono_literals;

connection_options as_user() {
  return {.user = "u", .password = "p"};
}

pb::AuthenticateResponse token_response(const std::string& token) {
  pb::AuthenticateResponse response;
  response.set_token(token);
  return response;
}

std::size_t logins_at(const fake::scripted_channel& member) {
  return std::ranges::count(member.calls, rpc_method::auth_authenticate,
                            [](const auto& call) { return call->headers.method; });
}

TEST(login, happens_once_per_expired_token) {
  test_cluster c{1, as_user()};
  c.start();
  c.start();
  ASSERT_EQ(c.calls(0).size(), 1U);
  EXPECT_EQ(c.calls(0)[0]->request<pb::AuthenticateRequest>().password(), "p");
  c.respond(0, token_response("one"));
  EXPECT_EQ(c.calls(0).at(2)->headers.token, "one");
  c.fail(0, errc::invalid_auth_token);
  c.respond(0, token_response("two"));
  c.calls(0).at(1)->fail(errc::invalid_auth_token); // a late refusal of the first token
  c.loop->run();
  EXPECT_EQ(logins_at(*c.members[0]), 2U);
  EXPECT_EQ(c.calls(0).at(4)->headers.token, "two");
  EXPECT_EQ(c.calls(0).at(5)->headers.token, "two");
}

TEST(login, failure_ends_all_waiting_calls_and_the_next_call_tries_again) {
  test_cluster c{1, as_user()};
  auto& first = c.start();
  auto& second = c.start();
  c.fail(0, errc::auth_failed);
  EXPECT_TRUE(first.status.value().not_executed);
  EXPECT_EQ(second.status.value().message, status_of(errc::auth_failed).text);
  c.start();
  EXPECT_EQ(logins_at(*c.members[0]), 2U);
}

TEST(login, outlasts_a_call_with_a_short_deadline) {
  test_cluster c{1, as_user()};
  auto& hurried = c.start(c.within(10ms));
  c.loop->advance(1s);
  EXPECT_EQ(hurried.status.value().code, grpc_code::deadline_exceeded);
  EXPECT_TRUE(hurried.status->not_executed);
  c.respond(0, token_response("one"));
  c.start();
  EXPECT_EQ(c.calls(0).back()->headers.token, "one");
}

TEST(login, leaves_a_silent_endpoint) {
  test_cluster c{2, as_user()};
  c.start(c.within(10s));
  c.loop->advance(6s);
  EXPECT_EQ(logins_at(*c.members[1]), 1U);
}

TEST(login, backs_off_while_the_server_is_busy) {
  test_cluster c{1, as_user()};
  c.start();
  c.fail(0, errc::too_many_requests);
  EXPECT_EQ(logins_at(*c.members[0]), 1U);
  c.loop->advance(100ms);
  EXPECT_EQ(logins_at(*c.members[0]), 2U);
}

TEST(login, continues_without_a_token_until_auth_is_enabled) {
  test_cluster c{1, as_user()};
  c.start();
  c.fail(0, errc::auth_not_enabled);
  EXPECT_EQ(c.calls(0).back()->headers.method, rpc_method::kv_put);
  c.fail(0, errc::user_empty);
  EXPECT_EQ(logins_at(*c.members[0]), 2U);
}

TEST(login, gives_up_if_every_token_is_refused) {
  test_cluster c{1, as_user()};
  c.members[0]->on_request = [](fake::server_call& call) {
    if (call.headers.method == rpc_method::auth_authenticate)
      call.respond(token_response("one"));
    else
      call.fail(errc::invalid_auth_token);
  };
  EXPECT_EQ(c.start().status.value().code, grpc_code::unauthenticated);
  EXPECT_EQ(logins_at(*c.members[0]), 11U);
}

TEST(login, rejects_an_unprintable_token) {
  test_cluster c{1, as_user()};
  auto& put = c.start();
  c.respond(0, token_response("a\nb"));
  EXPECT_EQ(put.status.value().message, "the server's token is not printable ASCII");
}

TEST(login, is_skipped_for_a_call_with_its_own_token) {
  for (const auto error : {errc::user_empty, errc::auth_old_revision}) {
    test_cluster c{1, as_user()};
    auto& put = c.start({.token = std::string{}});
    c.fail(0, error);
    EXPECT_TRUE(put.status.value().not_executed);
    ASSERT_EQ(c.calls(0).size(), 1U);
    EXPECT_EQ(c.calls(0)[0]->headers.token, "");
  }
}

TEST(login, is_not_needed_to_repeat_a_call_after_an_auth_change) {
  test_cluster c;
  c.start();
  c.fail(0, errc::auth_old_revision);
  EXPECT_EQ(c.calls(0).at(1)->headers.method, rpc_method::kv_put);
}

TEST(login, follows_a_stream_whose_token_was_refused) {
  test_cluster c{1, as_user()};
  call_status ended;
  const auto opened = c.client->open(rpc_method::watch_watch, {},
                                     {.on_end = [&](const auto& status) { ended = status; }});
  c.respond(0, token_response("one"));
  EXPECT_EQ(c.members[0]->streams.at(0)->headers.token, "one");
  c.members[0]->streams[0]->fail(errc::invalid_auth_token);
  c.loop->run();
  EXPECT_TRUE(ended.token_expired);
  c.start();
  EXPECT_EQ(logins_at(*c.members[0]), 2U);
}

TEST(login, of_a_shared_session_passes_to_another_connection) {
  const connection_options options{.session = std::make_shared<auth_session>("u", "p")};
  test_cluster c{1, options};
  channel_list channels;
  channels.push_back(std::make_unique<fake::scripted_channel>(*c.loop));
  auto other = std::make_unique<connection>(c.loop, std::move(channels), options);
  auto other_login = other->log_in(time_point::max(), [](const call_status&) {});
  c.start();
  EXPECT_TRUE(c.calls(0).empty());
  other_login.reset();
  other.reset();
  EXPECT_EQ(logins_at(*c.members[0]), 1U);
}

} // namespace
} // namespace troupe::clients
