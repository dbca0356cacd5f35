#include "actors/api/service/service_actor.hpp"
#include "messages/proto/rpc.pb.h"
#include "test/support/actor_fixture.hpp"
#include "test/support/hand_clock.hpp"

#include <string>
#include <vector>

namespace troupe::service {
namespace {

using namespace std::chrono_literals;
using message_log = std::vector<std::string>;

read_sink::behavior_type logging_reader(read_sink::pointer, message_log* log) {
  return {
    [log](const read_batch&) { log->emplace_back("read"); },
    [log](const read_stream_event& x) { log->emplace_back(x.cancelled ? "cancel" : "next"); }};
}

struct service_actor_test : test::actor_fixture {
  message_log received;
};

TEST_F(service_actor_test, cancels_a_postponed_stream_before_it_starts_it_again) {
  service_peers peers;
  peers.list_reader = own(system.spawn(logging_reader, &received));
  peers.point_readers = {peers.list_reader};
  auto host = std::make_shared<service_host>(service_core{{}, {{{2}, {5}}, {{2}, {5}}}}, peers,
                                             std::make_shared<test::hand_clock>(1h));
  auto actor = own(system.spawn(service_behavior, host));
  etcdserverpb::RangeRequest request;
  request.set_key("a");
  request.set_range_end("z");
  request.set_serializable(true);
  const call_event cancel{
    .kind = call_event::what::cancel, .call = {.stream = 1}, .method = rpc_method::kv_range_stream};
  const call_event retry{
    .call = cancel.call, .method = cancel.method, .body = blob{request.SerializeAsString()}};
  send(actor, call_batch{{cancel, retry}});
  run();
  EXPECT_EQ(received, (message_log{"cancel", "read"}));
}

TEST_F(service_actor_test, tries_only_a_lone_get_from_memory) {
  service_peers peers;
  peers.point_readers = {own(system.spawn(logging_reader, &received))};
  peers.read_from_memory = [this](const read_call& read, const raft_status&, time_point) {
    const bool hit = read.call.stream == 1;
    received.emplace_back(hit ? "hit" : "miss");
    return hit ? std::optional{reply_with(read.call, {})} : std::nullopt;
  };
  auto host = std::make_shared<service_host>(service_core{{}, {{{2}, {5}}, {{2}, {5}}}}, peers,
                                             std::make_shared<test::hand_clock>(1h));
  auto actor = own(system.spawn(service_behavior, host));
  etcdserverpb::RangeRequest request;
  request.set_key("a");
  request.set_serializable(true);
  const call_event cached{.call = {.stream = 1}, .body = blob{request.SerializeAsString()}};
  const call_event uncached{.call = {.stream = 2}, .body = cached.body};
  const auto steps_for = [&](std::vector<call_event> calls) {
    send(actor, call_batch{std::move(calls)});
    run();
    return std::exchange(received, {});
  };
  EXPECT_EQ(steps_for({cached}), (message_log{"hit"}));
  EXPECT_EQ(steps_for({uncached}), (message_log{"miss", "read"}));
  EXPECT_EQ(steps_for({cached, uncached}), (message_log{"read"}));
}

} // namespace
} // namespace troupe::service
