#include "actors/relay/relay_core.hpp"
#include "test/actors/relay/upstream_fixture.hpp"

namespace troupe::relays {
namespace {

relay_output route(relay_core& core, rpc_method method, call_metadata metadata) {
  relay_output out;
  core.on(
    {.kind = shape_of(method).client_stream ? call_event::what::open : call_event::what::request,
     .method = method,
     .metadata = std::make_shared<call_metadata>(std::move(metadata))},
    out);
  return out;
}

TEST(relay_path, refuses_own_id_too_many_hops_and_malformed_paths) {
  std::string path;
  for (std::uint64_t hops = 1; hops < max_relay_hops; ++hops) {
    path += (path.empty() ? "" : ",") + make_relay_id(0x100 + hops);
    EXPECT_EQ(check_relay_path(path, own_id), "");
    EXPECT_TRUE(reports_cycle(check_relay_path(path + "," + own_id, own_id), own_id));
  }
  EXPECT_EQ(check_relay_path(path + "," + other_id, own_id),
            "relay: the call would pass more than 8 relays");
  EXPECT_FALSE(reports_cycle(check_relay_path(other_id, other_id), own_id));
  for (const auto& bad : {std::string{","}, other_id + "0", other_id + ",\n", std::string(16, 'z')})
    EXPECT_EQ(check_relay_path(bad, own_id), "relay: malformed metadata troupe-relay-path");
}

TEST(relay_core, refuses_calls_and_watches_that_have_passed_it) {
  relay_core core{own_id, 9};
  relay_output ignored;
  core.set_state("", true, ignored);
  for (const auto method :
       {rpc_method::kv_put, rpc_method::watch_watch, rpc_method::health_check}) {
    const auto out = route(core, method, {.relay_path = other_id + "," + own_id});
    EXPECT_TRUE(out.forwarded.empty() && out.watches.empty());
    EXPECT_TRUE(reports_cycle(out.answers.at(0).detail, own_id));
  }
}

TEST(relay_core, replaces_a_token_that_grpc_cannot_send_with_an_invalid_one) {
  relay_core core{own_id, 9};
  const auto forwarded = [&](const std::string& token) {
    return route(core, rpc_method::kv_put, {.token = token}).forwarded.at(0).metadata->token;
  };
  EXPECT_EQ(forwarded(""), "");
  EXPECT_EQ(forwarded("abc.12"), "abc.12");
  for (const auto& bad : {std::string{" "}, std::string{"a\xff"}, std::string(9000, 'a')})
    EXPECT_EQ(forwarded(bad), "invalid");
}

TEST(relay_core, refuses_watches_until_the_feed_is_ready) {
  relay_core core{own_id, 9};
  EXPECT_EQ(route(core, rpc_method::watch_watch, {}).answers.at(0).error, errc::unhealthy);
  EXPECT_EQ(route(core, rpc_method::watch_watch, {.require_leader = true}).answers.at(0).error,
            errc::no_leader);
  relay_output ignored;
  core.set_state("the upstream is down", true, ignored);
  EXPECT_EQ(route(core, rpc_method::watch_watch, {}).watches.size(), 1U);
}

// A relay behind this one would take each created watch as a sign that its upstream works.
TEST(relay_core, refuses_watches_that_require_a_leader_while_it_is_unhealthy) {
  relay_core core{own_id, 9};
  relay_output ignored;
  core.set_state("the upstream refuses the relay's user", true, ignored);
  const auto out = route(core, rpc_method::watch_watch, {.require_leader = true});
  EXPECT_TRUE(out.watches.empty());
  EXPECT_EQ(out.answers.at(0).error, errc::no_leader);
  core.set_state("", true, ignored);
  EXPECT_EQ(route(core, rpc_method::watch_watch, {.require_leader = true}).watches.size(), 1U);
}

} // namespace
} // namespace troupe::relays
