#include "actors/edge/protocol/websocket_upgrade.hpp"

#include "actors/edge/protocol/http_message.hpp"
#include "actors/runtime/text/base64.hpp"

#include <algorithm>
#include <array>
#include <boost/beast/core/string.hpp>
#include <openssl/sha.h>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

namespace {

/// Returns the items of all fields with this name, without surrounding white space.
std::vector<std::string_view> field_items(const http_request& request, std::string_view name,
                                          char separator = ',') {
  std::vector<std::string_view> result;
  for (const auto& [field, value] : request.headers) {
    for (std::size_t at = 0; field == name && at < value.size();) {
      const auto item = std::string_view{value}.substr(at, value.find(separator, at) - at);
      if (const auto first = item.find_first_not_of(" \t"); first != std::string_view::npos)
        result.push_back(item.substr(first, item.find_last_not_of(" \t") + 1 - first));
      at += item.size() + 1;
    }
  }
  return result;
}

bool field_lists(const http_request& request, std::string_view name, const char* token) {
  return std::ranges::any_of(field_items(request, name), [&](std::string_view item) {
    return boost::beast::iequals({item.data(), item.size()}, token);
  });
}

std::string websocket_accept_value(std::string_view key) {
  const auto text = std::string{key} + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest{};
  SHA1(reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data());
  return encode_base64({reinterpret_cast<const char*>(digest.data()), digest.size()});
}

/// A browser sends its cookies for the pages of any site, so "*" in `--cors` does not count here.
bool trusts_cookies(const http_request& request, const http_rules& rules) {
  const auto origin = header_value(request, "origin");
  return origin.empty() || origin.ends_with("://" + request.host)
         || std::ranges::find(rules.origins, origin) != rules.origins.end();
}

std::string_view cookie_token(const http_request& request) {
  constexpr std::string_view prefix = "token=";
  for (const auto cookie : field_items(request, "cookie", ';'))
    if (cookie.starts_with(prefix))
      return cookie.substr(prefix.size());
  return {};
}

} // namespace

bool is_websocket_upgrade(const http_request& request) {
  return request.method == "GET" && field_lists(request, "upgrade", "websocket")
         && field_lists(request, "connection", "upgrade");
}

http_response upgrade_to_websocket(http_request& request, const http_rules& rules) {
  if (!field_lists(request, "sec-websocket-version", "13")) {
    auto refusal = plain_refusal(request.call, 400, "Sec-WebSocket-Version must be 13\n");
    refusal.headers.emplace_back("Sec-WebSocket-Version", "13");
    return refusal;
  }
  const auto key = header_value(request, "sec-websocket-key");
  if (key.empty())
    return plain_refusal(request.call, 400, "Sec-WebSocket-Key is missing\n");
  http_response response{.call = request.call,
                         .status = switching_protocols,
                         .headers = {{"Upgrade", "websocket"},
                                     {"Connection", "Upgrade"},
                                     {"Sec-WebSocket-Accept", websocket_accept_value(key)}},
                         .body_goes_on = true,
                         .cross_origin = false};
  // A page cannot set header fields. As in etcd, it passes its token as a cookie or a subprotocol.
  std::string token{trusts_cookies(request, rules) ? cookie_token(request) : std::string_view{}};
  if (const auto protocols = field_items(request, "sec-websocket-protocol");
      !protocols.empty() && protocols[0] == "Bearer") {
    response.headers.emplace_back("Sec-WebSocket-Protocol", "Bearer");
    if (token.empty() && protocols.size() > 1)
      token = protocols[1];
  }
  if (!token.empty())
    request.headers.emplace(request.headers.begin(), "authorization", "Bearer " + token);
  request.method = "POST";
  request.body = {};
  request.body_goes_on = true;
  return response;
}

} // namespace troupe
