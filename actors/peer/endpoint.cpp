#include "actors/peer/endpoint.hpp"

#include <charconv>
#include <sys/un.h>

namespace troupe::peer {

namespace {

bool take_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix))
    return false;
  text.remove_prefix(prefix.size());
  return true;
}

/// What stands before the last colon, without brackets; empty if it is no host.
std::string_view host_of(std::string_view text) {
  if (text.size() > 2 && text.front() == '[' && text.back() == ']')
    return text.substr(1, text.size() - 2);
  return text.find_first_of("[]:/ ") == std::string_view::npos ? text : std::string_view{};
}

std::optional<endpoint> unix_endpoint(std::string_view path, bool tls) {
  take_prefix(path, "//");
  if (path.empty() || path.size() >= sizeof(sockaddr_un::sun_path) || path.find('\0') != path.npos)
    return std::nullopt;
  return endpoint{
    .where = {tls_host_of_socket(path), 0}, .tls = tls, .unix_path = std::string{path}};
}

} // namespace

std::string to_string(const endpoint& of) {
  return of.unix_path.empty() ? to_string(of.where) : of.unix_path;
}

std::string tls_host_of_socket(std::string_view path) {
  const auto name = path.substr(path.rfind('/') + 1);
  const auto colon = name.rfind(':');
  const auto host = colon == name.npos ? std::string_view{} : host_of(name.substr(0, colon));
  return std::string{host.empty() ? "localhost" : host};
}

std::optional<endpoint> parse_endpoint(std::string_view url) {
  if (const bool tls = take_prefix(url, "unixs:"); tls || take_prefix(url, "unix:"))
    return unix_endpoint(url, tls);
  endpoint result;
  result.tls = take_prefix(url, "https://");
  if (!result.tls && !take_prefix(url, "http://"))
    return std::nullopt;
  if (url.ends_with('/'))
    url.remove_suffix(1);
  auto colon = url.rfind(':');
  if (colon == std::string_view::npos)
    return std::nullopt;
  auto host = host_of(url.substr(0, colon));
  auto port = url.substr(colon + 1);
  auto [end, error] = std::from_chars(port.data(), port.data() + port.size(), result.where.port);
  if (host.empty() || error != std::errc{} || end != port.data() + port.size()
      || result.where.port == 0)
    return std::nullopt;
  result.where.host = host;
  return result;
}

} // namespace troupe::peer
