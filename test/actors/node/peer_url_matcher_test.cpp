#include "actors/node/joining/peer_url_matcher.hpp"
#include "actors/node/launch_error.hpp"

#include <atomic>
#include <future>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

/// "a" is 10.0.0.1, "both" is 10.0.0.2 and 10.0.0.1; no other name exists.
std::vector<peer::socket_address> fake_dns(const host_and_port& name, std::string& why) {
  const auto literal = [](const char* text) { return peer::resolver{{text, 0}}.cached().at(0); };
  if (name.host == "a")
    return {literal("10.0.0.1")};
  if (name.host == "both")
    return {literal("10.0.0.2"), literal("10.0.0.1")};
  why = "no such host: " + name.host;
  return {};
}

std::string mismatch(const std::vector<std::string>& listed,
                     const std::vector<std::string>& advertised,
                     const peer::name_lookup& lookup = fake_dns,
                     std::chrono::milliseconds timeout = dns_timeout) {
  try {
    verify_advertised_urls(listed, advertised, lookup, timeout);
    return "";
  } catch (const launch_error& error) {
    return error.what();
  }
}

TEST(peer_url_matcher, compares_scheme_port_and_resolved_address) {
  EXPECT_EQ(mismatch({"http://a:1"}, {"http://10.0.0.1:1"}), "");
  EXPECT_EQ(mismatch({"http://a:1"}, {"http://both:1"}), "");
  EXPECT_EQ(mismatch({"http://[::1]:1"}, {"http://[0:0::1]:1"}), "");
  for (const auto* other : {"http://10.0.0.2:1", "http://10.0.0.1:2", "https://10.0.0.1:1"})
    EXPECT_THAT(mismatch({"http://a:1"}, {other}), HasSubstr("must resolve to the same")) << other;
  EXPECT_NE(mismatch({"http://a:1"}, {"http://a:1", "http://10.0.0.1:1"}), "");
}

TEST(peer_url_matcher, equal_urls_need_no_dns) {
  EXPECT_EQ(mismatch({"http://x:1", "http://y:1"}, {"http://y:1", "http://x:1"}, fake_dns, 0ms),
            "");
}

TEST(peer_url_matcher, retries_a_failed_lookup_until_the_timeout) {
  const auto second_try = [calls = std::make_shared<std::atomic<int>>(0)](const host_and_port&,
                                                                          std::string& why) {
    return fake_dns({++*calls == 1 ? "unknown" : "a", 0}, why);
  };
  EXPECT_EQ(mismatch({"http://late:1"}, {"http://10.0.0.1:1"}, second_try), "");
  EXPECT_THAT(mismatch({"http://unknown:1"}, {"http://10.0.0.1:1"}, fake_dns, 0ms),
              HasSubstr("unknown:1 but"));
}

TEST(peer_url_matcher, reports_a_comparison_that_waits_for_dns) {
  std::promise<void> answer;
  peer_url_matcher matcher{
    [ready = answer.get_future().share()](const host_and_port& name, std::string& why) {
      ready.wait();
      return fake_dns(name, why);
    }};
  EXPECT_FALSE(matcher.same("http://a:1", "http://10.0.0.1:1"));
  EXPECT_THAT(matcher.take_dns_error(), HasSubstr("failed to resolve a"));
  answer.set_value();
  while (!matcher.same("http://a:1", "http://10.0.0.1:1"))
    ASSERT_NE(matcher.take_dns_error(), "");
  EXPECT_EQ(matcher.take_dns_error(), "");
}

} // namespace
} // namespace troupe
