#include "messages/v2.hpp"
#include "test/actors/api/service/service_fixture.hpp"
#include "test/support/text_message.hpp"

#include <gmock/gmock.h>

namespace troupe::service {
namespace {

using namespace std::chrono_literals;

struct service_features_test : service_fixture {
  /// Sends one call to `other`, whose member leads.
  static service_output call_of(service_core& other, rpc_method method,
                                const google::protobuf::MessageLite& request) {
    service_output out;
    other.on(raft_status{.role = raft_role::leader, .term = {2}, .leader = {7}}, start, out);
    other.on({{{.method = method, .body = blob{request.SerializeAsString()}}}}, start, out);
    return out;
  }
};

TEST_F(service_features_test, a_txn_carries_the_read_limit) {
  service_core limited{{.txn_reads = {5, 6}}, {{{2}, {5}}, {{2}, {5}}}};
  etcdserverpb::TxnRequest request;
  *request.add_success()->mutable_request_put() = put("a");
  EXPECT_EQ(call_of(limited, rpc_method::kv_txn, request).to_propose.at(0).payload,
            encode_limited_txn({5, 6}, request.SerializeAsString()));
}

/// A leader below the floor has received a put.
struct below_the_floor : service_features_test {
  below_the_floor() {
    core.on(feature_status{.level = minimum_feature_level - 1}, out);
    out = call_of(core, rpc_method::kv_put, put("a"));
  }

  service_output out;
};

TEST_F(below_the_floor, a_write_waits_until_the_level_has_risen) {
  core.on_tick(start + 1s, out);
  EXPECT_TRUE(out.to_propose.empty() && out.answers.empty());
  core.on(feature_status{.level = minimum_feature_level}, out);
  EXPECT_EQ(out.to_propose.size(), 1U);
}

TEST_F(below_the_floor, a_write_that_times_out_is_never_proposed) {
  core.on_tick(start + 1min, out);
  EXPECT_EQ(out.answers.at(0).error, errc::deadline_exceeded);
  core.on(feature_status{.level = minimum_feature_level}, out);
  EXPECT_TRUE(out.to_propose.empty());
}

v2::Request v2_request(const std::string& text) {
  return test::parse<v2::Request>(text + " path: '/a'");
}

TEST_F(service_features_test, a_v2_get_waits_for_a_read_index_only_with_quorum) {
  EXPECT_EQ(call(rpc_method::v2_read, v2_request("op: GET")).lists.size(), 1U);
  const auto out = call(rpc_method::v2_read, v2_request("op: GET quorum: true"));
  EXPECT_TRUE(out.lists.empty() && out.to_confirm);
}

TEST_F(service_features_test, a_v2_request_must_fit_its_method) {
  EXPECT_EQ(call(rpc_method::v2_write, v2_request("op: GET")).answers.at(0).error,
            errc::malformed_message);
  EXPECT_EQ(call(rpc_method::v2_read, v2_request("op: SET")).answers.at(0).error,
            errc::malformed_message);
  EXPECT_EQ(call(rpc_method::v2_read, v2_request("op: 99")).answers.at(0).error,
            errc::malformed_message);
  EXPECT_EQ(find_method("/troupe.v2/V2Write"), nullptr);
}

TEST_F(service_features_test, nospace_refuses_v2_sets_before_the_log_but_not_deletes) {
  service_output unused;
  core.on(applied{.upto = {{2}, {6}}, .alarms = {.no_space = true}}, unused);
  EXPECT_EQ(confirm(call(rpc_method::v2_write, v2_request("op: SET"))).answers.at(0).error,
            errc::no_space);
  const auto request = v2_request("op: DELETE");
  EXPECT_EQ(call(rpc_method::v2_write, request).to_propose.at(0).payload,
            encode_command(command_kind::v2_write, request.SerializeAsString()));
}

TEST_F(service_features_test, an_alarm_that_was_disarmed_before_a_write_does_not_refuse_it) {
  for (const raised_alarms alarms : {raised_alarms{.no_space = true}, {.corrupt = true}}) {
    service_output unused;
    core.on(applied{.upto = {{2}, {6}}, .alarms = alarms}, unused);
    const auto held = call(rpc_method::kv_put, put("a"));
    EXPECT_TRUE(held.answers.empty() && held.to_propose.empty());
    core.on(applied{.upto = {{2}, {6}}}, unused);
    EXPECT_EQ(confirm(held).to_propose.size(), 1U);
  }
}

/// Member 8 is a learner as of index 5, and has received a put.
struct learner_call_test : service_fixture {
  learner_call_test() {
    core.announce({.member = {8}});
    become(true);
    auto out = call(rpc_method::kv_put, put("a"));
    EXPECT_TRUE(out.answers.empty() && out.to_propose.empty());
    round = out.to_confirm.value().round;
  }

  void become(bool learner) {
    members_applied news;
    news.now.members[{8}].is_learner = learner;
    core.on(news);
  }

  std::uint64_t round = 0;
  service_output out;
};

TEST_F(learner_call_test, runs_if_a_promotion_was_committed_before_it) {
  core.on(read_index_reply{round, errc::none, {6}}, start, out);
  become(false);
  core.on(applied{.upto = {{2}, {6}}}, out);
  EXPECT_TRUE(out.answers.empty());
  EXPECT_EQ(out.to_propose.size(), 1U);
}

TEST_F(learner_call_test, is_refused_if_the_member_is_still_a_learner) {
  core.on(read_index_reply{round, errc::none, {5}}, start, out);
  EXPECT_EQ(out.answers.at(0).error, errc::not_supported_for_learner);
  EXPECT_TRUE(out.to_propose.empty() && out.points.empty() && out.lists.empty());
}

TEST_F(learner_call_test, is_unavailable_if_no_read_index_arrives) {
  core.on_tick(start + 7s, out);
  EXPECT_EQ(out.answers.at(0).error, errc::not_serving);
}

TEST_F(learner_call_test, a_local_v2_get_is_served) {
  EXPECT_EQ(call(rpc_method::v2_read, v2_request("op: GET")).lists.size(), 1U);
}

TEST_F(learner_call_test, never_runs_once_cancelled) {
  core.on({{{.kind = call_event::what::cancel,
             .call = {.stream = stream},
             .method = rpc_method::kv_put}}},
          start, out);
  become(false);
  core.on(read_index_reply{round, errc::none, {5}}, start, out);
  EXPECT_TRUE(out.to_propose.empty() && out.points.empty() && out.lists.empty());
}

} // namespace
} // namespace troupe::service
