#pragma once

#include "actors/runtime/tls/certificate_files.hpp"

#include <memory>
#include <openssl/x509_vfy.h>
#include <string>
#include <vector>

namespace troupe::tls {

/// Decides whether the certificate of the other end is accepted. Immutable once built, so
/// handshakes on several threads can share it.
///
/// The rules are Go's and etcd's where OpenSSL's defaults differ, so that the certificates of an
/// etcd deployment keep working:
/// - Every certificate in the CA bundle is a trust anchor, also an intermediate or a leaf.
/// - The extended key usage is checked, and the key usage of a leaf is not.
/// - A leaf certificate is revoked if a CRL lists its serial number. The CRL's issuer,
///   signature and dates are not checked.
/// - Allowed hosts are matched against subject alternative names.
struct certificate_policy {
  revocation_lists revoked;
  /// Empty: any.
  std::vector<std::string> allowed_common_names;
  /// Host names and IP addresses. Empty: any.
  std::vector<std::string> allowed_hosts;
  /// A certificate without DNS names may match `allowed_hosts` by its common name. Go refuses that,
  /// but running Troupe clusters may rely on it for their peers.
  bool common_name_is_host = false;

  /// Verifies the chain in `chain`. Returns an empty string if it is accepted; otherwise returns
  /// the reason, and sets the error of `chain`, which selects the TLS alert.
  /// @param is_client whether the other end opened the connection.
  std::string verify(X509_STORE_CTX& chain, bool is_client) const;
};

/// Makes `bundle` the trust anchors of `store`. @throws tls_error
void add_trust_anchors(X509_STORE& store, const certificate_list& bundle);

} // namespace troupe::tls
