#pragma once

#include <cstdint>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

/// Finds the members of a cluster in DNS SRV records with etcd's names.
namespace troupe::dial {

/// The value of --discovery-srv and --discovery-srv-name.
struct srv_domain {
  std::string domain = {};
  /// Distinguishes the clusters of one domain. May be empty.
  std::string name = {};

  /// Returns the name for TLS verification: the domain without a trailing dot.
  std::string server_name() const;
};

struct srv_endpoint {
  bool tls = false;
  /// Without the trailing dot, which certificates do not have.
  std::string host;
  std::uint16_t port = 0;
  std::uint16_t priority = 0;
  std::uint16_t weight = 0;

  /// Returns "http://host:port" or "https://host:port".
  std::string url() const;

  friend bool operator==(const srv_endpoint&, const srv_endpoint&) = default;
};

/// No usable record was found. The text has each query and why it failed.
struct srv_error : std::runtime_error {
  using std::runtime_error::runtime_error;
};

/// Queries _SERVICE-ssl[-NAME]._tcp.DOMAIN and then _SERVICE[-NAME]._tcp.DOMAIN with the system's
/// resolver, and blocks for as long as resolv.conf allows. Each answer is ordered by priority, and
/// then randomly by weight (RFC 2782). Skips records without a valid host name or port.
/// Thread-safe.
/// @throws srv_error if neither query has a result.
std::vector<srv_endpoint> look_up_srv(std::string_view service, const srv_domain& where);

} // namespace troupe::dial
