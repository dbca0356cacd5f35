// The credentials that a connection passes on, and the protocols that each listener serves.

#include "test/actors/edge/http2_conversation.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::test {
namespace {

constexpr auto range_method = "/etcdserverpb.KV/Range";
constexpr auto http1_health = "GET /health HTTP/1.1\r\nHost: x\r\n\r\n";

call_metadata metadata_of(conversation& c, const header_list& fields) {
  c.peer.call(range_method, framed("x"), true, fields);
  c.run();
  return *c.take().at(0).metadata;
}

TEST(credentials, the_token_is_read_as_in_etcd) {
  conversation c;
  EXPECT_EQ(metadata_of(c, {}).token, "");
  EXPECT_EQ(metadata_of(c, {{"token", "Bearer a"}}).token, "a");
  EXPECT_EQ(metadata_of(c, {{"authorization", "Bearer b"}}).token, "b");
  EXPECT_EQ(metadata_of(c, {{"authorization", "bearer b"}}).token, "bearer b");
  EXPECT_EQ(metadata_of(c, {{"authorization", "b"}, {"token", "a"}, {"token", "c"}}).token, "a");
  EXPECT_EQ(metadata_of(c, {{"token", ""}, {"authorization", "b"}}).token, " ") << "invalid";
}

TEST(credentials, each_message_of_a_stream_has_the_token) {
  conversation c;
  c.peer.call("/etcdserverpb.Watch/Watch", framed("a") + framed("b"), false, {{"token", "t"}});
  c.run();
  const auto events = c.take();
  ASSERT_EQ(count(events, call_event::what::message), 2U);
  for (const auto& event : events)
    EXPECT_EQ(event.metadata->token, "t");
}

TEST(credentials, no_header_sets_the_common_name_or_trust) {
  conversation c;
  const auto metadata =
    metadata_of(c, {{"common_name", "root"}, {"common-name", "root"}, {"trusted", "true"}});
  EXPECT_EQ(metadata.common_name, "");
  EXPECT_FALSE(metadata.trusted);
  EXPECT_FALSE(metadata.from_gateway);
}

TEST(credentials, cve_2018_16886_a_proxied_call_has_no_common_name) {
  conversation c;
  c.link.set_transport({.tls = true, .common_name = "root"});
  EXPECT_EQ(metadata_of(c, {}).common_name, "root");
  EXPECT_EQ(metadata_of(c, {{"grpcgateway-accept", ""}}).common_name, "");
  EXPECT_EQ(metadata_of(c, {}).common_name, "root");
}

TEST(credentials, http_requests_have_the_common_name) {
  http2_conversation c;
  c.link.set_transport({.tls = true, .common_name = "alice"});
  c.request("GET", "/health");
  EXPECT_EQ(c.out.requests.at(0).common_name, "alice");

  conversation old;
  old.link.set_transport({.tls = true, .common_name = "bob"});
  old.link.receive(http1_health, old.now, old.out);
  EXPECT_EQ(old.out.requests.at(0).common_name, "bob");
}

TEST(credentials, cve_2026_33186_a_path_that_is_not_canonical_is_unimplemented) {
  conversation c;
  for (const auto* path :
       {"etcdserverpb.KV/Range", "//etcdserverpb.KV/Range", "/etcdserverpb.KV//Range",
        "/etcdserverpb.KV/Range/", "/etcdserverpb.KV/Range?", "/x/../etcdserverpb.KV/Range",
        "/etcdserverpb.KV/%52ange"}) {
    const auto id = c.peer.call(path, framed("x"));
    c.run();
    EXPECT_EQ(c.peer.of(id).field("grpc-status"), "12") << path;
  }
  EXPECT_TRUE(c.out.empty());
}

TEST(protocols, a_grpc_only_listener_refuses_http) {
  http2_conversation c;
  c.link.set_transport({.serves_http = false});
  const auto id = c.request("GET", "/health");
  EXPECT_EQ(c.status(id), "415");
  EXPECT_EQ(c.peer.of(id).status(), "3 invalid gRPC request content-type \"\"");
  EXPECT_EQ(c.peer.of(c.answer_next(range_method, "x")).status(), "0");

  conversation old;
  old.link.set_transport({.serves_http = false});
  old.link.receive(http1_health, old.now, old.out);
  EXPECT_TRUE(old.link.finished());
  EXPECT_TRUE(old.out.empty());
}

TEST(protocols, an_http_only_listener_responds_404_to_grpc_over_tls) {
  http2_conversation c;
  c.link.set_transport({.tls = true, .serves_grpc = false});
  const auto id = c.peer.call(range_method, framed("x"));
  c.run();
  EXPECT_EQ(c.status(id), "404");
  EXPECT_EQ(c.peer.of(id).status(), "12 gRPC is not served on --listen-client-http-urls");
  EXPECT_TRUE(c.out.empty());
  c.pass(c.limits.idle_timeout);
  EXPECT_TRUE(c.link.finished());
}

/// The parameter is part of the logged cause.
class without_grpc : public testing::TestWithParam<std::string_view> {
protected:
  without_grpc() {
    c.shared.quarantined = GetParam() == "quarantined";
    c.shared.http.takes_calls = GetParam() != "--listen-metrics-urls";
    c.link.set_transport(
      {.tls = c.shared.quarantined, .serves_grpc = GetParam() != "--listen-client-http-urls"});
  }

  void expect_rejected() {
    EXPECT_TRUE(c.link.finished());
    EXPECT_EQ(c.largest_write, 0U) << "SETTINGS would make the client consider the endpoint ready";
    EXPECT_TRUE(c.out.empty());
    ASSERT_EQ(c.shared.warnings.size(), 1U);
    EXPECT_EQ(c.shared.warnings[0].kind, client_warning::what::rejected_connection);
    EXPECT_THAT(c.shared.warnings[0].cause, testing::HasSubstr(std::string{GetParam()}));
  }

  http2_conversation c;
};

TEST_P(without_grpc, rejects_a_client_that_waits_for_settings) {
  c.run();
  EXPECT_FALSE(c.link.finished());
  c.pass(c.limits.first_request_timeout);
  expect_rejected();
}

TEST_P(without_grpc, rejects_a_client_that_begins_with_calls) {
  c.peer.call(range_method, framed("x"));
  c.peer.call(range_method, framed("x"));
  c.run();
  expect_rejected();
}

TEST_P(without_grpc, serves_http_and_refuses_later_calls) {
  const auto page = c.request("GET", "/health");
  c.pass(2 * c.limits.first_request_timeout);
  c.respond(page, "page");
  EXPECT_EQ(c.peer.of(page).data, "page");
  const auto call = c.peer.call(range_method, framed("x"));
  c.run();
  EXPECT_EQ(c.peer.of(call).field("grpc-status"), c.shared.quarantined ? "14" : "12");
  EXPECT_TRUE(c.take().empty());
}

INSTANTIATE_TEST_SUITE_P(protocols, without_grpc,
                         testing::Values("quarantined", "--listen-metrics-urls",
                                         "--listen-client-http-urls"));

TEST(http_rules, cve_2018_1099_the_host_whitelist_applies_without_tls) {
  const http_rules rules{.hosts = {"member"}};
  const http_request rebound{.method = "GET", .host = "other.example"};
  EXPECT_EQ(rules.answer_at_once(rebound, false).value().status, 421U);
  EXPECT_FALSE(rules.answer_at_once(rebound, true));
}

TEST(http_rules, cve_2018_1098_refuses_gateway_calls_from_foreign_origins) {
  http_rules rules{
    .origins = {"http://listed"}, .gateway_prefixes = {"/v3/"}, .console_hosts = {"member"}};
  const auto status = [&](const char* origin) {
    const auto response = rules.answer_at_once({.method = "POST",
                                                .path = "/v3/kv/put",
                                                .host = "member:1",
                                                .headers = {{"origin", origin}}});
    return response ? response->status : 0;
  };
  for (const auto* origin : {"http://other", "null", "http://x.member:1", "http://member:2"})
    EXPECT_EQ(status(origin), 403U) << origin;
  for (const auto* origin : {"", "http://listed", "https://member:1"})
    EXPECT_EQ(status(origin), 0U) << origin;
  rules.origins = {"*"};
  EXPECT_EQ(status("http://other"), 0U);
}

TEST(http_rules, accepts_a_same_origin_page_behind_a_proxy_that_replaces_the_host) {
  const http_rules rules{.origins = {}, .gateway_prefixes = {"/v3/"}};
  const auto is_refused = [&](const char* site) {
    return rules
      .answer_at_once({.method = "POST",
                       .path = "/v3/kv/put",
                       .host = "10.0.0.1:2379",
                       .headers = {{"origin", "https://proxy"}, {"sec-fetch-site", site}}})
      .has_value();
  };
  EXPECT_FALSE(is_refused("same-origin"));
  EXPECT_TRUE(is_refused("same-site"));
}

} // namespace
} // namespace troupe::test
