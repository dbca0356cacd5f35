#include "actors/api/v2/routes.hpp"

#include "actors/api/v2/keys_form.hpp"
#include "actors/api/v2/responses.hpp"
#include "actors/edge/protocol/http_message.hpp"
#include "actors/grpc/url_text.hpp"
#include "messages/proto/rpc.pb.h"

#include <algorithm>
#include <array>
#include <boost/beast/core/string.hpp>
#include <charconv>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::v2_http {

namespace {

using routing = std::variant<routed_call, http_response>;

constexpr std::size_t max_member_body_bytes = 65'536;

/// Returns what follows `prefix` in `path`, which is empty or begins with a slash.
std::optional<std::string_view> path_below(std::string_view path, std::string_view prefix) {
  if (!path.starts_with(prefix) || (path.size() > prefix.size() && path[prefix.size()] != '/'))
    return std::nullopt;
  return path.substr(prefix.size());
}

std::optional<http_response> check_method(const http_request& request,
                                          std::initializer_list<std::string_view> allowed) {
  if (std::ranges::find(allowed, request.method) != allowed.end())
    return std::nullopt;
  auto response = text_error(405, "Method Not Allowed");
  response.headers.emplace_back("Allow", fmt::to_string(fmt::join(allowed, ",")));
  return response;
}

std::string html_escaped(std::string_view text) {
  constexpr std::string_view special = "&<>\"'";
  constexpr std::array entities{"&amp;", "&lt;", "&gt;", "&#34;", "&#39;"};
  std::string result;
  for (const char c : text) {
    const auto i = special.find(c);
    result += i == std::string_view::npos ? std::string{c} : entities.at(i);
  }
  return result;
}

http_response redirect(const http_request& request, std::string_view path) {
  const auto target = redirect_target(path, request.query);
  http_response response{.status = 301, .headers = {{"Location", target}}};
  if (request.method != "GET" && request.method != "HEAD")
    return response;
  response.content_type = "text/html; charset=utf-8";
  response.body = "<a href=\"" + html_escaped(target) + "\">Moved Permanently</a>.\n\n";
  return response;
}

routing route_keys(const http_request& request, std::string_view key, std::int64_t unix_ns) {
  if (auto refusal = check_method(request, {"HEAD", "GET", "PUT", "POST", "DELETE"}))
    return std::move(*refusal);
  if (key.ends_with('/'))
    key.remove_suffix(1);
  const auto parsed = parse_keys_form(request, key.empty() ? "/" : key, unix_ns);
  if (const auto* error = std::get_if<key_error>(&parsed))
    return error_response(*error);
  const auto& [wanted, stream, omits_nodes] = std::get<keys_form>(parsed);
  if (wanted.op() == v2::Request::WAIT) {
    const wait_options wait{wanted.path(), wanted.recursive(), stream, wanted.wait_index()};
    return routed_call{.kind = route::wait, .body = history_request(wait), .wait = wait};
  }
  const bool reads = wanted.op() == v2::Request::GET;
  return routed_call{.kind = reads ? route::get : route::write,
                     .method = reads ? rpc_method::v2_read : rpc_method::v2_write,
                     .body = blob{wanted.SerializeAsString()},
                     .omits_nodes = omits_nodes};
}

/// A search of the history that starts in the future reads nothing, but is authorized as any read.
routed_call local_page(route kind) {
  return {.kind = kind, .body = history_request({.path = "/"})};
}

/// Returns the `peerURLs` of a JSON body. As in Go, the case of the name does not matter.
std::optional<std::vector<std::string>> peer_urls_of(std::string_view body) {
  if (body.size() > max_member_body_bytes)
    return std::nullopt;
  const auto json = nlohmann::json::parse(body, nullptr, false);
  if (!json.is_object())
    return std::nullopt;
  for (const auto& [name, urls] : json.items())
    if (boost::beast::iequals(name, "peerURLs") && urls.is_array()
        && std::all_of(urls.begin(), urls.end(), [](const auto& url) { return url.is_string(); }))
      return urls.get<std::vector<std::string>>();
  return std::nullopt;
}

/// Completes `call` with `message` and the peer URLs in the request's body.
template <class Message>
routing with_peer_urls(const http_request& request, routed_call call, Message message) {
  if (const auto type = media_type_of(request); type != json_type)
    return message_response(415, "Bad Content-Type " + type + ", accept application/json");
  const auto urls = peer_urls_of(request.body.view());
  if (!urls)
    return message_response(400,
                            R"(the body must have the form {"peerURLs":["http://host:port"]})");
  for (const auto& url : *urls)
    message.add_peerurls(url);
  call.body = blob{message.SerializeAsString()};
  return call;
}

routing route_member_change(const http_request& request, std::string_view name) {
  if (name.empty())
    return text_error(405, "Method Not Allowed");
  member_id id;
  if (const auto [last, error] =
        std::from_chars(name.data(), name.data() + name.size(), id.value, 16);
      error != std::errc{} || last != name.data() + name.size())
    return message_response(404, "No such member: " + std::string{name});
  if (request.method == "PUT") {
    etcdserverpb::MemberUpdateRequest update;
    update.set_id(id.value);
    return with_peer_urls(
      request,
      {.kind = route::update_member, .method = rpc_method::cluster_member_update, .member = id},
      update);
  }
  etcdserverpb::MemberRemoveRequest removal;
  removal.set_id(id.value);
  return routed_call{.kind = route::remove_member,
                     .method = rpc_method::cluster_member_remove,
                     .body = blob{removal.SerializeAsString()},
                     .member = id};
}

routing route_members(const http_request& request, std::string_view name) {
  if (auto refusal = check_method(request, {"GET", "POST", "DELETE", "PUT"}))
    return std::move(*refusal);
  if (!name.empty())
    name.remove_prefix(1);
  if (request.method == "POST")
    return with_peer_urls(request,
                          {.kind = route::add_member, .method = rpc_method::cluster_member_add},
                          etcdserverpb::MemberAddRequest{});
  if (request.method != "GET")
    return route_member_change(request, name);
  if (name.empty() || name == "leader")
    return local_page(name.empty() ? route::members : route::leader);
  return message_response(404, "Not found");
}

routing route_page(const http_request& request, route kind,
                   std::initializer_list<std::string_view> methods) {
  if (auto refusal = check_method(request, methods))
    return std::move(*refusal);
  return local_page(kind);
}

} // namespace

routing route_request(const http_request& request, std::int64_t unix_ns) {
  const auto decoded = decode_path(request.path);
  if (!decoded)
    return text_error(400, "400 Bad Request: invalid percent escape in the URL path");
  const auto path = clean_path(*decoded);
  if (path != *decoded)
    return redirect(request, path);
  if (const auto key = path_below(path, "/v2/keys"))
    return route_keys(request, *key, unix_ns);
  if (const auto name = path_below(path, "/v2/members"))
    return route_members(request, *name);
  if (path == "/v2/machines")
    return route_page(request, route::machines, {"GET", "HEAD"});
  if (path == "/v2/stats/self")
    return route_page(request, route::self_stats, {"GET"});
  if (path == "/v2/stats/leader")
    return route_page(request, route::leader_stats, {"GET"});
  if (path == "/v2/stats/store")
    return route_page(request, route::store_stats, {"GET"});
  if (path_below(path, "/v2/auth"))
    return message_response(501, "v2 auth is not supported: enable v3 auth, and grant the role "
                                 "\"v2\" to the users of the v2 API");
  return text_error(404, "404 page not found");
}

blob history_request(const wait_options& wait) {
  v2::Request request;
  request.set_op(v2::Request::WAIT);
  request.set_path(wait.path);
  request.set_recursive(wait.recursive);
  request.set_wait_index(wait.first_index);
  return blob{request.SerializeAsString()};
}

} // namespace troupe::v2_http
