#pragma once

#include "actors/net/socket.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace troupe::peer {

/// Where a peer is reached, or where this member listens.
struct endpoint {
  /// For a Unix socket: port 0, and the host that the peer's certificate must be valid for.
  host_and_port where;
  bool tls = false;
  /// If not empty, the path of a Unix domain socket.
  std::string unix_path = {};

  friend bool operator==(const endpoint&, const endpoint&) = default;
};

/// Reads "http://host:port" or "https://host:port"; an IPv6 literal stands in brackets, a trailing
/// slash is ignored. Also reads "unix://PATH", "unix:PATH" and the same with "unixs". Empty for
/// anything else.
std::optional<endpoint> parse_endpoint(std::string_view url);

/// Returns "host:port" or the socket's path.
std::string to_string(const endpoint& of);

/// Returns the host name in TLS for a Unix socket: HOST if the file is named HOST:PORT, as in etcd,
/// and "localhost" otherwise.
std::string tls_host_of_socket(std::string_view path);

} // namespace troupe::peer
