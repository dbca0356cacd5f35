#include "actors/net/tls/certificate_policy.hpp"

#include "actors/net/tls/certificate_fields.hpp"
#include "actors/net/tls/go_profile.hpp"
#include "actors/net/tls/host_names.hpp"
#include "actors/net/tls/name_constraints.hpp"
#include "actors/net/tls/path_search.hpp"
#include "actors/net/tls/tls_error.hpp"
#include "actors/runtime/text/rfc3339.hpp"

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

/// The verification of one presented chain.
struct verification {
  const certificate_policy& policy;
  X509_STORE_CTX& chain;
  bool is_client;
  const std::string& host;
  X509* leaf = X509_STORE_CTX_get0_cert(&chain);

  path_error run() const {
    X509_STORE_CTX_set_flags(&chain, X509_V_FLAG_PARTIAL_CHAIN);
    X509_STORE_CTX_set_verify_cb(&chain, is_client ? check_extended_usage_only<XKU_SSL_CLIENT>
                                                   : check_extended_usage_only<XKU_SSL_SERVER>);
    const bool verified = X509_verify_cert(&chain) == 1;
    auto result =
      verified ? authorize(elements_of(X509_STORE_CTX_get0_chain(&chain)), true) : error_of(chain);
    // The error to report is that of the path that got furthest.
    bool has_valid_path = verified;
    if (result)
      search_paths(chain, [&](const certificate_path& path) {
        auto error = validate_path(path, is_client ? NID_client_auth : NID_server_auth);
        if (!error)
          error = check_unused_certificates(path);
        if (!error) {
          result = authorize(path, false);
          has_valid_path = true;
        } else if (!has_valid_path) {
          result = std::move(error);
        }
        return !result;
      });
    return result;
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

  /// Checks the revocations and names of a valid path. `lenient` allows some that etcd refuses.
  path_error authorize(const certificate_path& path, bool lenient) const {
    for (const auto& list : policy.revoked)
      if (auto* found = find_revoked(path, *list, lenient))
        return {X509_V_ERR_CERT_REVOKED, found};
    const auto names = names_in(*leaf);
    if (auto* ca = find_forbidding_ca(path, names))
      return {X509_V_ERR_PERMITTED_VIOLATION, ca};
    const auto matches = [&](const std::string& wanted, host_source source) {
      if (is_valid_for(*leaf, wanted))
        return true;
      const auto name = lenient ? legacy_match(*leaf, wanted, source) : "";
      const auto address = canonical_address(name);
      return !name.empty()
             && find_forbidding_ca(path, address.empty() ? certificate_names{{}, {name}}
                                                         : certificate_names{{address}, {}})
                  == nullptr;
    };
    if (!host.empty()
        && !matches(host, policy.for_peers ? host_source::peer_url : host_source::endpoint))
      return {X509_V_ERR_HOSTNAME_MISMATCH, leaf,
              std::string{canonical_address(host).empty() ? "hostname" : "IP address"}
                + " mismatch: certificate is valid for " + describe(names) + ", not " + host};
    if (!policy.allowed_common_names.empty()
        && std::ranges::count(policy.allowed_common_names, common_name_of(*leaf)) == 0)
      return {X509_V_ERR_CERT_REJECTED, leaf, "the common name is not an allowed CN"};
    if (!policy.allowed_hosts.empty()
        && std::ranges::none_of(policy.allowed_hosts, [&](const auto& each) {
             return matches(each, policy.for_peers ? host_source::allowed_peer
                                                   : host_source::allowed_client);
           }))
      return {X509_V_ERR_CERT_REJECTED, leaf, "no subject alternative name is an allowed hostname"};
    return {};
  }

  static X509* find_forbidding_ca(const certificate_path& path, const certificate_names& names) {
    const auto found = std::find_if(path.begin() + 1, path.end(),
                                    [&](X509* ca) { return !permits_hosts(*ca, names); });
    return found != path.end() ? *found : nullptr;
  }

  X509* find_revoked(const certificate_path& path, X509_CRL& list, bool lenient) const {
    X509_REVOKED* entry = nullptr;
    const auto is_listed = [&](X509* each) {
      return X509_CRL_get0_by_serial(&list, &entry, X509_get0_serialNumber(each)) == 1;
    };
    if (is_listed(leaf))
      return leaf;
    // A CA is revoked only by its own issuer: its serial number may equal a leaf's.
    for (auto* each : path)
      if ((X509_get_extension_flags(each) & EXFLAG_SS) == 0
          && X509_CRL_get0_by_cert(&list, &entry, each) == 1)
        return each;
    // etcd compares the serial numbers of all presented certificates.
    for (auto* each : elements_of(X509_STORE_CTX_get0_untrusted(&chain)))
      if (!lenient && is_listed(each))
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
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
      return "certificate signed by unknown authority: " + text;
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
  X509_STORE_CTX_set_default(context.get(), is_client ? "ssl_client" : "ssl_server");
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(context.get()), 1);
  return verify(*context, is_client, "");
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
