#include "actors/client/dial/address.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::dial {
namespace {

TEST(endpoint_address, a_first_http_endpoint_overrides_tls_only_under_the_rule_of_etcdctl) {
  const auto uses_tls = [](const std::string& first, bool by_default, after_http rule) {
    const std::vector<std::string> endpoints{first, "b:1", "unix:c", "http://d:1"};
    std::vector<bool> result;
    for (const auto& each : parse_addresses(endpoints, by_default, rule))
      result.push_back(each.tls);
    return result;
  };
  using enum after_http;
  using testing::ElementsAre;
  EXPECT_THAT(uses_tls("http://a:1", true, plaintext), ElementsAre(false, false, false, false));
  EXPECT_THAT(uses_tls("http://a:1", true, keep_default), ElementsAre(false, true, true, false));
  EXPECT_THAT(uses_tls("https://a:1", false, keep_default), ElementsAre(true, true, true, false));
  EXPECT_THAT(uses_tls("a:1", false, keep_default), ElementsAre(false, false, false, false));
}

TEST(endpoint_address, is_well_formed_with_a_socket_path_or_a_host_and_a_valid_port) {
  const auto is_accepted = [](const std::string& text) {
    return parse_addresses({&text, 1}, false).front().is_well_formed();
  };
  for (const char* text :
       {"a:1", "http://a:65535/", "https://a", "[::1]:1", "unix:a", "unixs:///a"})
    EXPECT_TRUE(is_accepted(text)) << text;
  for (const char* text :
       {"", "a", "a:1:1", "https://a:+", "dns://server/a:1", "a:0", "a:65536", "a:1x", "a:-1",
        "http://a", "https://", "unix:", "ftp://a:1", "u@a:1", "a,b:1", "[a:1", "a b:1", "a\n:1"})
    EXPECT_FALSE(is_accepted(text)) << text;
}

TEST(endpoint_address, takes_the_spellings_of_etcdctl) {
  for (const std::string text :
       {":1", "HTTP://:+1", "localhost:1/", "dns:///localhost:1", "Http://u:p@localhost:1?a/b"})
    EXPECT_EQ(parse_addresses({&text, 1}, false).front(), (address{"localhost", "1"})) << text;
}

TEST(endpoint_address, server_name_has_no_ipv6_zone) {
  EXPECT_EQ((address{"fe80::1%eth0", "1"}).server_name(), "fe80::1");
}

} // namespace
} // namespace troupe::dial
