#include "actors/client/dial/address.hpp"

#include "actors/grpc/grpc_wire.hpp"
#include "actors/net/port/host_and_port.hpp"
#include "actors/net/port/url_parts.hpp"

#include <arpa/inet.h>
#include <array>
#include <netdb.h>
#include <string_view>
#include <utility>

namespace troupe::dial {

namespace {

/// Splits "host", "[host]", or either with ":port".
address tcp_address_of(std::string_view text) {
  if (const auto parts = split_host_port(text); parts && !text.ends_with(']'))
    return {.host = std::string{parts->host}, .port = std::string{parts->port}};
  return {.host = std::string{without_brackets(text)}};
}

/// Applies the rules of Go's dialer: no host means this machine, and a port may be a service name.
address dialable_address_of(std::string_view text) {
  auto result = tcp_address_of(text);
  if (result.port.empty())
    return result;
  if (result.host.empty())
    result.host = "localhost";
  if (result.port.size() > 1 && result.port.starts_with('+'))
    result.port.erase(0, 1);
  if (result.port.find_first_not_of("0123456789") == std::string::npos)
    return result;
  servent entry{};
  servent* found = nullptr;
  std::array<char, 1024> buffer{};
  getservbyname_r(result.port.c_str(), "tcp", &entry, buffer.data(), buffer.size(), &found);
  if (found != nullptr)
    result.port = std::to_string(ntohs(static_cast<std::uint16_t>(found->s_port)));
  return result;
}

/// `tls` applies unless the scheme decides.
address parse_address(std::string_view text, bool tls) {
  if (const auto url = split_url(text); url && url->is_unix)
    return {.unix_path = std::string{url->rest}, .tls = tls || url->tls};
  constexpr std::string_view grpc_scheme = "dns://";
  std::string_view dns_server;
  if (const auto url = split_url(text, scheme_case::any); url && !url->is_unix) {
    text = url->rest.substr(0, url->rest.find_first_of("/?#"));
    text.remove_prefix(text.rfind('@') + 1);
    tls = url->tls;
  } else if (text.starts_with(grpc_scheme) && text.rfind('/') >= grpc_scheme.size()) {
    text.remove_prefix(grpc_scheme.size());
    dns_server = text.substr(0, text.find('/'));
    text.remove_prefix(dns_server.size() + 1);
  } else if (text.ends_with('/')) {
    text.remove_suffix(1);
  }
  auto result = dialable_address_of(text);
  result.tls = tls;
  result.dns_server = dns_server;
  return result;
}

} // namespace

std::string address::name() const {
  if (!unix_path.empty())
    return "unix:" + unix_path;
  return bracket_ipv6(host) + (port.empty() ? "" : ":" + port);
}

std::string address::server_name() const {
  return unix_path.empty() ? host.substr(0, host.find('%'))
                           : tcp_address_of(unix_path.substr(unix_path.rfind('/') + 1)).host;
}

bool address::is_well_formed() const {
  if (!unix_path.empty())
    return url_parts{.rest = unix_path}.has_valid_socket_path();
  using namespace std::string_view_literals;
  if (host.empty() || host.find_first_of("/,@[] \t\r\n\0"sv) != host.npos)
    return false;
  if (host.find(':') != host.npos && !is_ip_literal(host.substr(0, host.find('%'))))
    return false;
  if (!dns_server.empty() && !is_ip_literal(dns_server.substr(0, dns_server.find(':'))))
    return false;
  return port.empty() ? tls : parse_port(port).value_or(0) != 0;
}

std::vector<address> parse_addresses(std::span<const std::string> endpoints, bool tls_by_default,
                                     after_http rule) {
  const bool follows_first = !tls_by_default || rule == after_http::plaintext;
  std::vector<address> result;
  result.reserve(endpoints.size());
  for (const auto& text : endpoints)
    result.push_back(
      parse_address(text, follows_first && !result.empty() ? result[0].tls : tls_by_default));
  return result;
}

std::vector<std::string> redacted(std::vector<std::string> endpoints) {
  for (auto& text : endpoints)
    if (const auto at = text.rfind('@'); at != text.npos)
      text.replace(0, at, "***");
  return endpoints;
}

std::string malformed_endpoint(std::string text) {
  std::string result = "malformed endpoint ";
  append_quoted(result, redacted({std::move(text)}).front());
  return result
         + ": expected host:port with a port from 1 to 65535, such as 127.0.0.1:2379, or an http, "
           "https, unix or unixs URL";
}

} // namespace troupe::dial
