#pragma once

#include "actors/net/tls/certificate_files.hpp"

#include <openssl/x509_vfy.h>
#include <string>
#include <vector>

namespace troupe::tls {

/// Decides whether the certificate of the other end is accepted. Immutable once built, so
/// handshakes on several threads can share it.
///
/// A certificate is accepted if any path to a trust anchor passes the rules of Go's crypto/x509:
/// - Every certificate in the CA bundle is a trust anchor, also an intermediate or a leaf.
/// - The extended key usage is checked, and the key usage of a leaf is not.
/// - A leaf certificate is revoked if a CRL lists its serial number. The CRL's issuer,
///   signature and dates are not checked.
struct certificate_policy {
  revocation_lists revoked = {};
  /// Empty: any.
  std::vector<std::string> allowed_common_names = {};
  /// Host names and IP addresses. Empty: any.
  std::vector<std::string> allowed_hosts = {};

  /// Verifies the chain in `chain`. Returns an empty string if it is accepted; otherwise returns
  /// the reason, and sets the error of `chain`, which selects the TLS alert.
  /// @param is_client whether the other end opened the connection.
  /// @param host the name or address that the leaf must be valid for; empty: any.
  std::string verify(X509_STORE_CTX& chain, bool is_client, const std::string& host) const;

  /// The same outside a handshake, for any host.
  std::string verify(const certificate_list& chain, X509_STORE& trusted, bool is_client) const;
};

/// Makes `bundle` the trust anchors of `store`. @throws tls_error
void add_trust_anchors(X509_STORE& store, const certificate_list& bundle);

} // namespace troupe::tls
