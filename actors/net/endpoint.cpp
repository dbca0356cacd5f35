#include "actors/net/endpoint.hpp"

#include "actors/net/port/url_parts.hpp"

namespace troupe::peer {

std::string to_string(const endpoint& of) {
  return of.unix_path.empty() ? to_string(of.where) : of.unix_path;
}

std::string tls_host_of_socket(std::string_view path) {
  const auto parts = split_host_port(path.substr(path.rfind('/') + 1));
  return std::string{parts && parts->has_valid_host() ? parts->host : "localhost"};
}

std::optional<endpoint> parse_endpoint(std::string_view url) {
  auto parts = split_url(url);
  if (!parts)
    return std::nullopt;
  if (parts->is_unix) {
    if (!parts->has_valid_socket_path())
      return std::nullopt;
    return endpoint{{tls_host_of_socket(parts->rest), 0}, parts->tls, std::string{parts->rest}};
  }
  if (parts->rest.ends_with('/'))
    parts->rest.remove_suffix(1);
  const auto where = parse_host_port(parts->rest);
  return where ? std::optional{endpoint{*where, parts->tls}} : std::nullopt;
}

} // namespace troupe::peer
