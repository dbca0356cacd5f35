#include "actors/relay/endpoint_sync.hpp"
#include "test/support/text_message.hpp"

#include <gtest/gtest.h>

namespace troupe::relays {
namespace {

TEST(endpoint_sync, takes_started_voters_and_never_downgrades_to_plaintext) {
  const auto list = troupe::test::parse<etcdserverpb::MemberListResponse>(R"(
    members { name: "a" clientURLs: ["https://a:1", "unixs://a:2", "https://a:99999", ""] }
    members { name: "b" clientURLs: ["https://b:1", "http://b:2"] }
    members { name: "c" clientURLs: "https://c:1" isLearner: true }
    members { clientURLs: "https://d:1" })");
  EXPECT_EQ(urls_to_sync(list, {.endpoints = {"https://a:1"}}),
            (synced_urls{{"b:1", "https://b:1"}}));
  EXPECT_EQ(urls_to_sync(list, {.endpoints = {"a:1"}}),
            (synced_urls{{"b:1", "https://b:1"}, {"b:2", "http://b:2"}}));
}

} // namespace
} // namespace troupe::relays
