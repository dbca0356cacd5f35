// The subset of X.509 that Go's crypto/x509 supports. OpenSSL supports more.

#pragma once

#include <openssl/types.h>
#include <string_view>

namespace troupe::tls {

/// RSA with 1024 to 8192 bits (an anchor's may have more) and a small exponent, ECDSA on a named
/// NIST curve, or Ed25519.
bool has_supported_key(const X509& certificate, bool is_anchor);

/// Returns the part of a certificate that Go refuses, such as "signature algorithm", or an empty
/// string. The signature of a trust anchor does not count.
std::string_view unsupported_part_of(X509& certificate, bool is_anchor);

} // namespace troupe::tls
