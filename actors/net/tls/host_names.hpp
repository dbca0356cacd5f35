// Matches a host against the names in a certificate.

#pragma once

#include <cstdint>
#include <openssl/types.h>
#include <string>
#include <string_view>

namespace troupe::tls {

inline std::string_view without_final_dot(std::string_view name) {
  return name.substr(0, name.size() - (name.ends_with('.') ? 1 : 0));
}

/// Whether the certificate is valid for `host`, a name or an IP address, by the rules of Go's
/// `VerifyHostname`: only alternative names count, and a wildcard is the whole first label.
bool is_valid_for(const X509& certificate, const std::string& host);

/// The setting that a host comes from.
enum class host_source : std::uint8_t { endpoint, peer_url, allowed_peer, allowed_client };

/// The matches that Go refuses, but that running Troupe deployments may rely on:
/// - the common name, for an `endpoint` if there are no alternative names, and for peers if there
///   are no DNS names;
/// - an IP address that is written as a DNS name, except for a `peer_url`;
/// - a DNS name with a final dot, for an `endpoint`;
/// - any name below an allowed host that starts with a dot.
/// Returns the name that matched, or an empty string. It is not checked against name constraints.
std::string legacy_match(X509& certificate, std::string host, host_source source);

} // namespace troupe::tls
