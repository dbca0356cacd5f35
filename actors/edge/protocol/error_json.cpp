#include "actors/edge/protocol/error_json.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

namespace troupe {

std::string status_json(grpc_code code, std::string_view text) {
  const auto quoted =
    nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  return "{\"code\":" + std::to_string(static_cast<unsigned>(code)) + ",\"message\":" + quoted
         + "}";
}

http_response error_response(call_id call, const grpc_refusal& why) {
  http_response result{.call = call,
                       .status = http_status_of(why.code),
                       .content_type = "application/json",
                       .headers = {},
                       .body = status_json(why.code, why.text)};
  if (why.code == grpc_code::unauthenticated) {
    auto printable = why.text;
    std::ranges::replace_if(printable, [](unsigned char c) { return c < ' ' || c == 0x7f; }, ' ');
    result.headers.emplace_back("WWW-Authenticate", std::move(printable));
  }
  return result;
}

std::string error_line(const grpc_refusal& why) {
  return "{\"error\":" + status_json(why.code, why.text) + "}\n";
}

} // namespace troupe
