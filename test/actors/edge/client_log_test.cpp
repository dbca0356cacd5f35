// Which connections and calls a connection reports for the log.

#include "test/actors/edge/conversation.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

using namespace std::chrono_literals;
using namespace troupe;
using namespace troupe::test;
using testing::HasSubstr;
using testing::IsEmpty;

namespace {

TEST(client_log, a_quarantined_member_rejects_grpc_before_the_handshake) {
  conversation c;
  c.shared.quarantined = true;
  c.link.receive(preface_and_settings(), c.now, c.out);
  c.now += c.limits.first_request_timeout;
  c.link.check(c.now, c.out);
  EXPECT_TRUE(c.link.finished());
  EXPECT_EQ(c.flush(), 0u) << "SETTINGS would make the client consider the connection ready";
  ASSERT_EQ(c.shared.warnings.size(), 1u);
  EXPECT_EQ(c.shared.warnings[0].kind, client_warning::what::rejected_connection);
  EXPECT_EQ(c.shared.warnings[0].remote, "10.0.0.1:999");
  EXPECT_THAT(c.shared.warnings[0].cause, HasSubstr("quarantined"));

  conversation probe{c};
  probe.link.receive("GET /health HTTP/1.1\r\nHost: x\r\n\r\n", c.now, probe.out);
  EXPECT_EQ(probe.out.requests.size(), 1u);
}

TEST(client_log, reports_too_many_pings) {
  conversation c;
  c.run();
  for (int i = 0; i < 4; ++i) {
    c.peer.ping();
    c.run();
  }
  ASSERT_EQ(c.shared.warnings.size(), 1u);
  EXPECT_THAT(c.shared.warnings[0].cause, HasSubstr("too_many_pings"));
}

TEST(client_log, reports_nothing_for_a_normal_call_and_shutdown) {
  conversation c;
  c.answer_next("/etcdserverpb.KV/Put", "b");
  c.link.drain(c.now);
  c.pass(c.limits.goaway_timeout);
  EXPECT_TRUE(c.link.finished());
  EXPECT_THAT(c.shared.warnings, IsEmpty());
  EXPECT_THAT(c.shared.slow_calls, IsEmpty());
}

TEST(client_log, reports_slow_unary_calls_except_those_that_wait_by_design) {
  conversation c;
  for (const auto* method : {"/v3lockpb.Lock/Lock", "/v3electionpb.Election/Campaign",
                             "/etcdserverpb.Maintenance/Snapshot", "/etcdserverpb.KV/Range"}) {
    const auto id = c.peer.call(method, framed("abc"));
    c.run();
    c.pass(301ms);
    c.answer(reply_with({7, 42, id}, blob{std::string(10, 'a')}));
  }
  ASSERT_EQ(c.shared.slow_calls.size(), 1u);
  const auto& slow = c.shared.slow_calls[0];
  EXPECT_EQ(slow.method->method, rpc_method::kv_range);
  EXPECT_EQ(slow.took, 301ms);
  EXPECT_EQ(slow.request_bytes, 3u);
  EXPECT_EQ(slow.response_bytes, 10u);
}

} // namespace
