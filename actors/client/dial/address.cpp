#include "actors/client/dial/address.hpp"

#include <array>
#include <charconv>
#include <optional>
#include <string_view>

namespace troupe::dial {

namespace {

struct scheme {
  std::string_view prefix;
  bool unix_socket = false;
  std::optional<bool> tls;
};

scheme scheme_of(std::string_view endpoint) {
  static constexpr std::array<scheme, 6> schemes{{{"http://", false, false},
                                                  {"https://", false, true},
                                                  {"unixs://", true, true},
                                                  {"unixs:", true, true},
                                                  {"unix://", true, std::nullopt},
                                                  {"unix:", true, std::nullopt}}};
  for (const auto& each : schemes)
    if (endpoint.starts_with(each.prefix))
      return each;
  return {};
}

address split_host_port(std::string_view text) {
  address result;
  if (const auto colon = text.rfind(':'); colon != text.npos && !text.ends_with(']')) {
    result.port = text.substr(colon + 1);
    text = text.substr(0, colon);
  }
  if (text.starts_with('[') && text.ends_with(']'))
    text = text.substr(1, text.size() - 2);
  result.host = text;
  return result;
}

} // namespace

std::string address::name() const {
  if (!unix_path.empty())
    return "unix:" + unix_path;
  // A host with a slash is a gRPC resolver URL, such as dns:///name.
  const bool ipv6 = host.find(':') != host.npos && host.find('/') == host.npos;
  return (ipv6 ? "[" + host + "]" : host) + (port.empty() ? "" : ":" + port);
}

std::string address::server_name() const {
  return unix_path.empty() ? host
                           : split_host_port(unix_path.substr(unix_path.rfind('/') + 1)).host;
}

bool address::is_well_formed() const {
  if (!unix_path.empty())
    return true;
  if (host.empty() || host.find_first_of("/,@[] \t\r\n") != host.npos)
    return false;
  if (port.empty())
    return tls;
  const char* const last = port.data() + port.size();
  std::uint16_t number = 0;
  return std::from_chars(port.data(), last, number).ptr == last && number != 0;
}

std::vector<address> parse_addresses(std::span<const std::string> endpoints, bool tls_by_default,
                                     after_http rule) {
  const bool follows_first = !tls_by_default || rule == after_http::plaintext;
  std::vector<address> result;
  for (std::string_view text : endpoints) {
    const auto found = scheme_of(text);
    text.remove_prefix(found.prefix.size());
    if (found.unix_socket)
      result.push_back({.unix_path = std::string{text}});
    else
      result.push_back(
        split_host_port(found.prefix.empty() ? text : text.substr(0, text.find('/'))));
    result.back().tls =
      found.tls.value_or(follows_first && result.size() > 1 ? result[0].tls : tls_by_default);
  }
  return result;
}

} // namespace troupe::dial
