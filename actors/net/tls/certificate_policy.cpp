#include "actors/net/tls/certificate_policy.hpp"

#include "actors/net/tls/certificate_fields.hpp"
#include "actors/net/tls/go_profile.hpp"
#include "actors/net/tls/host_names.hpp"
#include "actors/net/tls/path_search.hpp"
#include "actors/net/tls/tls_error.hpp"
#include "actors/runtime/text/rfc3339.hpp"

#include <algorithm>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <optional>

namespace troupe::tls {

namespace {

/// The verification of one presented chain.
struct verification {
  const certificate_policy& policy;
  X509_STORE_CTX& chain;
  bool is_client;
  const std::string& host;
  X509* leaf = X509_STORE_CTX_get0_cert(&chain);

  path_error run() const {
    // The error to report is that of the path that got furthest.
    std::optional<path_error> result;
    bool has_valid_path = false;
    const auto dead_end = search_paths(chain, [&](const certificate_path& path) {
      auto error = validate_path(path, is_client ? NID_client_auth : NID_server_auth);
      if (!error)
        error = check_unused_certificates(path);
      if (!error) {
        result = authorize(path);
        has_valid_path = true;
      } else if (!has_valid_path) {
        result = std::move(error);
      }
      return result->code == X509_V_OK;
    });
    return result.value_or(dead_end);
  }

  /// Go parses every presented certificate, also one that the path does not need.
  path_error check_unused_certificates(const certificate_path& path) const {
    for (auto* each : elements_of(X509_STORE_CTX_get0_untrusted(&chain)))
      if (X509_cmp(each, path.back()) != 0
          && ((X509_get_extension_flags(each) & EXFLAG_INVALID) != 0
              || !has_supported_key(*each, false) || !unsupported_part_of(*each, true).empty()))
        return {X509_V_ERR_CERT_REJECTED, each, "unsupported certificate outside the path"};
    return {};
  }

  /// Checks the revocations and names of a valid path.
  path_error authorize(const certificate_path& path) const {
    for (const auto& list : policy.revoked)
      if (auto* found = find_revoked(path, *list))
        return {X509_V_ERR_CERT_REVOKED, found};
    const auto matches = [&](const std::string& wanted) { return is_valid_for(*leaf, wanted); };
    if (!host.empty() && !matches(host))
      return {X509_V_ERR_HOSTNAME_MISMATCH, leaf,
              std::string{canonical_address(host).empty() ? "hostname" : "IP address"}
                + " mismatch: certificate is valid for " + describe(names_in(*leaf)) + ", not "
                + host};
    if (!policy.allowed_common_names.empty()
        && std::ranges::count(policy.allowed_common_names, common_name_of(*leaf)) == 0)
      return {X509_V_ERR_CERT_REJECTED, leaf, "the common name is not an allowed CN"};
    if (!policy.allowed_hosts.empty() && std::ranges::none_of(policy.allowed_hosts, matches))
      return {X509_V_ERR_CERT_REJECTED, leaf, "no subject alternative name is an allowed hostname"};
    return {};
  }

  X509* find_revoked(certificate_path path, X509_CRL& list) const {
    X509_REVOKED* entry = nullptr;
    if (X509_CRL_get0_by_serial(&list, &entry, X509_get0_serialNumber(leaf)) == 1)
      return leaf;
    // As in etcd, a presented certificate counts even if the path does not need it.
    path.append_range(elements_of(X509_STORE_CTX_get0_untrusted(&chain)));
    // A CA is revoked only by its own issuer: its serial number may equal a leaf's.
    for (auto* each : path)
      if ((X509_get_extension_flags(each) & EXFLAG_SS) == 0
          && X509_CRL_get0_by_cert(&list, &entry, each) == 1)
        return each;
    return nullptr;
  }

  std::string reason_for(int code, const X509& culprit) const {
    std::string text = X509_verify_cert_error_string(code);
    switch (code) {
    case X509_V_ERR_INVALID_PURPOSE:
      return text + ": the extended key usage lacks " + (is_client ? "clientAuth" : "serverAuth");
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
      return "certificate signed by unknown authority";
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return text + " at " + rfc3339(expiry_of(culprit));
    case X509_V_ERR_CA_MD_TOO_WEAK:
      return std::string{"insecure signature algorithm "}
             + OBJ_nid2ln(X509_get_signature_nid(&culprit));
    case X509_V_ERR_PERMITTED_VIOLATION:
      return "the name constraints of a CA forbid a name in the certificate";
    default:
      return text;
    }
  }

  std::string explain(const path_error& error) const {
    const auto& culprit = *(error.culprit != nullptr ? error.culprit : leaf);
    return (error.reason.empty() ? reason_for(error.code, culprit) : error.reason) + " ("
           + describe(culprit)
           + (X509_cmp(&culprit, leaf) == 0 ? "" : "; in the chain of " + describe(*leaf)) + ")";
  }
};

} // namespace

std::string certificate_policy::verify(X509_STORE_CTX& chain, bool is_client,
                                       const std::string& host) const {
  const verification attempt{*this, chain, is_client, host};
  const auto error = attempt.run();
  // The errors of discarded paths would fail the handshake.
  ERR_clear_error();
  X509_STORE_CTX_set_error(&chain, error.code);
  return error ? attempt.explain(error) : "";
}

std::string certificate_policy::verify(const certificate_list& chain, X509_STORE& trusted,
                                       bool is_client) const {
  certificate_path certificates(chain.size());
  std::ranges::transform(chain, certificates.begin(), [](const auto& each) { return each.get(); });
  const auto presented = stack_of(certificates);
  const auto context = owned(X509_STORE_CTX_new());
  if (!context
      || X509_STORE_CTX_init(context.get(), &trusted, certificates.front(), presented.get()) != 1)
    throw_error("failed to verify a certificate");
  return verify(*context, is_client, "");
}

void add_trust_anchors(X509_STORE& store, const certificate_list& bundle) {
  for (const auto& certificate : bundle)
    if (X509_STORE_add_cert(&store, certificate.get()) != 1)
      throw_error("failed to add the TLS CA certificate " + subject_of(*certificate));
}

} // namespace troupe::tls
