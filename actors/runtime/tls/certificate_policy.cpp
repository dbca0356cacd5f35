#include "actors/runtime/tls/certificate_policy.hpp"

#include "actors/runtime/tls/tls_error.hpp"

#include <algorithm>
#include <cstdint>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <set>

namespace troupe::tls {

namespace {

/// Overrules OpenSSL's purpose check if the extended key usage allows `Usage`.
template <std::uint32_t Usage>
int check_extended_usage_only(int verified, X509_STORE_CTX* chain) {
  if (verified == 1 || X509_STORE_CTX_get_error(chain) != X509_V_ERR_INVALID_PURPOSE)
    return verified;
  // All bits are set for a certificate without the extension.
  const auto usage = X509_get_extended_key_usage(X509_STORE_CTX_get_current_cert(chain));
  if ((usage & (Usage | XKU_ANYEKU)) == 0)
    return 0;
  X509_STORE_CTX_set_error(chain, X509_V_OK);
  return 1;
}

int is_signed_by(X509_STORE_CTX*, X509* certificate, X509* issuer) {
  ERR_set_mark();
  const bool result = X509_check_issued(issuer, certificate) == X509_V_OK
                      && X509_verify(certificate, X509_get0_pubkey(issuer)) == 1;
  ERR_pop_to_mark();
  return result ? 1 : 0;
}

bool is_valid_for(X509& certificate, const std::string& host, bool by_common_name) {
  const unsigned flags = X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS
                         | (by_common_name ? 0U : X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
  return X509_check_ip_asc(&certificate, host.c_str(), 0) == 1
         || X509_check_host(&certificate, host.c_str(), host.size(), flags, nullptr) == 1;
}

/// Returns the first revoked certificate of a verified chain, or null.
X509* find_revoked(X509_STORE_CTX& chain, X509_CRL& list) {
  X509_REVOKED* entry = nullptr;
  auto* leaf = X509_STORE_CTX_get0_cert(&chain);
  if (X509_CRL_get0_by_serial(&list, &entry, X509_get0_serialNumber(leaf)) == 1)
    return leaf;
  // A CA is revoked only by its own issuer: its serial number may equal a leaf's.
  auto* verified = X509_STORE_CTX_get0_chain(&chain);
  for (int i = 0; i < sk_X509_num(verified); ++i) {
    auto* certificate = sk_X509_value(verified, i);
    if ((X509_get_extension_flags(certificate) & EXFLAG_SS) == 0
        && X509_CRL_get0_by_cert(&list, &entry, certificate) == 1)
      return certificate;
  }
  return nullptr;
}

std::string describe(const X509& certificate) {
  constexpr std::size_t max_subject_bytes = 256;
  constexpr int max_serial_bytes = 20;
  constexpr std::string_view digits = "0123456789abcdef";
  const auto* serial = X509_get0_serialNumber(&certificate);
  std::string hex;
  for (int i = 0; i < std::min(ASN1_STRING_length(serial), max_serial_bytes); ++i) {
    const auto byte = ASN1_STRING_get0_data(serial)[i];
    hex += {digits[byte / 16], digits[byte % 16]};
  }
  return "subject \"" + subject_of(certificate).substr(0, max_subject_bytes) + "\", serial " + hex;
}

} // namespace

std::string certificate_policy::verify(X509_STORE_CTX& chain, bool is_client) const {
  auto& leaf = *X509_STORE_CTX_get0_cert(&chain);
  const auto reject = [&](int error, const std::string& reason, const X509* culprit) {
    X509_STORE_CTX_set_error(&chain, error);
    return reason + " (" + describe(*(culprit != nullptr ? culprit : &leaf)) + ")";
  };
  X509_STORE_CTX_set_flags(&chain, X509_V_FLAG_PARTIAL_CHAIN);
  X509_STORE_CTX_set_verify_cb(&chain, is_client ? check_extended_usage_only<XKU_SSL_CLIENT>
                                                 : check_extended_usage_only<XKU_SSL_SERVER>);
  if (X509_verify_cert(&chain) != 1) {
    const int found = X509_STORE_CTX_get_error(&chain);
    const int error = found == X509_V_OK ? X509_V_ERR_UNSPECIFIED : found;
    std::string reason = X509_verify_cert_error_string(error);
    if (error == X509_V_ERR_INVALID_PURPOSE)
      reason += is_client ? ": the extended key usage lacks clientAuth"
                          : ": the extended key usage lacks serverAuth";
    else if (error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY)
      reason = "certificate signed by unknown authority";
    return reject(error, reason, X509_STORE_CTX_get_current_cert(&chain));
  }
  for (const auto& list : revoked)
    if (const auto* found = find_revoked(chain, *list))
      return reject(X509_V_ERR_CERT_REVOKED, "certificate revoked", found);
  if (!allowed_common_names.empty()
      && std::ranges::find(allowed_common_names, common_name_of(leaf))
           == allowed_common_names.end())
    return reject(X509_V_ERR_CERT_REJECTED, "the common name is not an allowed CN", &leaf);
  if (!allowed_hosts.empty() && std::ranges::none_of(allowed_hosts, [&](const auto& host) {
        return is_valid_for(leaf, host, common_name_is_host);
      }))
    return reject(X509_V_ERR_CERT_REJECTED, "no subject alternative name is an allowed hostname",
                  &leaf);
  return {};
}

void add_trust_anchors(X509_STORE& store, const certificate_list& bundle) {
  std::set<unsigned long> subjects;
  for (const auto& certificate : bundle) {
    if (X509_STORE_add_cert(&store, certificate.get()) != 1)
      throw_error("failed to add the TLS CA certificate " + subject_of(*certificate));
    subjects.insert(X509_subject_name_hash(certificate.get()));
  }
  // During a rotation the old and the new CA often have the same subject. Unless certificates have
  // key identifiers, OpenSSL would try only the first of them.
  if (subjects.size() < bundle.size())
    X509_STORE_set_check_issued(&store, is_signed_by);
}

} // namespace troupe::tls
