#include "actors/net/port/host_and_port.hpp"

#include <arpa/inet.h>
#include <charconv>
#include <netinet/in.h>

namespace troupe {

std::optional<host_port_parts> split_host_port(std::string_view text) {
  const auto colon = text.rfind(':');
  if (colon == std::string_view::npos)
    return std::nullopt;
  const auto host = without_brackets(text.substr(0, colon));
  return host_port_parts{host, text.substr(colon + 1), host.size() != colon};
}

std::string_view without_brackets(std::string_view host) {
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

std::optional<std::uint16_t> parse_port(std::string_view text) {
  std::uint16_t port = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  if (error != std::errc{} || end != text.data() + text.size())
    return std::nullopt;
  return port;
}

std::optional<host_and_port> parse_host_port(std::string_view text) {
  const auto parts = split_host_port(text);
  if (!parts || !parts->has_valid_host())
    return std::nullopt;
  const auto port = parse_port(parts->port).value_or(0);
  if (port == 0)
    return std::nullopt;
  return host_and_port{std::string{parts->host}, port};
}

std::string bracket_ipv6(const std::string& host) {
  return host.find(':') == std::string::npos ? host : "[" + host + "]";
}

std::string to_string(const host_and_port& where) {
  return bracket_ipv6(where.host) + ":" + std::to_string(where.port);
}

bool is_ip_literal(const std::string& host) {
  in6_addr unused{};
  return inet_pton(AF_INET, host.c_str(), &unused) == 1
         || inet_pton(AF_INET6, host.c_str(), &unused) == 1;
}

bool is_loopback(const std::string& host) {
  if (in_addr v4{}; inet_pton(AF_INET, host.c_str(), &v4) == 1)
    return ntohl(v4.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
  in6_addr v6{};
  return inet_pton(AF_INET6, host.c_str(), &v6) == 1
         && (IN6_IS_ADDR_LOOPBACK(&v6)
             || (IN6_IS_ADDR_V4MAPPED(&v6) && v6.s6_addr[12] == IN_LOOPBACKNET));
}

bool is_wildcard(std::string_view host) {
  return host.empty() || host == "0.0.0.0" || host == "::";
}

} // namespace troupe
