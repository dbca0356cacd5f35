// Matches a host against the names in a certificate.

#pragma once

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

} // namespace troupe::tls
