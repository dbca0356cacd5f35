#include "actors/api/v2/responses.hpp"
#include "actors/runtime/text/rfc3339.hpp"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>
#include <string>

namespace troupe::v2_http {

namespace {

http_response response_to(const std::string& result_text, bool omits_nodes = false) {
  v2::Result result;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(result_text, &result));
  return keys_response(result, omits_nodes, 1'800'000'000'000'000'000);
}

TEST(v2_json, writes_times_without_trailing_zeros) {
  EXPECT_EQ(rfc3339_nano(1'800'000'000'000'000'000), "2027-01-15T08:00:00Z");
  EXPECT_EQ(rfc3339_nano(1'800'000'010'012'300'000), "2027-01-15T08:00:10.0123Z");
}

TEST(v2_responses, lists_a_directory_and_rounds_ttls_up) {
  const auto response = response_to(R"(event { node { dir: true
    nodes { key: "/a" value: "" expiration: 1800000001000000001 modified_index: 2 created_index: 1 }
    nodes { key: "/d" dir: true expiration: 1800000000000000000 } } })");
  EXPECT_EQ(response.status, 200U);
  EXPECT_EQ(response.body,
            R"({"action":"get","node":{"dir":true,"nodes":[{"key":"/a","value":"",)"
            R"("expiration":"2027-01-15T08:00:01.000000001Z","ttl":2,"modifiedIndex":2,)"
            R"("createdIndex":1},{"key":"/d","dir":true,"expiration":"2027-01-15T08:00:00Z"}]}})"
            "\n");
}

TEST(v2_responses, has_status_201_only_for_a_new_node) {
  EXPECT_EQ(response_to("event { action: SET node {} }").status, 201U);
  EXPECT_EQ(response_to("event { action: CREATE node {} }").status, 201U);
  EXPECT_EQ(response_to("event { action: SET node {} prev_node {} }").status, 200U);
}

TEST(v2_responses, omits_nodes_on_request_except_for_deletions) {
  EXPECT_EQ(response_to("event { action: UPDATE node {} prev_node {} refresh: true }", true).body,
            "{\"action\":\"update\"}\n");
  EXPECT_EQ(response_to("event { action: DELETE node {} prev_node {} }", true).body,
            "{\"action\":\"delete\",\"node\":{},\"prevNode\":{}}\n");
}

TEST(v2_responses, writes_an_error_with_its_index) {
  const auto response = response_to(R"(error: NOT_A_FILE cause: "/d" index: 7 raft_index: 9)");
  EXPECT_EQ(response.status, 403U);
  EXPECT_EQ(response.body, R"({"errorCode":102,"message":"Not a file","cause":"/d","index":7})"
                           "\n");
  EXPECT_EQ(response.headers, (std::vector<http_header>{{"X-Etcd-Index", "7"}}));
}

} // namespace

} // namespace troupe::v2_http
