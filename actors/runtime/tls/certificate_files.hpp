#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <openssl/x509.h>
#include <string>
#include <vector>

/// Reads certificates, keys and CRLs. Every `read_` function throws a `tls_error` that names the
/// file if it is missing, empty, truncated or malformed.
namespace troupe::tls {

using certificate_list = std::vector<std::shared_ptr<X509>>;
using revocation_lists = std::vector<std::shared_ptr<X509_CRL>>;

/// A certificate chain, leaf first, and the private key of the leaf.
struct key_pair {
  certificate_list chain;
  std::shared_ptr<EVP_PKEY> key;
};

/// Reads two PEM files, which may be the same. The key is PKCS #1, SEC 1 or PKCS #8, unencrypted.
key_pair read_key_pair(const std::filesystem::path& certificate, const std::filesystem::path& key);

/// Makes `context` present `own`. On failure, returns false and leaves OpenSSL's errors queued.
bool use_key_pair(SSL_CTX& context, const key_pair& own);

/// Reads a PEM file with one or more certificates.
certificate_list read_ca_bundle(const std::filesystem::path& file);

/// Reads one DER CRL, or a PEM file with one or more.
revocation_lists read_revocation_lists(const std::filesystem::path& file);

/// The last common name of the subject, as in Go. Empty if there is none.
std::string common_name_of(const X509& certificate);

/// The subject in the format of RFC 2253, with non-ASCII and control characters escaped.
std::string subject_of(const X509& certificate);

/// The end of the validity period, in seconds since the Unix epoch.
std::int64_t expiry_of(const X509& certificate);

} // namespace troupe::tls
