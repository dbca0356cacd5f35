#include "actors/net/tls/go_profile.hpp"

#include "actors/net/tls/certificate_fields.hpp"
#include "actors/net/tls/name_constraints.hpp"

#include <algorithm>
#include <initializer_list>
#include <locale>
#include <openssl/core_names.h>

namespace troupe::tls {

namespace {

bool is_one_of(int value, std::initializer_list<int> all) {
  return std::ranges::find(all, value) != all.end();
}

bool has_small_exponent(const EVP_PKEY& key) {
  BIGNUM* exponent = nullptr;
  return EVP_PKEY_get_bn_param(&key, OSSL_PKEY_PARAM_RSA_E, &exponent) == 1
         && BN_num_bits(owned(exponent).get()) < 32;
}

bool has_supported_signature(X509& certificate) {
  int digest = NID_undef;
  int algorithm = NID_undef;
  std::uint32_t flags = 0;
  X509_get_signature_info(&certificate, &digest, &algorithm, nullptr, &flags);
  // For PSS, the flag says that the salt length and the mask function follow from the digest.
  return algorithm == NID_ED25519
         || (is_one_of(digest, {NID_sha256, NID_sha384, NID_sha512})
             && (flags & X509_SIG_INFO_TLS) != 0);
}

bool has_supported_extensions(const X509& certificate) {
  for (int i = 0; i < X509_get_ext_count(&certificate); ++i) {
    auto* extension = X509_get_ext(&certificate, i);
    const auto* id = X509_EXTENSION_get_object(extension);
    const bool may_be_critical =
      is_one_of(OBJ_obj2nid(id),
                {NID_key_usage, NID_ext_key_usage, NID_basic_constraints, NID_subject_alt_name,
                 NID_name_constraints, NID_crl_distribution_points, NID_certificate_policies,
                 NID_policy_constraints, NID_policy_mappings, NID_inhibit_any_policy});
    if (X509_get_ext_by_OBJ(&certificate, id, i) >= 0
        || (X509_EXTENSION_get_critical(extension) == 1 && !may_be_critical))
      return false;
  }
  // The second condition finds the trust settings of a TRUSTED CERTIFICATE block.
  return (X509_get_version(&certificate) == X509_VERSION_3 || X509_get_ext_count(&certificate) == 0)
         && i2d_X509_AUX(&certificate, nullptr) == i2d_X509(&certificate, nullptr);
}

bool is_valid_in(int string_type, char each) {
  switch (string_type) {
  case V_ASN1_PRINTABLESTRING:
    return std::isalnum(each, std::locale::classic())
           || std::string_view{" '()+,-./:=?*&"}.find(each) != std::string_view::npos;
  case V_ASN1_NUMERICSTRING:
    return std::isdigit(each, std::locale::classic()) || each == ' ';
  case V_ASN1_IA5STRING:
    return static_cast<unsigned char>(each) < 128;
  default:
    return is_one_of(string_type, {V_ASN1_UTF8STRING, V_ASN1_T61STRING, V_ASN1_BMPSTRING});
  }
}

bool has_supported_subject(const X509& certificate) {
  const auto* subject = X509_get_subject_name(&certificate);
  for (int i = 0; i < X509_NAME_entry_count(subject); ++i) {
    const auto* value = X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, i));
    for (const char each : bytes_of(value))
      if (!is_valid_in(ASN1_STRING_type(value), each))
        return false;
  }
  return true;
}

} // namespace

bool has_supported_key(const X509& certificate, bool is_anchor) {
  const auto* key = X509_get0_pubkey(&certificate);
  if (key == nullptr)
    return false;
  X509_ALGOR* algorithm = nullptr;
  X509_PUBKEY_get0_param(nullptr, nullptr, nullptr, &algorithm, X509_get_X509_PUBKEY(&certificate));
  int parameter_type = V_ASN1_UNDEF;
  const void* parameter = nullptr;
  X509_ALGOR_get0(nullptr, &parameter_type, &parameter, algorithm);
  switch (EVP_PKEY_get_base_id(key)) {
  case EVP_PKEY_RSA:
    return parameter_type == V_ASN1_NULL && EVP_PKEY_get_bits(key) >= 1024
           && (is_anchor || EVP_PKEY_get_bits(key) <= 8192) && has_small_exponent(*key);
  case EVP_PKEY_EC:
    return parameter_type == V_ASN1_OBJECT
           && is_one_of(OBJ_obj2nid(static_cast<const ASN1_OBJECT*>(parameter)),
                        {NID_secp224r1, NID_X9_62_prime256v1, NID_secp384r1, NID_secp521r1})
           && bytes_of(X509_get0_pubkey_bitstr(&certificate))
                .starts_with(char{POINT_CONVERSION_UNCOMPRESSED});
  default:
    return EVP_PKEY_get_base_id(key) == EVP_PKEY_ED25519;
  }
}

std::string_view unsupported_part_of(X509& certificate, bool is_anchor) {
  if (!has_supported_key(certificate, is_anchor))
    return "public key";
  if (!is_anchor && !has_supported_signature(certificate))
    return "signature algorithm";
  if (ASN1_STRING_type(X509_get0_serialNumber(&certificate)) == V_ASN1_NEG_INTEGER)
    return "negative serial number";
  if (!has_supported_subject(certificate))
    return "string in the subject";
  if (!has_supported_extensions(certificate))
    return "extension";
  return has_supported_names(certificate) ? "" : "alternative name or name constraint";
}

} // namespace troupe::tls
