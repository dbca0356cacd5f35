// Fuzzes the routes and the form parser of the v2 API. The lines of an input are the method, the
// path and the query, and the rest is the body.

#include "actors/api/v2/responses.hpp"
#include "actors/api/v2/routes.hpp"
#include "actors/grpc/url_text.hpp"
#include "actors/runtime/text/json_string.hpp"
#include "actors/runtime/text/utf8.hpp"
#include "messages/ensure.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>
#include <variant>

namespace {

using namespace troupe;
using namespace troupe::v2_http;

std::string take_line(std::string_view& text) {
  const auto line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(line.size() + 1, text.size()));
  return std::string{line};
}

void check(const http_response& response) {
  for (const auto& [name, value] : response.headers)
    ensure(std::ranges::all_of(value, [](char c) { return c >= ' ' && c <= '~'; }),
           "a header field is printable");
  if (response.status == 301) {
    const std::string_view target = response.headers.front().second;
    ensure(target.starts_with('/') && !target.starts_with("//") && !target.starts_with("/\\"),
           "a redirect stays on this host");
  }
  ensure(response.content_type != json_type || nlohmann::json::accept(response.body),
         "an error is valid JSON");
}

void check(const routed_call& call) {
  if (call.method != rpc_method::v2_read && call.method != rpc_method::v2_write)
    return;
  v2::Request request;
  ensure(request.ParseFromString(std::string{call.body.view()}), "a call can be decoded");
  const auto& path = request.path();
  ensure(path == "/" || (clean_path(path) == path && !path.ends_with('/')), "a key is clean");
  ensure(request.expiration() >= 0, "a TTL does not overflow");
  const auto json = nlohmann::json::parse(json_string(request.value()));
  ensure(!is_utf8(request.value()) || json == request.value(), "JSON keeps a UTF-8 value");
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  std::string_view text{reinterpret_cast<const char*>(data), size};
  http_request request;
  request.method = take_line(text);
  request.path = take_line(text);
  request.query = take_line(text);
  request.body = blob{std::string{text}};
  request.headers = {{"content-type", text.starts_with('{') ? "application/json"
                                                            : "application/x-www-form-urlencoded"}};
  constexpr std::int64_t unix_ns = 1'800'000'000'000'000'000;
  std::visit([](const auto& routed) { check(routed); }, route_request(request, unix_ns));
  return 0;
}
