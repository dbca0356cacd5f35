#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

namespace troupe::dial {

/// The location of a client endpoint, and whether to use TLS for it.
struct address {
  std::string host;      // name or IP address, IPv6 without brackets; empty for a Unix socket
  std::string port;      // empty if the endpoint has none
  std::string unix_path; // empty for TCP
  bool tls = false;
  /// Resolves `host` in place of the system: an IPv4 address with an optional port.
  std::string dns_server = {};

  /// Returns "host:port" or "unix:path".
  std::string name() const;

  /// Returns the name that the server's certificate must have, without an IPv6 zone. For a Unix
  /// socket it is the file name without a ":port" suffix, as in etcd's Go client.
  std::string server_name() const;

  /// Whether this is a Unix socket, or a host with a port from 1 to 65535. With TLS the port may be
  /// missing, and is 443.
  bool is_well_formed() const;

  bool operator==(const address&) const = default;
};

/// Whether a first http endpoint turns `tls_by_default` off for the endpoints after it.
enum class after_http : std::uint8_t {
  /// It does, as in etcdctl.
  plaintext,
  keep_default,
};

/// Parses endpoints such as "host:port", "https://host:port", "unix:path" and "unixs:///path".
/// Takes etcdctl's other spellings too: ":2379", a service name as the port, and an HTTP URL with
/// an upper-case scheme, a user or a query; and gRPC's "dns://[server]/host:port". Does not
/// validate hosts or ports.
///
/// https and unixs use TLS, and http does not. Any other endpoint follows the first one if that
/// has one of these three schemes, subject to `rule`, and `tls_by_default` otherwise.
std::vector<address> parse_addresses(std::span<const std::string> endpoints, bool tls_by_default,
                                     after_http rule = after_http::plaintext);

/// Returns `endpoints` for a log: with "***" for the part before an @, which may hold a password.
std::vector<std::string> redacted(std::vector<std::string> endpoints);

/// Returns the error message for an endpoint that is not well-formed, without a password in it.
std::string malformed_endpoint(std::string text);

} // namespace troupe::dial
