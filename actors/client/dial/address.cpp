#include "actors/client/dial/address.hpp"

#include "actors/runtime/port/host_and_port.hpp"
#include "actors/runtime/port/url_parts.hpp"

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

} // namespace

std::string address::name() const {
  if (!unix_path.empty())
    return "unix:" + unix_path;
  // A host with a slash is a gRPC resolver URL, such as dns:///name.
  return (host.find('/') == host.npos ? bracket_ipv6(host) : host)
         + (port.empty() ? "" : ":" + port);
}

std::string address::server_name() const {
  return unix_path.empty() ? host : tcp_address_of(unix_path.substr(unix_path.rfind('/') + 1)).host;
}

bool address::is_well_formed() const {
  if (!unix_path.empty())
    return true;
  if (host.empty() || host.find_first_of("/,@[] \t\r\n") != host.npos)
    return false;
  return port.empty() ? tls : parse_port(port).value_or(0) != 0;
}

std::vector<address> parse_addresses(std::span<const std::string> endpoints, bool tls_by_default,
                                     after_http rule) {
  const bool follows_first = !tls_by_default || rule == after_http::plaintext;
  std::vector<address> result;
  for (const auto& text : endpoints) {
    const auto url = split_url(text);
    auto next = url && url->is_unix ? address{.unix_path = std::string{url->rest}}
                                    : tcp_address_of(url ? url->authority() : text);
    if (url && (url->tls || !url->is_unix))
      next.tls = url->tls;
    else
      next.tls = follows_first && !result.empty() ? result[0].tls : tls_by_default;
    result.push_back(std::move(next));
  }
  return result;
}

} // namespace troupe::dial
