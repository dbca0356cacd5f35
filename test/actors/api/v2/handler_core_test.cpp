#include "actors/api/v2/handler_core.hpp"
#include "actors/api/v2/read_throttle.hpp"
#include "messages/proto/rpc.pb.h"

#include <cstdint>
#include <gtest/gtest.h>
#include <memory>
#include <string>

namespace troupe::v2_http {

namespace {

/// "alice:a:b"
constexpr auto alice_header = "bAsIc YWxpY2U6YTpi";

struct v2_handler : testing::Test {
  /// Returns the output of a GET of /v2/keys/k.
  handler_output get(const std::string& query = {}) {
    handler_output out;
    core.advance(0, out);
    core.on(http_request{.call = {0, ++connections, 1},
                         .method = "GET",
                         .path = "/v2/keys/k",
                         .query = query,
                         .headers = {{"authorization", alice_header}}},
            out);
    return out;
  }

  template <class Input>
  handler_output on(const Input& input) {
    handler_output out;
    core.on(input, out);
    return out;
  }

  handler_output log_in(const call_event& call, const std::string& token) {
    etcdserverpb::AuthenticateResponse response;
    response.set_token(token);
    return on(reply_with(call.call, blob{response.SerializeAsString()}));
  }

  void enable_auth(const std::string& role_of_alice = "v2") const {
    auto state = std::make_shared<auth::auth_state>();
    state->enabled = true;
    state->set_user("alice", {.roles = {role_of_alice}});
    shared_auth->set(state);
  }

  std::shared_ptr<auth::shared_auth_state> shared_auth =
    std::make_shared<auth::shared_auth_state>();
  handler_core core{{.member = {.counters = std::make_shared<metrics::node_counters>()},
                     .auth = shared_auth,
                     .max_open_requests = 3},
                    0};
  std::uint64_t connections = 0;
};

TEST(v2_credentials, need_the_basic_scheme_a_colon_and_utf8) {
  EXPECT_EQ(parse_basic_credentials(alice_header).value_or(basic_credentials{}).password, "a:b");
  for (const auto* header : {"", "Basic", "Basic !", "Bearer YTpi", "Basic YQ==", "Basic /zph"})
    EXPECT_FALSE(parse_basic_credentials(header)) << header;
}

TEST_F(v2_handler, shares_one_login_among_requests) {
  enable_auth();
  const auto first = get().calls.at(0);
  const auto second = get().calls.at(0);
  const auto calls = log_in(first, "token").calls;
  ASSERT_EQ(calls.size(), 3U);
  EXPECT_EQ(calls[1].kind, call_event::what::cancel);
  EXPECT_EQ(calls[1].call, second.call);
  EXPECT_EQ(calls[2].metadata->token, "token");
  EXPECT_TRUE(log_in(second, "late").calls.empty());
  EXPECT_EQ(get().calls.at(0).metadata->token, "token");
}

TEST_F(v2_handler, replaces_an_expired_token_once) {
  enable_auth();
  log_in(get().calls.at(0), "old");
  const auto login = on(refuse_with(get().calls.at(0).call, errc::invalid_auth_token)).calls.at(0);
  EXPECT_EQ(login.method, rpc_method::auth_authenticate);
  const auto retry = log_in(login, "new").calls.at(0);
  EXPECT_EQ(retry.metadata->token, "new");
  EXPECT_EQ(on(refuse_with(retry.call, errc::invalid_auth_token)).responses.at(0).status, 401U);
}

TEST_F(v2_handler, logs_in_if_auth_was_enabled_during_the_call) {
  const auto call = get().calls.at(0);
  EXPECT_EQ(call.method, rpc_method::v2_read);
  EXPECT_EQ(on(refuse_with(call.call, errc::user_empty)).calls.at(0).method,
            rpc_method::auth_authenticate);
}

TEST_F(v2_handler, cancels_the_login_and_the_waiter_of_a_disconnected_client) {
  enable_auth();
  get("wait=true");
  const auto out = on(http_event{.kind = http_event::what::gone, .call = {0, 1, 1}});
  EXPECT_EQ(out.calls.at(0).kind, call_event::what::cancel);
  EXPECT_EQ(out.ended_waiters.size(), 1U);
  EXPECT_EQ(core.open_requests(), 0U);
}

TEST_F(v2_handler, ends_a_wait_whose_credentials_were_never_verified_when_auth_is_enabled) {
  ASSERT_TRUE(on(reply_with(get("wait=true").calls.at(0).call, {})).responses.at(0).body_goes_on);
  enable_auth();
  handler_output out;
  core.advance(0, out);
  EXPECT_TRUE(out.parts.at(0).last);
  EXPECT_EQ(core.open_requests(), 0U);
}

TEST_F(v2_handler, refuses_a_wait_whose_user_lost_the_role_during_the_history_search) {
  enable_auth();
  const auto search = log_in(get("wait=true").calls.at(0), "token").calls.at(0);
  enable_auth("other");
  handler_output out;
  core.advance(0, out);
  EXPECT_EQ(on(reply_with(search.call, {})).responses.at(0).status, 401U);
}

TEST_F(v2_handler, clears_present_and_later_waits_for_a_recovery) {
  on(reply_with(get("wait=true").calls.at(0).call, {}));
  handler_output out;
  core.end_waits(wait_ending::recovery, out);
  EXPECT_TRUE(out.parts.at(0).bytes.starts_with(R"({"errorCode":400,)"));
  EXPECT_FALSE(out.parts.at(0).last);
  EXPECT_TRUE(get("wait=true").responses.at(0).body.starts_with(R"({"errorCode":400,)"));
  EXPECT_EQ(core.open_requests(), 0U);
}

TEST_F(v2_handler, limits_open_requests) {
  for (int i = 0; i < 3; ++i)
    EXPECT_EQ(get().calls.size(), 1U);
  EXPECT_EQ(get().responses.at(0).status, 500U);
  EXPECT_EQ(core.open_requests(), 3U);
}

struct v2_read_throttle : testing::Test {
  using verdict = read_throttle::verdict;
  static constexpr auto large = read_retry_queue::min_postponed_bytes;

  verdict call(rpc_method method, std::size_t result_bytes) {
    throttle.on_sent({call_event{.call = {0, ++number, 1}, .method = method}});
    return answer(result_bytes);
  }

  verdict answer(std::size_t bytes) {
    return throttle.on_answer(reply_with({0, number, 1}, blob{std::string(bytes, 'x')}));
  }

  std::shared_ptr<output_budget> budget = std::make_shared<output_budget>(16 * large);
  read_throttle throttle{budget};
  output_charge unsent;
  std::uint64_t number = 0;

  void fill_budget() {
    for (int i = 0; i < 16; ++i) {
      auto part = budget->charge(large);
      ASSERT_TRUE(unsent.merge(part));
    }
  }
};

TEST_F(v2_read_throttle, repeats_a_large_read_when_the_output_budget_has_room) {
  EXPECT_EQ(call(rpc_method::v2_read, large), verdict::deliver);
  fill_budget();
  EXPECT_EQ(call(rpc_method::v2_write, large), verdict::deliver);
  EXPECT_EQ(call(rpc_method::v2_read, large - 1), verdict::deliver);
  EXPECT_EQ(call(rpc_method::v2_read, large), verdict::postpone);
  EXPECT_TRUE(throttle.retry().empty());
  EXPECT_TRUE(throttle.needs_retry());
  unsent = {};
  EXPECT_EQ(throttle.retry().at(0).call.connection, number);
  EXPECT_EQ(budget->used(), large);
  fill_budget();
  EXPECT_EQ(answer(large + 1), verdict::deliver);
  EXPECT_EQ(budget->used(), unsent.bytes());
}

TEST_F(v2_read_throttle, limits_postponed_reads) {
  fill_budget();
  for (std::size_t i = 0; i < read_throttle::max_postponed; ++i)
    ASSERT_EQ(call(rpc_method::v2_read, large), verdict::postpone);
  EXPECT_EQ(call(rpc_method::v2_read, large), verdict::refuse);
}

TEST_F(v2_handler, ends_and_refuses_waits_while_the_member_is_not_serving) {
  get("wait=true");
  EXPECT_TRUE(on(member_health{.serving = false}).responses.at(0).hangs_up);
  EXPECT_TRUE(get("wait=true").responses.at(0).hangs_up);
  on(member_health{});
  EXPECT_EQ(get("wait=true").new_waiters.size(), 1U);
}

} // namespace

} // namespace troupe::v2_http
