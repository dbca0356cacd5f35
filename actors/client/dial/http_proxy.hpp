#pragma once

#include "actors/client/dial/address.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace troupe::dial {

/// An HTTP proxy that opens tunnels with CONNECT.
struct http_proxy {
  address at = {};
  /// "user:password", or empty.
  std::string credentials = {};
  /// If not empty, the proxy's URL is unusable, and connections fail with this text.
  std::string problem = {};
};

/// Returns the proxy for `to` by grpc-go's rules, from the values of HTTPS_PROXY and NO_PROXY. They
/// apply with and without TLS, but never to "localhost", a loopback address or a Unix socket. Pure.
std::optional<http_proxy> select_proxy(const address& to, std::string_view proxy_url,
                                       std::string_view no_proxy);

/// Calls `select_proxy` with the process's variables, in upper or else in lower case.
std::optional<http_proxy> proxy_for(const address& to);

/// The CONNECT exchange on a new connection to a proxy. It does no I/O.
class proxy_handshake {
public:
  proxy_handshake(http_proxy through, address to)
      : through_{std::move(through)}, to_{std::move(to)} {}

  std::string request() const;

  /// Removes the proxy's response from the front of `bytes`. Returns true once the tunnel is open;
  /// the remaining bytes are then the server's.
  /// @throws std::runtime_error if the proxy refuses.
  bool receive(std::string_view& bytes);

  /// Returns an error message that names the proxy and the endpoint.
  std::string error(const std::string& cause) const;

private:
  http_proxy through_;
  address to_;
  std::string response_;
};

} // namespace troupe::dial
