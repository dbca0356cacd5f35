#include "actors/client/dial/http_proxy.hpp"

#include "actors/grpc/grpc_wire.hpp"
#include "actors/grpc/url_text.hpp"
#include "actors/net/port/host_and_port.hpp"
#include "actors/runtime/text/base64.hpp"
#include "actors/runtime/text/lower_case.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <bitset>
#include <cstdlib>
#include <sstream>
#include <stdexcept>

namespace troupe::dial {

namespace {

/// Returns the bits of an IP address, with IPv4 mapped to IPv6.
std::optional<std::bitset<128>> address_bits(const std::string& host) {
  std::array<unsigned char, 16> bytes{};
  if (inet_pton(AF_INET6, (host.find(':') == host.npos ? "::ffff:" + host : host).c_str(),
                bytes.data())
        != 1
      || !is_ip_literal(host))
    return std::nullopt;
  std::bitset<128> bits;
  for (const auto byte : bytes)
    bits = bits << 8 | std::bitset<128>{byte};
  return bits;
}

bool is_in_network(const std::string& host, const std::string& network, std::string_view length) {
  const auto own = address_bits(host);
  const auto base = address_bits(network);
  const int width = network.find(':') == network.npos ? 32 : 128;
  const auto prefix = parse_port(length);
  return own && base && prefix && *prefix <= width && (host.find(':') == host.npos) == (width == 32)
         && ((*own ^ *base) >> (width - *prefix)).none();
}

/// `rule` is one entry of NO_PROXY. It and `host` are in lower case.
bool is_exempt(const std::string& host, const std::string& port, std::string rule) {
  if (rule == "*")
    return true;
  if (const auto slash = rule.find('/'); slash != rule.npos)
    return is_in_network(host, rule.substr(0, slash), rule.substr(slash + 1));
  if (const auto parts = split_host_port(rule); parts && parts->is_bracketed_or_lacks(":")) {
    if (!parts->port.empty() && parts->port != port)
      return false;
    rule = std::string{parts->host};
  }
  if (const auto own = address_bits(host))
    return own == address_bits(rule);
  if (rule.starts_with("*."))
    rule.erase(0, 1);
  return !rule.empty()
         && (host == rule || host.ends_with(rule.starts_with('.') ? rule : "." + rule));
}

std::string port_or_default(const address& of) {
  return of.port.empty() ? "443" : of.port;
}

http_proxy parse_proxy_url(std::string_view url) {
  const auto scheme_end = url.find("://");
  const auto scheme = scheme_end == url.npos ? "http" : lower_case(url.substr(0, scheme_end));
  url.remove_prefix(scheme_end == url.npos ? 0 : scheme_end + 3);
  const auto at = url.rfind('@');
  auto credentials = decode_path(url.substr(0, at == url.npos ? 0 : at));
  const std::array endpoint{"https://" + std::string{url.substr(at + 1)}};
  auto server = parse_addresses(endpoint, false).front();
  // The text omits the URL, which may have a password.
  if ((scheme != "http" && scheme != "https") || !credentials || !server.is_well_formed())
    return {.problem = "HTTPS_PROXY must be http://[USER:PASSWORD@]HOST:PORT"};
  if (scheme == "https" && !credentials->empty())
    return {.problem = "HTTPS_PROXY has a password and starts with https://, but the connection to "
                       "a proxy is not encrypted; use http:// to accept that"};
  if (!credentials->empty() && credentials->find(':') == std::string::npos)
    *credentials += ':';
  return {{.host = server.host, .port = port_or_default(server)}, *credentials};
}

std::string proxy_variable(const char* name) {
  for (const char* value : {std::getenv(name), std::getenv(lower_case(name).c_str())})
    if (value != nullptr && *value != '\0')
      return value;
  return {};
}

} // namespace

std::optional<http_proxy> select_proxy(const address& to, std::string_view proxy_url,
                                       std::string_view no_proxy) {
  const auto host = lower_case(to.host);
  if (proxy_url.empty() || !to.unix_path.empty() || host == "localhost" || is_loopback(host))
    return std::nullopt;
  auto list = lower_case(no_proxy);
  std::ranges::replace(list, ',', ' ');
  std::istringstream rules{list};
  for (std::string rule; rules >> rule;)
    if (is_exempt(host, port_or_default(to), rule))
      return std::nullopt;
  return parse_proxy_url(proxy_url);
}

std::optional<http_proxy> proxy_for(const address& to) {
  return select_proxy(to, proxy_variable("HTTPS_PROXY"), proxy_variable("NO_PROXY"));
}

std::string proxy_handshake::request() const {
  const auto target = bracket_ipv6(to_.host) + ":" + port_or_default(to_);
  auto text =
    "CONNECT " + target + " HTTP/1.1\r\nHost: " + target + "\r\nUser-Agent: grpc-c++-troupe\r\n";
  if (!through_.credentials.empty())
    text += "Proxy-Authorization: Basic " + encode_base64(through_.credentials) + "\r\n";
  return text + "\r\n";
}

bool proxy_handshake::receive(std::string_view& bytes) {
  constexpr std::size_t max_response_bytes = 64 << 10;
  constexpr std::string_view version = "HTTP/1.";
  while (!response_.ends_with("\n\r\n") && !response_.ends_with("\n\n")) {
    if (bytes.empty())
      return false;
    response_ += bytes.front();
    bytes.remove_prefix(1);
    if (!response_.starts_with(version.substr(0, response_.size()))
        || response_.size() > max_response_bytes)
      throw std::runtime_error{error("the response is not HTTP")};
  }
  const auto line = response_.substr(0, response_.find_first_of("\r\n"));
  const auto status = line.substr(line.find(' ') + 1, 100);
  if (status.starts_with('2'))
    return true;
  std::string cause = "it responded ";
  append_quoted(cause, status);
  throw std::runtime_error{error(cause)};
}

std::string proxy_handshake::error(const std::string& cause) const {
  return "cannot reach " + to_.name() + " through HTTPS_PROXY " + through_.at.name() + ": " + cause;
}

} // namespace troupe::dial
