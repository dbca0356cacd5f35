#include "test/actors/relay/upstream_fixture.hpp"

#include <optional>

namespace troupe::relays {
namespace {

using channel_state = clients::channel::state;

clients::call_status cycle_through(const std::string& id) {
  return {grpc_code::unavailable, check_relay_path(id, id)};
}

std::optional<clients::call_status> pass_probe(scripted_upstream& upstream) {
  std::optional<clients::call_status> result;
  const auto probe = upstream.monitor->pass_probe(other_id, upstream.loop->now() + 1s,
                                                  [&](const auto& status) { result = status; });
  upstream.loop->advance(1s);
  return result;
}

TEST(endpoint_monitor, endpoint_is_usable_after_two_probes) {
  scripted_upstream upstream{1};
  upstream.answers_probes = false;
  const auto channels = upstream.monitor->make_channels(upstream_identity::relay);
  for (std::size_t probe = 0; probe < 2; ++probe) {
    upstream.loop->run();
    EXPECT_EQ(channels[0]->connect(), channel_state::connecting);
    upstream.servers[0]->calls.at(probe)->end({});
  }
  upstream.loop->run();
  EXPECT_EQ(channels[0]->connect(), channel_state::ready);
}

TEST(endpoint_monitor, cycle_that_forms_later_ends_streams_until_it_is_gone) {
  scripted_upstream upstream{2};
  const auto channels = upstream.monitor->make_channels(upstream_identity::relay);
  upstream.loop->run();
  std::optional<clients::call_status> end;
  const auto stream = channels[0]->open({.method = rpc_method::watch_watch},
                                        {.on_end = [&](const auto& status) { end = status; }});
  upstream.probe_results[0] = cycle_through(own_id);
  upstream.loop->advance(2s);
  ASSERT_TRUE(end);
  EXPECT_EQ(end->code, grpc_code::unavailable);
  EXPECT_FALSE(end->not_executed);
  EXPECT_TRUE(upstream.servers[0]->streams.at(0)->canceled);
  EXPECT_EQ(channels[0]->connect(), channel_state::failed);
  EXPECT_EQ(channels[1]->connect(), channel_state::ready);

  upstream.probe_results[0] = {};
  upstream.loop->advance(2s);
  EXPECT_EQ(channels[0]->connect(), channel_state::ready);
}

TEST(endpoint_monitor, probe_timeout_leaves_a_usable_endpoint_usable) {
  scripted_upstream upstream{1};
  upstream.loop->run();
  upstream.answers_probes = false;
  upstream.loop->advance(10s);
  EXPECT_TRUE(upstream.monitor->has_ready_endpoint());
}

TEST(endpoint_monitor, passed_probe_fails_if_any_endpoint_in_use_leads_back) {
  scripted_upstream upstream{2};
  upstream.loop->run();
  EXPECT_TRUE(pass_probe(upstream).value().ok());
  upstream.probe_results[1] = cycle_through(other_id);
  EXPECT_EQ(pass_probe(upstream).value().message, cycle_through(other_id).message);
}

TEST(endpoint_monitor, passed_probe_skips_a_refused_endpoint_while_another_is_in_use) {
  scripted_upstream upstream{2};
  upstream.probe_results[1] = cycle_through(other_id);
  upstream.loop->run();
  EXPECT_TRUE(pass_probe(upstream).value().ok());

  upstream.servers[0]->disconnect();
  EXPECT_EQ(pass_probe(upstream).value().message, cycle_through(other_id).message);
  upstream.servers[1]->disconnect();
  EXPECT_EQ(pass_probe(upstream).value().message, "relay: no upstream endpoint is reachable");
}

} // namespace
} // namespace troupe::relays
