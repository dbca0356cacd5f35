#include "actors/api/v2/keys_form.hpp"
#include "actors/api/v2/routes.hpp"
#include "actors/grpc/url_text.hpp"

#include <gtest/gtest.h>
#include <limits>
#include <string>
#include <variant>

namespace troupe::v2_http {

namespace {

constexpr std::int64_t form_time_ns = 1'800'000'000'000'000'000;

http_request form_request(const std::string& method, const std::string& query,
                          const std::string& body = {}) {
  return {.method = method,
          .path = "/v2/keys/k",
          .query = query,
          .headers = {{"content-type", "Application/X-WWW-Form-Urlencoded ; charset=utf-8"}},
          .body = blob{body}};
}

v2::Request parsed_form(const http_request& request) {
  return std::get<keys_form>(parse_keys_form(request, "/k", form_time_ns)).request;
}

std::string form_error(const std::string& method, const std::string& query) {
  const auto error =
    std::get<key_error>(parse_keys_form(form_request(method, query), "/k", form_time_ns));
  return std::to_string(static_cast<int>(error.code)) + " " + error.cause;
}

http_response direct_response(const std::string& method, const std::string& path,
                              const std::string& query = {}) {
  return std::get<http_response>(
    route_request({.method = method, .path = path, .query = query}, form_time_ns));
}

TEST(v2_form, chooses_the_operation_by_method_and_conditions) {
  using op = v2::Request;
  const auto op_of = [](const std::string& method, const std::string& query) {
    return parsed_form(form_request(method, query)).op();
  };
  EXPECT_EQ(op_of("HEAD", ""), op::GET);
  EXPECT_EQ(op_of("GET", "wait=true"), op::WAIT);
  EXPECT_EQ(op_of("GET", "wait=true&quorum=true"), op::GET);
  EXPECT_EQ(op_of("PUT", "prevIndex=0"), op::SET);
  EXPECT_EQ(op_of("PUT", "prevExist=1"), op::UPDATE);
  EXPECT_EQ(op_of("PUT", "prevExist=F&prevValue=a"), op::CREATE);
  EXPECT_EQ(op_of("PUT", "prevExist=true&prevIndex=3"), op::COMPARE_AND_SWAP);
  EXPECT_EQ(op_of("POST", "prevExist=true"), op::CREATE_IN_ORDER);
  EXPECT_EQ(op_of("DELETE", "prevExist=true"), op::DELETE);
  EXPECT_EQ(op_of("DELETE", "prevValue=a"), op::COMPARE_AND_DELETE);
}

TEST(v2_form, takes_the_first_value_and_the_body_before_the_query) {
  EXPECT_EQ(parsed_form(form_request("PUT", "value=query", "value=a+b%26=%00&value=2")).value(),
            std::string("a b&=\0", 6));
  EXPECT_EQ(parsed_form(form_request("PUT", "&&v%61lue=query&unknown")).value(), "query");
}

TEST(v2_form, ignores_the_body_of_a_delete_and_of_another_media_type) {
  EXPECT_FALSE(parsed_form(form_request("DELETE", "", "recursive=true")).recursive());
  auto json = form_request("PUT", "", "value=1");
  json.headers = {{"content-type", "application/json"}};
  EXPECT_EQ(parsed_form(json).value(), "");
}

TEST(v2_form, turns_a_ttl_into_an_expiration_without_overflow) {
  const auto expiration = [](const std::string& ttl) {
    return parsed_form(form_request("PUT", "ttl=" + ttl)).expiration();
  };
  EXPECT_EQ(expiration(""), 0);
  EXPECT_EQ(expiration("0"), form_time_ns);
  EXPECT_EQ(expiration("5"), form_time_ns + 5'000'000'000);
  EXPECT_EQ(expiration("18446744073709551615"), std::numeric_limits<std::int64_t>::max());
}

TEST(v2_form, reports_the_error_that_etcd_finds_first) {
  EXPECT_EQ(form_error("PUT", "ttl=x&value=%4z1"), R"(210 invalid URL escape "%4z")");
  EXPECT_EQ(form_error("PUT", "value=%&a=1;b"), "210 invalid semicolon separator in query");
  EXPECT_EQ(form_error("GET", "dir=yes&waitIndex="), R"(203 invalid value for "waitIndex")");
  EXPECT_EQ(form_error("PUT", "prevIndex=18446744073709551616"),
            R"(203 invalid value for "prevIndex")");
  EXPECT_EQ(form_error("GET", "sorted"), R"(209 invalid value for "sorted")");
  EXPECT_EQ(form_error("HEAD", "wait=1"), R"(209 "wait" can only be used with GET requests)");
  EXPECT_EQ(form_error("PUT", "ttl=-1&prevValue="), R"(201 "prevValue" cannot be empty)");
  EXPECT_EQ(form_error("GET", "prevExist=&ttl=%2B1"), R"(202 invalid value for "ttl")");
  EXPECT_EQ(form_error("PUT", "prevExist="), "209 invalid value for prevExist");
  EXPECT_EQ(form_error("PUT", "refresh=true&value=1"), "211 A value was provided on a refresh");
  EXPECT_EQ(form_error("PUT", "refresh=true&value=&ttl="), "212 No TTL value set");
}

TEST(v2_routes, cleans_paths) {
  EXPECT_EQ(clean_path(""), "/");
  EXPECT_EQ(clean_path("/../.."), "/");
  EXPECT_EQ(clean_path("//a/./b/../c/"), "/a/c/");
  EXPECT_EQ(clean_path("/a/.../..b/."), "/a/.../..b");
}

TEST(v2_routes, decodes_the_key_and_drops_a_trailing_slash) {
  const auto key_of = [](const std::string& path) {
    const auto routed = route_request({.method = "GET", .path = path, .query = "wait=1"}, 0);
    return std::get<routed_call>(routed).wait.path;
  };
  EXPECT_EQ(key_of("/v2/keys"), "/");
  EXPECT_EQ(key_of("/v2/keys/"), "/");
  EXPECT_EQ(key_of("/v2/keys/a+b%20c%2Fd/"), "/a+b c/d");
}

TEST(v2_routes, escapes_the_target_of_a_redirect) {
  const auto response = direct_response("GET", "/v2/keys//a%0d%0aX:%20y%3f", "q=\"\r<&");
  EXPECT_EQ(response.status, 301U);
  EXPECT_EQ(response.headers.at(0).second, "/v2/keys/a%0D%0AX:%20y%3F?q=\"%0D<&");
  EXPECT_EQ(response.body, "<a href=\"/v2/keys/a%0D%0AX:%20y%3F?q=&#34;%0D&lt;&amp;\">Moved "
                           "Permanently</a>.\n\n");
  EXPECT_EQ(direct_response("PUT", "/v2/..//%5Cother").headers.at(0).second, "/%5Cother");
}

TEST(v2_routes, refuses_unknown_paths_and_methods) {
  EXPECT_EQ(direct_response("GET", "/v2/keys/%zz").status, 400U);
  EXPECT_EQ(direct_response("GET", "/v2/keysmith").status, 404U);
  EXPECT_EQ(direct_response("GET", "/v2/auth/enable").status, 501U);
  EXPECT_EQ(direct_response("PATCH", "/v2/keys").headers.back(),
            http_header("Allow", "HEAD,GET,PUT,POST,DELETE"));
  EXPECT_EQ(direct_response("DELETE", "/v2/members/").status, 405U);
  EXPECT_EQ(direct_response("DELETE", "/v2/members/xy").body,
            R"({"message":"No such member: xy"})");
  EXPECT_EQ(direct_response("POST", "/v2/members").status, 415U);
}

} // namespace

} // namespace troupe::v2_http
