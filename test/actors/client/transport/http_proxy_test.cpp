#include "actors/client/dial/http_proxy.hpp"

#include <gtest/gtest.h>

namespace troupe::dial {
namespace {

std::optional<http_proxy> proxy_of(const std::string& endpoint, std::string_view url,
                                   std::string_view no_proxy = "") {
  return select_proxy(parse_addresses({&endpoint, 1}, false).front(), url, no_proxy);
}

TEST(proxy_selection, never_applies_to_local_endpoints) {
  for (const auto* endpoint : {"localhost:1", ":1", "127.0.0.2:1", "[::1]:1", "unix:a"})
    EXPECT_FALSE(proxy_of(endpoint, "p:1")) << endpoint;
  EXPECT_FALSE(proxy_of("a.test:1", ""));
}

TEST(proxy_selection, follows_the_no_proxy_rules_of_go) {
  for (const auto& [endpoint, rules] :
       std::initializer_list<std::pair<const char*, const char*>>{{"a.test:1", "*"},
                                                                  {"a.test:1", "x, A.TEST ,"},
                                                                  {"b.a.test:1", "a.test"},
                                                                  {"b.a.test:1", ".a.test"},
                                                                  {"b.a.test:1", "*.a.test:1"},
                                                                  {"https://a.test", "a.test:443"},
                                                                  {"10.1.2.3:1", "10.1.2.3"},
                                                                  {"10.1.2.3:1", "10.0.0.0/15"},
                                                                  {"[fd00::1]:1", "fd00:0::1"},
                                                                  {"[fd00::1]:1", "[fd00::1]:1"},
                                                                  {"[fd00::1]:1", "fc00::/7"}})
    EXPECT_FALSE(proxy_of(endpoint, "p:1", rules)) << endpoint << " " << rules;
  for (const auto& [endpoint, rules] : std::initializer_list<std::pair<const char*, const char*>>{
         {"ba.test:1", "a.test"},
         {"a.test:1", ".a.test,*.a.test,a.test:2,:1,0.0.0.0/0"},
         {"10.1.2.3:1", "10.0.0.0/16,10.0.0.0/33,2.3,10.1.2.3:2,::/0"}})
    EXPECT_TRUE(proxy_of(endpoint, "p:1", rules)) << endpoint << " " << rules;
}

TEST(proxy_selection, parses_the_url_and_keeps_it_out_of_errors) {
  for (const auto* url : {"p:1", "http://p:1/", "HTTPS://p:1", "u:secret@p:1"})
    EXPECT_EQ(proxy_of("a.test:1", url)->at.name(), "p:1") << url;
  EXPECT_EQ(proxy_of("a.test:1", "http://u:a%40+b@p:1")->credentials, "u:a@+b");
  for (const auto* url : {"socks5://u:secret@p:1", "http://u:secret@p:99999",
                          "http://u:secret%@p:1", "https://u:secret@p:1", "http://"}) {
    const auto problem = proxy_of("a.test:1", url)->problem;
    EXPECT_TRUE(problem.starts_with("HTTPS_PROXY") && problem.find("secret") == problem.npos)
      << url;
  }
}

TEST(proxy_tunnel, leaves_the_bytes_after_the_response_to_the_server) {
  proxy_handshake handshake{{}, {"fd00::1", "1"}};
  EXPECT_TRUE(handshake.request().starts_with("CONNECT [fd00::1]:1 HTTP/1.1\r\n"));
  std::string_view bytes = "HTTP/1.0 200 Connection established\r\nVia: p\r\n\r";
  EXPECT_FALSE(handshake.receive(bytes));
  bytes = "\nsettings";
  EXPECT_TRUE(handshake.receive(bytes));
  EXPECT_EQ(bytes, "settings");
}

TEST(proxy_tunnel, fails_at_a_refusal_another_protocol_or_an_endless_response) {
  for (const auto& response :
       {std::string{"HTTP/1.1 403 Forbidden\r\n\r\n"}, std::string{"SSH-2.0"},
        "HTTP/1.1 200 " + std::string(70'000, 'x')}) {
    std::string_view bytes = response;
    EXPECT_THROW((proxy_handshake{{}, {"a", "1"}}.receive(bytes)), std::runtime_error);
  }
}

} // namespace
} // namespace troupe::dial
