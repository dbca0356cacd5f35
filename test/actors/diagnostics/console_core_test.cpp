#include "actors/diagnostics/console/console_core.hpp"
#include "test/support/actor_fixture.hpp"
#include "test/support/hand_clock.hpp"

#include <caf/binary_deserializer.hpp>
#include <caf/binary_serializer.hpp>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>
#include <utility>

namespace troupe::console {
namespace {

using namespace std::chrono_literals;

/// Member 1 serves; it is connected to member 2 and not to member 3. Member 4 has never run.
class console_poll : public testing::Test {
protected:
  console_poll() {
    peers->of({2})->active.set(1);
    node->counters()->raft.note({.term = {5}, .leader = {2}, .commit = {90}}, time->at);
    node->counters()->apply.applied_index.set(80);
  }

  void begin() {
    out = {};
    core.on({.method = "GET", .path = "/console/api/cluster", .headers = {{"authorization", "t"}}},
            out);
  }

  void respond(const google::protobuf::MessageLite& message) {
    const auto call = out.calls.back().call;
    core.on(rpc_answers{{reply_with(call, blob{message.SerializeAsString()})}}, out);
  }

  void admit(const caller& sender = {}) {
    begin();
    etcdserverpb::StatusResponse status;
    status.mutable_header()->set_member_id(1);
    respond(status);
    core.on_caller(out.token_queries.at(0).poll, sender, out);
  }

  void list_members() {
    etcdserverpb::MemberListResponse list;
    for (const char* name : {"a", "b", "c", ""}) {
      auto& member = *list.add_members();
      member.set_id(static_cast<std::uint64_t>(list.members_size()));
      member.set_name(name);
    }
    respond(list);
  }

  void report_of_leader(std::uint64_t round) {
    core.on(status_report_v1{.round = round,
                             .member = {2},
                             .role = raft_role::leader,
                             .leader = {2},
                             .commit = {100},
                             .applied = {100}},
            out);
  }

  nlohmann::json view_of(const caller& sender) {
    admit(sender);
    list_members();
    report_of_leader(out.status_requests.at(0).round);
    return body();
  }

  nlohmann::json body() const {
    return nlohmann::json::parse(out.responses.at(0).body);
  }

  troupepb::ClusterStatus diagnosis() const {
    troupepb::ClusterStatus cluster;
    EXPECT_TRUE(cluster.ParseFromString(std::string{out.answers.back().message.view()}));
    return cluster;
  }

  void pass(std::chrono::nanoseconds duration) {
    time->at += duration;
    core.on_tick(out);
  }

  std::shared_ptr<test::hand_clock> time = std::make_shared<test::hand_clock>();
  std::shared_ptr<metrics::node_metrics> node = std::make_shared<metrics::node_metrics>(
    metrics::metrics_identity{.member = {1}, .quota_bytes = -1}, metrics::metrics_detail::basic);
  std::shared_ptr<peer::peer_counters> peers = std::make_shared<peer::peer_counters>();
  std::shared_ptr<auth::shared_auth_state> accounts = std::make_shared<auth::shared_auth_state>();
  console_core core{{.local = {node, peers, time}, .auth = accounts, .max_polls = 2}};
  console_output out;
};

TEST_F(console_poll, asks_no_peer_for_a_caller_that_status_refuses) {
  begin();
  const auto call = out.calls.at(0);
  EXPECT_EQ(call.metadata->token, "t");
  EXPECT_TRUE(call.metadata->from_gateway);
  EXPECT_FALSE(call.metadata->trusted);
  core.on(rpc_answers{{refuse_with(call.call, errc::invalid_auth_token)}}, out);
  EXPECT_EQ(out.responses.at(0).status, 401U);
  EXPECT_FALSE(out.responses.at(0).cross_origin);
  EXPECT_TRUE(out.status_requests.empty());
  EXPECT_EQ(core.next_deadline(), time_point::max());
}

TEST_F(console_poll, shows_round_trips_of_connected_peers_only) {
  peers->of({2})->round_trip_us.set(80'000);
  peers->of({3})->round_trip_us.set(80'000);
  auto members = view_of({})["members"];
  EXPECT_EQ(members[1]["roundTripUs"], 80'000);
  EXPECT_EQ(members[2]["roundTripUs"], 0);
}

TEST_F(console_poll, waits_only_for_connected_members_and_measures_lag_against_the_newest) {
  admit();
  list_members();
  report_of_leader(out.status_requests.at(0).round - 1);
  EXPECT_TRUE(out.responses.empty());
  report_of_leader(out.status_requests.at(0).round);
  auto members = body()["members"];
  EXPECT_EQ(members[0]["status"]["lag"], 20);
  EXPECT_TRUE(members[0]["status"]["quota"].is_null());
  EXPECT_EQ(members[1]["status"]["lag"], 0);
  EXPECT_EQ(members[1]["status"]["role"], "leader");
  EXPECT_EQ(members[2]["state"], "unreachable");
  EXPECT_EQ(members[3]["state"], "unstarted");
}

TEST_F(console_poll, reports_a_connected_member_without_a_report_as_silent) {
  admit();
  list_members();
  pass(999ms);
  EXPECT_TRUE(out.responses.empty());
  pass(1ms);
  EXPECT_EQ(body()["members"][1]["state"], "silent");
  EXPECT_TRUE(body()["members"][1]["status"].is_null());
}

TEST_F(console_poll, shows_only_the_serving_member_without_a_member_list) {
  admit();
  report_of_leader(out.status_requests.at(0).round);
  pass(1s);
  EXPECT_EQ(body()["membersKnown"], false);
  EXPECT_EQ(body()["members"].size(), 1U);
  EXPECT_TRUE(body()["elections"].is_null());
}

TEST_F(console_poll, is_bounded_in_number_and_time) {
  begin();
  begin();
  begin();
  EXPECT_EQ(out.responses.at(0).status, 429U);
  pass(7s);
  ASSERT_EQ(out.responses.size(), 3U);
  EXPECT_EQ(out.responses.back().status, 504U);
}

TEST_F(console_poll, shows_elections_and_slow_requests_only_to_root) {
  auto state = std::make_shared<auth::auth_state>();
  state->enabled = true;
  state->set_role("root", {});
  state->set_user("admin", {.roles = {"root"}});
  state->set_user("guest", {});
  accounts->set(state);
  auto view = view_of({caller::proof::simple_token, "guest", 1});
  EXPECT_EQ(view["auth"]["user"], "guest");
  EXPECT_TRUE(view["elections"].is_null());
  EXPECT_TRUE(view["slowRequests"].is_null());
  view = view_of({caller::proof::simple_token, "admin", 1});
  EXPECT_EQ(view["elections"].size(), 1U);
  EXPECT_TRUE(view["slowRequests"].is_array());
}

TEST_F(console_poll, merges_the_newest_slow_requests_of_all_edges) {
  const std::vector edges{node->add_caller(), node->add_caller()};
  for (std::size_t i = 0; i < 200; ++i)
    edges[i % 2]->add_slow({.ended = time->at += 1ms, .request_bytes = i});
  auto requests = view_of({})["slowRequests"];
  ASSERT_EQ(requests.size(), 50U);
  EXPECT_EQ(requests[0]["requestBytes"], 199);
  EXPECT_EQ(requests[49]["requestBytes"], 150);
}

TEST_F(console_poll, leaves_calls_that_wait_by_design_out_of_the_latency) {
  const auto edge = node->add_caller();
  for (const auto method : {rpc_method::kv_put, rpc_method::lock_lock, rpc_method::watch_watch}) {
    edge->started(method, {});
    edge->handled(method, 0, 2ms);
  }
  auto counters = view_of({})["counters"];
  EXPECT_EQ(counters["requests"], 3);
  EXPECT_EQ(counters["latency"]["count"], 1);
  EXPECT_EQ(counters["latency"]["sumMs"], 2.0);
}

TEST_F(console_poll, an_unverified_caller_sees_names_only_if_the_leader_has_auth_off) {
  for (const bool disabled : {false, true}) {
    core.on(diagnostics_call{.granted = diagnostics_call::access::unverified}, out);
    const auto round = out.detail_requests.back().round;
    troupepb::MemberDetails details;
    details.mutable_status()->set_name("b");
    details.set_auth_disabled(disabled);
    core.on(status_details_v1{round, false, {2}, details.SerializeAsString()}, out);
    report_of_leader(round);
    EXPECT_EQ(diagnosis().members(1).name(), disabled ? "b" : "");
  }
}

TEST(election_history, counts_from_the_last_contact_with_the_old_leader) {
  metrics::election_history history;
  history.note({.term = {2}, .leader = {7}}, time_point{1s});
  history.note_contact({2}, time_point{2s});
  history.note({.term = {3}}, time_point{4s});
  history.note_contact({3}, time_point{5s});
  history.note_contact({2}, time_point{5s});
  history.note({.term = {3}, .leader = {8}}, time_point{5s});
  EXPECT_EQ(history.newest_first().at(0).leaderless, 3s);
}

TEST(election_history, records_each_term_with_a_leader_once) {
  metrics::election_history history;
  history.note({.term = {2}, .leader = {7}}, time_point{1s});
  history.note({.term = {2}}, time_point{2s});
  history.note({.term = {2}, .leader = {7}}, time_point{3s});
  history.note({.term = {3}}, time_point{4s});
  history.note({.term = {4}}, time_point{5s});
  history.note({.term = {4}, .leader = {8}}, time_point{7s});
  const auto seen = history.newest_first();
  ASSERT_EQ(seen.size(), 2U);
  EXPECT_EQ(seen[0].leader, member_id{8});
  EXPECT_EQ(seen[0].previous_leader, member_id{7});
  EXPECT_EQ(seen[0].leaderless, 3s);
  EXPECT_EQ(seen[1].previous_leader, member_id{});
}

TEST(member_status, survives_serialization) {
  test::actor_stage stage;
  const auto expect_unchanged = [&](auto sent) {
    std::vector<char> bytes;
    caf::binary_serializer save{stage.system, bytes};
    EXPECT_EQ(save(sent), caf::none);
    decltype(sent) received;
    caf::binary_deserializer load{stage.system, bytes};
    EXPECT_EQ(load(received), caf::none);
    EXPECT_EQ(received, sent);
  };
  expect_unchanged(status_request_v1{1});
  expect_unchanged(status_details_v1{1, true, {2}, "3"});
  expect_unchanged(
    status_report_v1{1, {2}, raft_role::learner, {3}, {4}, {5}, {6}, 7, 8, -9, true});
}

} // namespace
} // namespace troupe::console
