#include "actors/api/gateway/gateway_core.hpp"
#include "actors/api/gateway/routes.hpp"
#include "messages/proto/rpc.pb.h"
#include "test/actors/api/gateway/gateway_core_fixture.hpp"
#include "test/support/fill_budget.hpp"

#include <algorithm>
#include <chrono>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <limits>
#include <string>

namespace troupe::gateway {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;

TEST_F(gateway_core_test, a_call_goes_out_and_its_answer_comes_back) {
  auto asked = post("/v3/kv/range", R"({"key":"YQ=="})");
  ASSERT_EQ(asked.calls.size(), 1u);
  EXPECT_TRUE(asked.responses.empty());
  const auto& call = asked.calls[0];
  EXPECT_EQ(call.kind, what::request);
  EXPECT_EQ(call.method, rpc_method::kv_range);
  EXPECT_EQ(call.call.edge, edge);
  EXPECT_EQ(call.deadline, time_point::max());
  EXPECT_EQ(call.metadata->remote, "10.0.0.1:1");
  etcdserverpb::RangeRequest request;
  ASSERT_TRUE(request.ParseFromString(std::string{call.body.view()}));
  EXPECT_EQ(request.key(), "a");

  etcdserverpb::RangeResponse response;
  response.set_count(3);
  auto out = answer(reply_with(call.call, blob{response.SerializeAsString()}));
  ASSERT_EQ(out.responses.size(), 1u);
  const auto& http = out.responses[0];
  EXPECT_EQ(http.call, client);
  EXPECT_EQ(http.status, 200u);
  EXPECT_EQ(http.content_type, "application/json");
  EXPECT_THAT(http.headers,
              ElementsAre(http_header{"Grpc-Metadata-Content-Type", "application/grpc"}));
  EXPECT_EQ(http.body, R"({"count":"3"})");
  EXPECT_FALSE(http.body_goes_on);
  EXPECT_EQ(core.open_calls(), 0u);
  EXPECT_EQ(counted(rpc_method::kv_range).started.value(), 1u);
  EXPECT_EQ(counted(rpc_method::kv_range).received.value(), 1u);
  EXPECT_EQ(counted(rpc_method::kv_range).sent.value(), 1u);
  EXPECT_EQ(counted(rpc_method::kv_range).handled[0].value(), 1u);
}

TEST_F(gateway_core_test, the_json_of_a_large_response_is_left_to_a_generator) {
  const auto call = post("/v3/kv/range", R"({"key":"YQ=="})").calls.at(0);
  etcdserverpb::RangeResponse response;
  response.add_kvs()->set_value(std::string(300'000, '\0'));
  const auto sent =
    answer(reply_with(call.call, blob{response.SerializeAsString()})).responses.at(0);
  EXPECT_EQ(sent.body, "");
  ASSERT_TRUE(sent.generator);
  std::vector<char> text;
  sent.generator->generate(text, sent.body_size());
  EXPECT_TRUE(std::string(text.begin(), text.end())
              == R"({"kvs":[{"value":")" + std::string(400'000, 'A') + R"("}]})");
  EXPECT_EQ(counted(rpc_method::kv_range).handled[0].value(), 1U);
}

class gateway_full_budget : public gateway_core_test {
protected:
  gateway_output answer_large(const call_event& call, bool only_read = true) {
    etcdserverpb::RangeResponse response;
    response.add_kvs()->set_value(std::string(100'000, 'v'));
    auto reply = reply_with(call.call, blob{response.SerializeAsString()});
    reply.only_read = only_read;
    return answer(reply);
  }

  call_event range(std::vector<http_header> headers = {}) {
    return post("/v3/kv/range", R"({"key":"YQ=="})", std::move(headers)).calls.at(0);
  }

  gateway_output next_tick() {
    gateway_output out;
    now = core.next_check();
    core.on_tick(now, out);
    return out;
  }

  output_budget& budget = *config.output;
  output_charge others = test::fill_budget(budget, budget.room(output_priority::large_read));
};

TEST_F(gateway_full_budget, a_large_read_is_executed_again_when_there_is_room) {
  const auto call = range();
  ASSERT_TRUE(answer_large(call).responses.empty());
  EXPECT_TRUE(next_tick().calls.empty());
  others = {};
  const auto again = next_tick().calls.at(0);
  EXPECT_EQ(again.kind, what::request);
  EXPECT_EQ(again.body.view(), call.body.view());
  EXPECT_GT(budget.used(), 133'000u) << "reserved";
  others = test::fill_budget(budget, budget.limit());
  EXPECT_EQ(answer_large(again).responses.at(0).status, 200u);
  EXPECT_EQ(budget.used(), budget.limit());
  EXPECT_EQ(counted(rpc_method::kv_range).started.value(), 1u);
  EXPECT_EQ(core.held_bytes(), 0u);
  EXPECT_EQ(core.next_check(), time_point::max());
}

TEST_F(gateway_full_budget, a_postponed_read_ends_at_its_deadline) {
  answer_large(range({{"grpc-timeout", "10m"}}));
  EXPECT_EQ(next_tick().responses.at(0).status, 504u);
  EXPECT_EQ(core.next_check(), time_point::max());
}

TEST_F(gateway_full_budget, the_response_to_a_write_is_never_postponed) {
  EXPECT_EQ(answer_large(range(), false).responses.at(0).status, 200u);
}

TEST_F(gateway_core_test, an_answer_may_come_as_head_and_tail) {
  auto call = post("/v3/kv/range", R"({"key":"YQ=="})").calls.at(0);
  etcdserverpb::RangeResponse response;
  response.set_more(true);
  response.set_count(3);
  auto bytes = response.SerializeAsString();
  auto reply = reply_with(call.call, blob{bytes.substr(0, 2)});
  reply.tail = blob{bytes.substr(2)};
  EXPECT_EQ(answer(reply).responses.at(0).body, R"({"more":true,"count":"3"})");
}

TEST_F(gateway_core_test, every_route_has_all_prefixes_and_calls_its_method) {
  EXPECT_EQ(routes().size(), 62u);
  for (const auto& route : routes())
    for (auto prefix : path_prefixes()) {
      gateway_core fresh{config, nullptr};
      http_request request{.method = "POST", .path = std::string{prefix} + std::string{route.path}};
      gateway_output out;
      fresh.on(request, now, out);
      ASSERT_FALSE(out.calls.empty()) << request.path;
      EXPECT_EQ(out.calls[0].method, route.method) << request.path;
      EXPECT_EQ(out.calls[0].kind,
                shape_of(route.method).client_stream ? what::open : what::request)
        << request.path;
    }
}

TEST_F(gateway_core_test, streams_of_requests_are_watch_and_keep_alive) {
  EXPECT_THAT(streamed_paths(),
              ElementsAre("/v3/watch", "/v3beta/watch", "/v3alpha/watch", "/v3/lease/keepalive",
                          "/v3beta/lease/keepalive", "/v3alpha/lease/keepalive"));
}

TEST_F(gateway_core_test, unknown_paths_and_methods_are_errors_in_json) {
  for (const char* path : {"/v3/kv/nothing", "/v3/", "/v3/kv/range/", "/v3/kv/Range",
                           "/v3/kv/%70ut", "/v3/v3/kv/put", "/v4/kv/put"}) {
    auto out = post(path, "{}");
    ASSERT_EQ(out.responses.size(), 1u) << path;
    EXPECT_EQ(out.responses[0].status, 404u) << path;
    EXPECT_EQ(out.responses[0].body, R"({"code":5,"message":"Not Found"})");
  }
  for (const char* method : {"GET", "HEAD", "PUT", "post"}) {
    auto out = on(http_request{.call = client, .method = method, .path = "/v3/kv/range"});
    ASSERT_EQ(out.responses.size(), 1u) << method;
    EXPECT_EQ(out.responses[0].status, 501u) << method;
    EXPECT_EQ(out.responses[0].body, R"({"code":12,"message":"Method Not Allowed"})");
    EXPECT_TRUE(out.calls.empty());
  }
}

TEST_F(gateway_core_test, an_empty_body_is_an_empty_request) {
  for (const char* body : {"", " \r\n\t", "{}"}) {
    auto out = post("/v3/maintenance/status", body);
    ASSERT_EQ(out.calls.size(), 1u) << body;
    EXPECT_TRUE(out.calls[0].body.empty());
    answer(reply_with(out.calls[0].call, {}));
  }
}

TEST_F(gateway_core_test, what_follows_the_first_object_is_not_looked_at) {
  EXPECT_EQ(post("/v3/kv/range", R"({"key":"YQ=="} trailing)").calls.size(), 1u);
}

TEST_F(gateway_core_test, bad_json_is_refused_before_anything_is_called) {
  for (const char* body : {"{", R"({"key":"YQ==")", "[]", "null", "nonsense", R"({"key":"Z"})",
                           R"({"key":"YQ==","sort_order":"DOWN"})"}) {
    auto out = post("/v3/kv/range", body);
    EXPECT_TRUE(out.calls.empty()) << body;
    ASSERT_EQ(out.responses.size(), 1u) << body;
    EXPECT_EQ(out.responses[0].status, 400u) << body;
    EXPECT_TRUE(out.responses[0].body.starts_with(R"({"code":3,"message":")")) << body;
    EXPECT_EQ(core.open_calls(), 0u);
  }
  EXPECT_EQ(post("/v3/kv/range", "{").responses.at(0).body,
            R"({"code":3,"message":"unexpected EOF"})");
  EXPECT_EQ(counted(rpc_method::kv_range).started.value(), 0u);
}

TEST_F(gateway_core_test, a_failure_has_the_http_status_of_its_code) {
  auto fail = [this](errc error, std::string detail = {}) {
    auto call = post("/v3/kv/range", R"({"key":"YQ=="})").calls.at(0);
    return answer(refuse_with(call.call, error, std::move(detail))).responses.at(0);
  };
  auto compacted = fail(errc::compacted);
  EXPECT_EQ(compacted.status, 400u);
  EXPECT_EQ(compacted.content_type, "application/json");
  EXPECT_TRUE(compacted.headers.empty());
  EXPECT_EQ(compacted.body,
            R"({"code":11,"message":"etcdserver: mvcc: required revision has been compacted"})");
  EXPECT_EQ(fail(errc::unimplemented).status, 501u);
  EXPECT_EQ(fail(errc::no_leader).status, 503u);
  EXPECT_EQ(fail(errc::internal, "other \"words\"").body,
            R"({"code":13,"message":"other \"words\""})");
  EXPECT_EQ(counted(rpc_method::kv_range).handled[11].value(), 1u);
}

TEST_F(gateway_core_test, metadata_comes_from_the_header) {
  auto metadata = [this](std::vector<http_header> headers) {
    auto call = post("/v3/maintenance/status", "{}", std::move(headers)).calls.at(0);
    answer(reply_with(call.call, {}));
    return call.metadata;
  };
  auto none = metadata({{"token", "T"}, {"hasleader", "true"}, {"content-type", "text/plain"}});
  EXPECT_EQ(none->token, "");
  EXPECT_FALSE(none->require_leader);
  EXPECT_EQ(metadata({{"authorization", "A"}})->token, "A");
  EXPECT_EQ(metadata({{"grpc-metadata-token", "B"}})->token, "B");
  EXPECT_EQ(metadata({{"grpc-metadata-authorization", "C"}})->token, "C");
  EXPECT_TRUE(metadata({{"grpc-metadata-hasleader", "true"}})->require_leader);
  EXPECT_EQ(metadata({{"grpc-metadata-client-api-version", "3.5"}})->client_api_version, "3.5");
  EXPECT_EQ(counters->requests(false, metrics::api_versions::index_of("3.5")), 1u);
}

TEST_F(gateway_core_test, only_the_connection_sets_the_common_name) {
  http_request request{.call = client,
                       .method = "POST",
                       .path = "/v3/kv/range",
                       .headers = {{"authorization", "Bearer T"},
                                   {"grpc-metadata-grpcgateway-accept", "*/*"},
                                   {"grpc-metadata-common_name", "root"},
                                   {"grpc-metadata-trusted", "true"}},
                       .common_name = "alice"};
  const auto metadata = on(request).calls.at(0).metadata;
  EXPECT_EQ(metadata->token, "T");
  EXPECT_EQ(metadata->common_name, "alice");
  EXPECT_TRUE(metadata->from_gateway);
  EXPECT_FALSE(metadata->trusted);
}

TEST_F(gateway_core_test, a_malformed_request_does_not_echo_its_password) {
  for (const auto* body :
       {R"({"password":"s3cret)", R"({"password":s3cret})", R"({"password":["s3cret"]})",
        R"({"password":"s3cret\x"})", R"({"password":"s3cret","password":"s3cret"})",
        R"({"password":"s3cret","options":"s3cret"})", "password=s3cret"}) {
    const auto out = post("/v3/auth/user/add", body);
    EXPECT_EQ(out.responses.at(0).status, 400U) << body;
    EXPECT_THAT(out.responses.at(0).body, testing::Not(testing::HasSubstr("s3cret")));
    EXPECT_TRUE(out.warnings.empty());
  }
}

TEST_F(gateway_core_test, a_timeout_becomes_a_deadline_that_is_kept) {
  EXPECT_EQ(core.next_check(), time_point::max());
  auto call = post("/v3/kv/range", R"({"key":"YQ=="})", {{"grpc-timeout", "5S"}}).calls.at(0);
  EXPECT_EQ(call.deadline, now + 5s);
  EXPECT_EQ(core.next_check(), now + 5s);
  gateway_output early;
  core.on_tick(now + 5s - 1ns, early);
  EXPECT_TRUE(early.responses.empty());
  gateway_output out;
  core.on_tick(now + 5s, out);
  EXPECT_THAT(kinds(out), ElementsAre(what::cancel));
  EXPECT_EQ(out.calls[0].call, call.call);
  EXPECT_EQ(out.responses.at(0).status, 504u);
  EXPECT_EQ(out.responses.at(0).body, R"({"code":4,"message":"context deadline exceeded"})");
  EXPECT_EQ(core.next_check(), time_point::max());
  EXPECT_TRUE(answer(reply_with(call.call, {})).responses.empty()) << "too late";
  EXPECT_EQ(counted(rpc_method::kv_range).handled[4].value(), 1u);
}

TEST_F(gateway_core_test, an_answered_call_has_no_deadline_any_more) {
  auto call = post("/v3/kv/range", R"({"key":"YQ=="})", {{"grpc-timeout", "5S"}}).calls.at(0);
  answer(reply_with(call.call, {}));
  EXPECT_EQ(core.next_check(), time_point::max());
  post("/v3/kv/range", R"({"key":"YQ=="})", {{"grpc-timeout", "99999999H"}});
  EXPECT_GT(core.next_check(), now + 24h);
}

TEST_F(gateway_core_test, a_bad_timeout_is_refused) {
  auto out = post("/v3/kv/range", R"({"key":"YQ=="})", {{"grpc-timeout", "xx"}});
  EXPECT_TRUE(out.calls.empty());
  EXPECT_EQ(out.responses.at(0).status, 400u);
  EXPECT_EQ(out.responses.at(0).body, R"({"code":3,"message":"invalid grpc-timeout: xx"})");
}

TEST_F(gateway_core_test, open_calls_are_bounded) {
  for (int i = 0; i < 3; ++i)
    post("/v3/kv/range", R"({"key":"YQ=="})", {}, {1, 50, i});
  auto out = post("/v3/kv/range", R"({"key":"YQ=="})");
  EXPECT_TRUE(out.calls.empty());
  EXPECT_EQ(out.responses.at(0).status, 429u);
  EXPECT_EQ(core.open_calls(), 3u);
}

TEST_F(gateway_core_test, a_request_above_the_limit_of_messages_is_refused) {
  auto out = post("/v3/kv/put", R"({"key":")" + std::string(1'336, 'A') + "\"}");
  EXPECT_TRUE(out.calls.empty());
  EXPECT_EQ(out.responses.at(0).status, 429u);
  EXPECT_EQ(out.responses.at(0).body,
            "{\"code\":8,\"message\":\"grpc: received message larger than max (1005 vs. 1000)\"}");
}

TEST_F(gateway_core_test, a_client_that_is_gone_cancels_its_call) {
  auto call = post("/v3/kv/range", R"({"key":"YQ=="})").calls.at(0);
  auto out = on(http_event{.kind = http_event::what::gone, .call = client});
  EXPECT_THAT(kinds(out), ElementsAre(what::cancel));
  EXPECT_EQ(out.calls[0].call, call.call);
  EXPECT_EQ(core.open_calls(), 0u);
  EXPECT_TRUE(answer(reply_with(call.call, {})).responses.empty());
  EXPECT_EQ(counted(rpc_method::kv_range).handled[1].value(), 1u);
  EXPECT_TRUE(on(http_event{.kind = http_event::what::gone, .call = client}).calls.empty());
}

TEST_F(gateway_core_test, answers_to_others_are_ignored) {
  auto call = post("/v3/kv/range", R"({"key":"YQ=="})").calls.at(0).call;
  EXPECT_TRUE(answer(reply_with({edge, call.connection + 1, 1}, {})).responses.empty());
  EXPECT_TRUE(answer(reply_with({1, call.connection, 1}, {})).responses.empty());
  EXPECT_EQ(core.open_calls(), 1u);
}

TEST_F(gateway_core_test, an_answer_that_cannot_be_written_is_an_internal_error) {
  auto call = post("/v3/kv/txn", "{}").calls.at(0);
  etcdserverpb::TxnResponse deep;
  for (auto [inner, i] = std::pair{&deep, 0}; i < 100; ++i)
    inner = inner->add_responses()->mutable_response_txn();
  auto out = answer(reply_with(call.call, blob{deep.SerializeAsString()}));
  EXPECT_EQ(out.responses.at(0).status, 500u);
  EXPECT_EQ(core.open_calls(), 0u);
}

TEST_F(gateway_core_test, an_abandoned_request_keeps_its_charge_until_the_service_frees_it) {
  const auto charge = std::make_shared<int>();
  auto out =
    on(http_request{.call = client, .method = "POST", .path = "/v3/kv/put", .charge = charge});
  on(http_event{.kind = http_event::what::gone, .call = client});
  EXPECT_EQ(charge.use_count(), 2);
  out.calls.clear();
  EXPECT_EQ(charge.use_count(), 1);
}

} // namespace
} // namespace troupe::gateway
