// The rules of "Statuses and retries" in docs/reference/programming.md.

#include "actors/grpc/status_table.hpp"
#include "test/actors/edge/conversation.hpp"

#include <gmock/gmock.h>

namespace troupe::test {
namespace {

using namespace std::chrono_literals;

struct client_retry : testing::Test, conversation {
  std::int32_t start_write(const header_list& fields = {}) {
    const auto id = peer.call("/etcdserverpb.KV/Txn", framed("x"), true, fields);
    run();
    return id;
  }

  std::string login_status(errc error, const header_list& fields = {}) {
    const auto id = peer.call("/etcdserverpb.Auth/Authenticate", framed("x"), true, fields);
    run();
    answer(refuse_with(take().at(0).call, error));
    run();
    return peer.of(id).status();
  }
};

TEST_F(client_retry, no_unknown_outcome_has_a_status_on_which_clientv3_repeats_a_write) {
  std::vector<errc> repeated;
  for (int i = 0; i <= static_cast<int>(errc::invalid_quota); ++i)
    if (const auto [error, code, text] = status_of(static_cast<errc>(i));
        code == grpc_code::canceled || code == grpc_code::deadline_exceeded
        || (code == grpc_code::unavailable && text == "there is no connection available"))
      repeated.push_back(error);
  EXPECT_THAT(repeated,
              testing::ElementsAre(errc::canceled, errc::deadline_exceeded, errc::not_serving));
}

TEST_F(client_retry, resets_an_evicted_write_with_internal_error) {
  conversation stalled{{}, 100, false};
  const auto id = stalled.answer_next("/etcdserverpb.KV/Txn", std::string(1000, 'x'));
  stalled.link.evict(id, stalled.now, stalled.out);
  stalled.run();
  EXPECT_EQ(stalled.peer.of(id).error, std::uint32_t{NGHTTP2_INTERNAL_ERROR});
}

TEST_F(client_retry, a_write_whose_client_waits_beyond_its_deadline_has_an_unknown_outcome) {
  const auto id = start_write({{"grpc-timeout", "1S"}});
  pass(1s);
  EXPECT_FALSE(peer.of(id).closed);
  pass(1s);
  EXPECT_EQ(peer.of(id).status(), "14 etcdserver: request timed out");
}

TEST_F(client_retry, executes_no_write_whose_deadline_has_passed) {
  EXPECT_EQ(peer.of(start_write({{"grpc-timeout", "0m"}})).status(), "4 context deadline exceeded");
  EXPECT_TRUE(take().empty());
}

TEST_F(client_retry, executes_no_write_that_the_final_goaway_excludes) {
  const auto last = start_write();
  link.drain(now);
  run();
  link.check(now, out);
  start_write();
  EXPECT_EQ(peer.goaway_last_streams.back(), last);
  EXPECT_EQ(count(take(), what::request), 1U);
}

TEST_F(client_retry, executes_no_write_that_follows_too_many_pings) {
  const auto last = start_write();
  for (int i = 0; i < 4; ++i)
    peer.ping();
  start_write();
  EXPECT_THAT(peer.goaway_last_streams, testing::ElementsAre(last));
  EXPECT_EQ(count(take(), what::request), 1U);
}

TEST_F(client_retry, executes_no_write_that_follows_too_many_resets) {
  conversation c{{.reset_burst = 1, .resets_per_second = 1}};
  const auto last = c.answer_next("/etcdserverpb.KV/Txn", "");
  const auto reset = frame(NGHTTP2_RST_STREAM, 0, last, std::string(4, '\0'));
  c.link.receive(reset + reset + reset, c.now, c.out);
  c.peer.call("/etcdserverpb.KV/Txn", framed("x"));
  c.run();
  EXPECT_THAT(c.peer.goaway_last_streams, testing::ElementsAre(last));
  EXPECT_EQ(count(c.take(), what::request), 0U);
}

TEST_F(client_retry, a_transient_login_failure_is_unavailable_with_a_text_unknown_to_clientv3) {
  for (const auto error :
       {errc::no_leader, errc::too_many_requests, errc::leader_changed, errc::stopped,
        errc::timeout, errc::timeout_leader_failure, errc::timeout_waiting_for_apply})
    EXPECT_EQ(login_status(error),
              "14 login failed, try again: " + std::string{status_of(error).text});
}

TEST_F(client_retry, other_login_failures_keep_their_status) {
  EXPECT_EQ(login_status(errc::no_leader, {{"hasleader", "true"}}), "14 etcdserver: no leader");
  EXPECT_EQ(login_status(errc::not_serving), "14 there is no connection available");
  EXPECT_EQ(login_status(errc::auth_not_enabled), "9 etcdserver: authentication is not enabled");
}

} // namespace
} // namespace troupe::test
