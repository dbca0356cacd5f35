#include "test/actors/client/transport/connection_fixture.hpp"

namespace troupe::clients {
namespace {

using namespace std::chrono_literals;

class hung_member : public testing::Test {
protected:
  void watch() {
    stream = c.client->open(rpc_method::watch_watch, {},
                            {.on_message = [](const blob&) {},
                             .on_end = [this](const call_status& status) { end = status; }});
  }

  test_cluster c{3, {.silence_timeout = 1s}};
  connection_stream_ptr stream;
  std::optional<call_status> end;
};

TEST_F(hung_member, loses_its_reads_and_watches_after_the_timeout_but_keeps_its_writes) {
  watch();
  const auto& put = c.start(c.within(10s));
  const auto& get = c.start<pb::RangeRequest>(c.within(10s));
  c.loop->advance(999ms);
  EXPECT_FALSE(end);
  EXPECT_TRUE(c.calls(1).empty());
  c.loop->advance(1ms);
  EXPECT_EQ(end.value().code, grpc_code::unavailable);
  ASSERT_EQ(c.calls(1).size(), 1U);
  c.respond(1, pb::RangeResponse{});
  EXPECT_TRUE(get.status.value().ok());
  c.calls(0).front()->respond(pb::PutResponse{});
  c.loop->run();
  EXPECT_TRUE(put.status.value().ok());
}

TEST_F(hung_member, loses_a_watch_without_any_call_within_three_seconds) {
  watch();
  c.loop->advance(2250ms);
  EXPECT_TRUE(end);
  watch();
  EXPECT_EQ(stream->endpoint(), 1U);
}

TEST_F(hung_member, differs_from_a_slow_one_that_answers_health_checks) {
  c.members[0]->on_request = [this](fake::server_call& call) {
    if (call.headers.method != rpc_method::health_check)
      return;
    c.members[0]->received_at = c.loop->now();
    call.end({grpc_code::unimplemented});
  };
  watch();
  const auto& get = c.start<pb::RangeRequest>(c.within(10s));
  c.loop->advance(9s);
  EXPECT_FALSE(end || get.status);
  EXPECT_TRUE(c.calls(1).empty());
}

TEST_F(hung_member, is_not_probed_by_an_idle_client) {
  c.start();
  c.respond(0, pb::PutResponse{});
  c.loop->advance(1s);
  EXPECT_EQ(c.calls(0).size(), 1U);
  EXPECT_EQ(c.loop->timer_count(), 0U);
}

} // namespace
} // namespace troupe::clients
