#include "actors/diagnostics/console/static_files.hpp"
#include "actors/edge/protocol/http_message.hpp"
#include "actors/edge/protocol/http_rules.hpp"
#include "actors/node/config/console_listeners.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <string>
#include <utility>
#include <vector>

namespace troupe::console {
namespace {

using testing::Contains;
using testing::Key;
using testing::Not;
using testing::Pair;

const std::vector<console_file> two_files{{"index.html", "text/html", "h1", "page", "zipped page"},
                                          {"main.js", "text/javascript", "h2", "js", "zipped js"}};

http_response get_file(std::string path, std::vector<http_header> headers = {}) {
  return serve_file(two_files, {.path = std::move(path), .headers = std::move(headers)});
}

/// 0 if the request is handed on.
unsigned status_for_host(const http_rules& rules, std::string host, bool tls = false) {
  const auto response = rules.answer_at_once(
    {.method = "GET", .path = "/console/", .host = std::move(host)}, tls, true);
  return response ? response->status : 0;
}

TEST(console_files, are_found_by_exact_name) {
  EXPECT_EQ(get_file("/console/").body, "page");
  EXPECT_EQ(get_file("/console/main.js").body, "js");
  EXPECT_EQ(get_file("/console/main.js").content_type, "text/javascript");
  for (const char* path : {"/console/main", "/console/main.js/", "/console/api/"})
    EXPECT_EQ(get_file(path).status, 404U) << path;
}

TEST(console_files, are_compressed_only_if_the_client_accepts_gzip) {
  for (const char* accepted : {"gzip", "br, GZip", "deflate,gzip;q=0.5", "gzip; q=1.0"}) {
    const auto response = get_file("/console/", {{"accept-encoding", accepted}});
    EXPECT_EQ(response.body, "zipped page") << accepted;
    EXPECT_THAT(response.headers, Contains(Pair("Content-Encoding", "gzip")));
  }
  for (const char* accepted : {"", "identity", "x-gzip2", "gzip;q=0", "br, gzip; q=0.00", ";;=,"}) {
    const auto response = get_file("/console/", {{"accept-encoding", accepted}});
    EXPECT_EQ(response.body, "page") << accepted;
    EXPECT_THAT(response.headers, Not(Contains(Key("Content-Encoding"))));
  }
}

TEST(console_files, are_revalidated_by_the_etag_of_their_encoding) {
  for (const char* cached : {R"("h1")", R"("old", W/"h1")", "*"})
    EXPECT_EQ(get_file("/console/", {{"if-none-match", cached}}).status, 304U) << cached;
  for (const char* cached : {R"("h2")", R"("h1-gzip")", "h1"})
    EXPECT_EQ(get_file("/console/", {{"if-none-match", cached}}).status, 200U) << cached;
}

TEST(console_host, must_be_an_address_or_a_known_name_with_and_without_tls) {
  const http_rules rules{.hosts = {"*", "proxy.example"}, .console_hosts = {"m1.example"}};
  for (const bool tls : {false, true}) {
    for (const char* host : {"127.0.0.1:2379", "10.1.2.3", "[::1]:2379", "[::1]", "localhost:1",
                             "LocalHost", "m1.example:2379", "Proxy.Example"})
      EXPECT_EQ(status_for_host(rules, host, tls), 0U) << host;
    for (const char* host : {"", "*", "other.example:2379", "127.0.0.1.other.example",
                             "localhost.other.example", "a.m1.example", "[other.example]:1"})
      EXPECT_EQ(status_for_host(rules, host, tls), 421U) << host;
  }
}

TEST(console_host, must_also_pass_a_restrictive_whitelist) {
  const http_rules rules{.hosts = {"proxy.example"}};
  EXPECT_EQ(status_for_host(rules, "proxy.example"), 0U);
  EXPECT_EQ(status_for_host(rules, "127.0.0.1"), 421U);
  EXPECT_EQ(status_for_host(rules, "127.0.0.1", true), 0U);
}

TEST(console_listeners, are_those_on_loopback_unless_overridden) {
  node_config config{.console_files = two_files};
  const std::vector<listen_address> loopback{{"127.0.0.1"}, {"127.8.0.1"}, {"::1"}};
  const std::vector<listen_address> others{
    {""}, {"0.0.0.0"}, {"::"}, {"10.0.0.1"}, {.host = "127.0.0.1", .unix_path = "socket"}};
  for (const auto mode : {console_mode::loopback, console_mode::on, console_mode::off}) {
    config.console = mode;
    for (const auto& address : loopback)
      EXPECT_EQ(serves_console(config, address), mode != console_mode::off) << address.host;
    for (const auto& address : others)
      EXPECT_EQ(serves_console(config, address), mode == console_mode::on) << address.host;
  }
}

TEST(console_listeners, need_the_gateway_and_the_files) {
  EXPECT_FALSE(serves_console({}, {"127.0.0.1"}));
  EXPECT_FALSE(serves_console({.json_gateway = false, .console_files = two_files}, {"127.0.0.1"}));
}

} // namespace
} // namespace troupe::console
