#include "actors/net/tls/path_search.hpp"

#include "actors/net/tls/certificate_fields.hpp"
#include "actors/net/tls/go_profile.hpp"
#include "actors/net/tls/name_constraints.hpp"

#include <algorithm>
#include <ctime>
#include <utility>

namespace troupe::tls {

namespace {

/// Whether two certificates are for one entity, as the versions of a cross-signed CA are.
bool is_same_entity(const X509& left, const X509& right) {
  return der_of(X509_get_subject_name(&left)) == der_of(X509_get_subject_name(&right))
         && bytes_of(X509_get0_pubkey_bitstr(&left)) == bytes_of(X509_get0_pubkey_bitstr(&right))
         && names_in(left) == names_in(right);
}

bool may_issue(X509& certificate, bool is_anchor) {
  // All bits are set for a certificate without the extension.
  const auto usage = X509_get_key_usage(&certificate);
  return (usage == 0 || (usage & KU_KEY_CERT_SIGN) != 0)
         && ((X509_get_extension_flags(&certificate) & EXFLAG_CA) != 0
             || (is_anchor && X509_get_version(&certificate) < X509_VERSION_3));
}

/// A depth-first search.
struct path_finder {
  X509_STORE_CTX& presented;
  const std::function<bool(const certificate_path&)>& accept;
  certificate_path path;
  /// Bounds the signature checks that an unauthenticated connection can cause.
  int candidates_left = 100;
  /// Why the last attempt reached no trust anchor.
  path_error dead_end = {X509_V_ERR_UNSPECIFIED};

  bool extend() {
    dead_end = {X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY, path.back()};
    const auto anchors =
      owned(X509_STORE_CTX_get1_certs(&presented, X509_get_issuer_name(path.back())));
    return try_issuers(anchors.get(), true)
           || try_issuers(X509_STORE_CTX_get0_untrusted(&presented), false);
  }

  bool is_usable_issuer(X509& issuer, bool trusted) {
    if (!may_issue(issuer, trusted))
      dead_end = {X509_V_ERR_INVALID_CA, &issuer};
    else if (!has_supported_key(issuer, trusted))
      dead_end = {X509_V_ERR_CERT_REJECTED, &issuer, "unsupported public key"};
    else
      return true;
    return false;
  }

  bool try_issuers(const STACK_OF(X509) * pool, bool trusted) {
    auto* child = path.back();
    auto candidates = elements_of(pool);
    std::erase_if(candidates, [&](X509* each) {
      return der_of(X509_get_subject_name(each)) != der_of(X509_get_issuer_name(child));
    });
    std::ranges::partition(candidates, [&](X509* each) {
      return bytes_of(X509_get0_subject_key_id(each))
             == bytes_of(X509_get0_authority_key_id(child));
    });
    for (auto* issuer : candidates) {
      if (--candidates_left < 0)
        return false;
      if (std::ranges::any_of(path, [&](X509* each) { return is_same_entity(*each, *issuer); })
          || !is_usable_issuer(*issuer, trusted)
          || X509_verify(child, X509_get0_pubkey(issuer)) != 1)
        continue;
      path.push_back(issuer);
      if (trusted ? accept(path) : extend())
        return true;
      path.pop_back();
      if (trusted) // `accept` has checked the signatures again.
        candidates_left -= static_cast<int>(path.size()) - 1;
    }
    return false;
  }
};

/// Whether Go accepts what OpenSSL reports about `certificate`.
bool is_tolerated(int error, X509* certificate) {
  switch (error) {
  // `validate_path` checks name constraints itself.
  case X509_V_ERR_PERMITTED_VIOLATION:
  case X509_V_ERR_EXCLUDED_VIOLATION:
  case X509_V_ERR_SUBTREE_MINMAX:
  case X509_V_ERR_UNSUPPORTED_CONSTRAINT_TYPE:
  case X509_V_ERR_UNSUPPORTED_CONSTRAINT_SYNTAX:
  case X509_V_ERR_UNSUPPORTED_NAME_SYNTAX:
  // `search_paths` checks who may issue.
  case X509_V_ERR_INVALID_CA:
  case X509_V_ERR_KEYUSAGE_NO_CERTSIGN:
  // Go ignores the address blocks of RFC 3779.
  case X509_V_ERR_UNNESTED_RESOURCE:
    return true;
  // A time with a zone offset, or without seconds.
  case X509_V_ERR_ERROR_IN_CERT_NOT_BEFORE_FIELD:
    return ASN1_TIME_cmp_time_t(X509_get0_notBefore(certificate), std::time(nullptr) + 1) == -1;
  case X509_V_ERR_ERROR_IN_CERT_NOT_AFTER_FIELD:
    return ASN1_TIME_cmp_time_t(X509_get0_notAfter(certificate), std::time(nullptr)) >= 0;
  default:
    return false;
  }
}

/// OpenSSL has no call that validates a given path. So it gets an empty trust store, and when it
/// reports that the leaf has no issuer, this callback supplies the path and lets it continue.
int supply_path(int verified, X509_STORE_CTX* context) {
  if (verified != 0)
    return 1;
  auto& pending = *static_cast<openssl_ptr<STACK_OF(X509)>*>(X509_STORE_CTX_get_app_data(context));
  const int error = X509_STORE_CTX_get_error(context);
  if (!pending)
    return is_tolerated(error, X509_STORE_CTX_get_current_cert(context)) ? 1 : 0;
  if (error != X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY
      && error != X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT)
    return 0;
  X509_STORE_CTX_set0_verified_chain(context, pending.release());
  return 1;
}

path_error validate_with_openssl(const certificate_path& path) {
  auto pending = stack_of(path);
  const auto store = owned(X509_STORE_new());
  const auto context = owned(X509_STORE_CTX_new());
  if (!pending || !store || !context
      || X509_STORE_CTX_init(context.get(), store.get(), path.front(), nullptr) != 1
      || X509_STORE_CTX_set_app_data(context.get(), &pending) != 1)
    return {X509_V_ERR_OUT_OF_MEM};
  auto* parameters = X509_STORE_CTX_get0_param(context.get());
  X509_VERIFY_PARAM_set_flags(parameters, X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_POLICY_CHECK);
  X509_VERIFY_PARAM_add0_policy(parameters, OBJ_nid2obj(NID_any_policy));
  X509_VERIFY_PARAM_set_auth_level(parameters, 1);
  X509_STORE_CTX_set_verify_cb(context.get(), supply_path);
  if (X509_verify_cert(context.get()) == 1
      && elements_of(X509_STORE_CTX_get0_chain(context.get())) == path)
    return {};
  const int code = X509_STORE_CTX_get_error(context.get());
  return {code == X509_V_OK ? X509_V_ERR_UNSPECIFIED : code,
          X509_STORE_CTX_get_current_cert(context.get())};
}

bool allows_usage(const X509& certificate, int usage) {
  const auto listed = extension_of<EXTENDED_KEY_USAGE>(certificate, NID_ext_key_usage);
  const int count = sk_ASN1_OBJECT_num(listed.get());
  for (int i = 0; i < count; ++i)
    if (const int each = OBJ_obj2nid(sk_ASN1_OBJECT_value(listed.get(), i));
        each == usage || each == NID_anyExtendedKeyUsage)
      return true;
  return count <= 0;
}

} // namespace

certificate_path elements_of(const STACK_OF(X509) * stack) {
  certificate_path result;
  for (int i = 0; stack != nullptr && i < sk_X509_num(stack); ++i)
    result.push_back(sk_X509_value(stack, i));
  return result;
}

openssl_ptr<STACK_OF(X509)> stack_of(const certificate_path& certificates) {
  auto result = owned(sk_X509_new_null());
  for (auto* each : certificates)
    if (X509_add_cert(result.get(), each, X509_ADD_FLAG_UP_REF) != 1)
      return nullptr;
  return result;
}

path_error search_paths(X509_STORE_CTX& presented,
                        const std::function<bool(const certificate_path&)>& accept) {
  auto* leaf = X509_STORE_CTX_get0_cert(&presented);
  path_finder finder{presented, accept, {leaf}};
  const auto anchors = owned(X509_STORE_CTX_get1_certs(&presented, X509_get_subject_name(leaf)));
  const auto trusted = elements_of(anchors.get());
  const auto self =
    std::ranges::find_if(trusted, [&](X509* each) { return X509_cmp(each, leaf) == 0; });
  if (self != trusted.end())
    accept({*self});
  else
    finder.extend();
  return finder.dead_end;
}

path_error validate_path(const certificate_path& path, int usage) {
  for (auto* each : path)
    if ((X509_get_extension_flags(each) & EXFLAG_INVALID) != 0)
      return {X509_V_ERR_INVALID_EXTENSION, each};
  if (auto error = validate_with_openssl(path))
    return error;
  for (std::size_t depth = 0; depth < path.size(); ++depth) {
    auto* each = path[depth];
    const bool is_anchor = depth + 1 == path.size();
    // Unlike OpenSSL, Go also counts an intermediate whose subject is that of its issuer.
    if (const auto limit = X509_get_pathlen(each);
        limit >= 0 && static_cast<long>(depth) - 1 > limit)
      return {X509_V_ERR_PATH_LENGTH_EXCEEDED, each};
    if (!allows_usage(*each, usage))
      return {X509_V_ERR_INVALID_PURPOSE, each};
    if (const auto part = unsupported_part_of(*each, is_anchor); !part.empty())
      return {X509_V_ERR_CERT_REJECTED, each, "unsupported " + std::string{part}};
    for (std::size_t below = 0; below < depth; ++below)
      if (!permits_names_of(*each, *path[below]))
        return {X509_V_ERR_PERMITTED_VIOLATION, each};
  }
  return {};
}

} // namespace troupe::tls
