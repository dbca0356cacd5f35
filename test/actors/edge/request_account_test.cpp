#include "test/actors/edge/conversation.hpp"

#include <gtest/gtest.h>

namespace troupe::test {
namespace {

TEST(request_account, counts_a_reset_call_until_its_body_is_freed) {
  for (const auto* method : {"/etcdserverpb.KV/Txn", "/etcdserverpb.Watch/Watch"}) {
    conversation c;
    c.shared.max_requests = 5000;
    for (int i = 0; i < 20; ++i) {
      const auto id = c.peer.call(method, framed(std::string(1000, 'x')));
      c.run();
      c.peer.reset(id);
      c.run();
    }
    EXPECT_EQ(count(c.out.calls, what::request) + count(c.out.calls, what::message), 5U);
    c.take();
    EXPECT_EQ(*c.shared.under_way, 0U);
  }
}

TEST(request_account, counts_large_metadata) {
  conversation c;
  c.shared.max_requests = 55'000;
  for (char letter = 'a'; letter <= 'z'; ++letter) {
    const auto id = c.peer.call("/etcdserverpb.KV/Txn", framed(""), true,
                                {{"token", std::string(10'000, letter)}});
    c.run();
    c.peer.reset(id);
    c.run();
  }
  EXPECT_EQ(count(c.take(), what::request), 5U);
  EXPECT_EQ(*c.shared.under_way, 0U);
}

TEST(request_account, counts_an_http1_request_beyond_its_connection) {
  conversation c;
  c.shared.max_requests = 3'200'000;
  c.shared.http.gateway_prefixes = {"/v3/"};
  const auto send = [&](const std::string& request) {
    conversation{c}.link.receive(request, c.now, c.out);
  };
  for (int i = 0; i < 50; ++i)
    send("POST /v3/kv/txn HTTP/1.0\r\nContent-Length: 100000\r\n\r\n" + std::string(100'000, 'x'));
  EXPECT_EQ(c.out.requests.size(), 35U);
  send("GET /health HTTP/1.0\r\n\r\n");
  EXPECT_EQ(c.out.requests.size(), 36U);
  c.out.requests.clear();
  EXPECT_EQ(*c.shared.under_way, 0U);
}

} // namespace
} // namespace troupe::test
