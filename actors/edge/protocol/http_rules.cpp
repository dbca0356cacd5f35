#include "actors/edge/protocol/http_rules.hpp"

#include "actors/edge/protocol/http_message.hpp"
#include "actors/edge/protocol/websocket_upgrade.hpp"
#include "actors/grpc/grpc_wire.hpp"
#include "actors/grpc/url_text.hpp"
#include "actors/net/port/host_and_port.hpp"

#include <algorithm>
#include <boost/beast/core/string.hpp>
#include <utility>

namespace troupe {

namespace {

using std::ranges::contains;

/// `Host` without its port; what is neither "name:port" nor "[address]:port" is taken as it is, as
/// Go's net.SplitHostPort leaves it.
std::string_view name_of(std::string_view host) {
  const auto parts = split_host_port(host);
  return parts && parts->is_bracketed_or_lacks("[]:") ? parts->host : host;
}

std::string misdirected(std::string_view host) {
  std::string text = "\n"
                     "etcd received your request, but the Host header was unrecognized.\n"
                     "\n"
                     "To fix this, choose one of the following options:\n"
                     "- Enable TLS, then any HTTPS request will be allowed.\n"
                     "- Add the hostname you want to use to the whitelist in settings.\n"
                     "  - e.g. etcd --host-whitelist ";
  append_quoted(text, host);
  return text
         + "\n\nThis requirement has been added to help prevent \"DNS Rebinding\" attacks "
           "(CVE-2018-5702).\n\n";
}

bool accepts_host(const http_rules& rules, const http_request& request, bool tls) {
  return tls || rules.hosts.empty() || contains(rules.hosts, "*")
         || contains(rules.hosts, name_of(request.host));
}

/// DNS rebinding needs a name that the attacker controls, so every IP address is accepted. TLS
/// makes no difference: a user may have accepted a certificate for another name.
bool is_console_host(const http_rules& rules, std::string_view host) {
  const std::string name{without_brackets(name_of(host))};
  const auto is_name = [&](const std::string& known) {
    return known != "*" && boost::beast::iequals(known, name);
  };
  return is_ip_literal(name) || is_name("localhost")
         || std::ranges::any_of(rules.console_hosts, is_name)
         || std::ranges::any_of(rules.hosts, is_name);
}

std::optional<http_response> screen_console_request(const http_rules& rules,
                                                    const http_request& request, bool tls,
                                                    bool served) {
  if (!served)
    return plain_refusal(request.call, 404,
                         "the console is not served on this listener: it needs a member's client "
                         "port, the JSON gateway, and a loopback address or --console=on\n");
  if (!accepts_host(rules, request, tls) || !is_console_host(rules, request.host))
    return plain_refusal(request.call, 421,
                         "the console is not served under this host name; add the name to "
                         "--host-whitelist\n");
  if (request.method != "GET" && request.method != "HEAD") {
    auto refusal = plain_refusal(request.call, 405, "Method Not Allowed\n");
    refusal.headers.emplace_back("Allow", "GET, HEAD");
    return refusal;
  }
  if (!request.path.starts_with(console_prefix))
    return http_response{
      .call = request.call, .status = 307, .headers = {{"Location", std::string{console_prefix}}}};
  return redirect_to_clean_path(request);
}

/// Returns whether a request is from a page that may not send it. A browser names the page's origin
/// in every request that can write, and in every cross-origin one whose response the page can read.
bool is_from_forbidden_page(const http_rules& rules, const http_request& request, bool tls) {
  const auto origin = header_value(request, "origin");
  // Behind a proxy that replaces `Host`, only the browser knows that the origin is the same.
  if (origin.empty() || contains(rules.origins, origin)
      || header_value(request, "sec-fetch-site") == "same-origin")
    return false;
  if (tls && rules.verifies_clients)
    return origin != "https://" + request.host;
  // After DNS rebinding, a foreign page has the same origin as the request.
  const bool is_own =
    origin.ends_with("://" + request.host) && (tls || is_console_host(rules, request.host));
  // Browsers send a form POST, and open a WebSocket, to any origin without a preflight.
  const bool only_reads = request.method == "OPTIONS" || request.method == "HEAD"
                          || (request.method == "GET" && !is_websocket_upgrade(request));
  return !is_own && !only_reads && !contains(rules.origins, "*")
         && rules.is_gateway_path(request.path);
}

/// Other clients get etcd's 404 for this path.
bool is_browser_at_root(const http_request& request) {
  return request.path == "/" && (request.method == "GET" || request.method == "HEAD")
         && header_value(request, "accept").starts_with("text/html");
}

} // namespace

bool is_console_path(std::string_view path) {
  return path.starts_with(console_prefix) || path == "/console";
}

http_response with_console_headers(http_response response) {
  const http_header fixed[] = {
    {"Content-Security-Policy",
     "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
     "form-action 'none'; base-uri 'none'; frame-ancestors 'none'; "
     "require-trusted-types-for 'script'"},
    {"Cross-Origin-Opener-Policy", "same-origin"},
    {"Cross-Origin-Resource-Policy", "same-origin"},
    {"Referrer-Policy", "no-referrer"},
    {"X-Content-Type-Options", "nosniff"},
    {"X-Frame-Options", "DENY"}};
  for (const auto& header : fixed)
    if (std::ranges::find(response.headers, header) == response.headers.end())
      response.headers.push_back(header);
  response.cross_origin = false;
  return response;
}

std::string_view http_rules::allowed_origin(std::string_view origin) const {
  if (contains(origins, "*"))
    return "*";
  return contains(origins, origin) ? origin : std::string_view{};
}

std::optional<http_response> http_rules::answer_at_once(const http_request& request, bool tls,
                                                        bool serves_console) const {
  if (is_console_path(request.path) || is_browser_at_root(request)) {
    if (auto response = screen_console_request(*this, request, tls, serves_console))
      return with_console_headers(std::move(*response));
    return std::nullopt;
  }
  if (!accepts_host(*this, request, tls))
    return plain_refusal(request.call, 421, misdirected(name_of(request.host)));
  // Metrics listeners usually require no certificate.
  if (!takes_calls && request.path == "/debug/vars")
    return plain_refusal(request.call, 404, "404 page not found\n");
  if (is_from_forbidden_page(*this, request, tls))
    return plain_refusal(request.call, 403, "the Origin of this request is not listed in --cors\n");
  if (request.method == "OPTIONS")
    return http_response{.call = request.call, .headers = {}, .body = {}};
  return std::nullopt;
}

bool http_rules::is_gateway_path(std::string_view path) const {
  return std::ranges::any_of(gateway_prefixes,
                             [=](const auto& prefix) { return path.starts_with(prefix); });
}

bool http_rules::streams_body(std::string_view method, std::string_view path) const {
  return method == "POST" && contains(streamed_paths, path);
}

} // namespace troupe
